/** Makes one virtual node run the programs of all others, without the forwarding protocol. */

import type { Test } from 'tap';
import { KvError } from '../../src/base/errors.ts';
import type { JobCaller } from '../../src/transactions/job.ts';
import type { ProgramHost } from '../../src/transactions/program.ts';
import type { TransactionRequest } from '../../src/transactions/request.ts';
import { Transactions } from '../../src/transactions/transactions.ts';
import type { Cluster } from './cluster.ts';
import { RespClient } from './resp-client.ts';

export interface HostedPrograms {
  readonly host: ProgramHost;
  readonly programs: Uint8Array[];
  /** The codes of the host's errors, after which the sender has run the transaction itself. */
  readonly refusals: string[];
}

/** Lasts until the end of the test. @param client of the hosting node, by default `b`. */
export async function hostPrograms(t: Test, cluster: Cluster, client?: RespClient): Promise<HostedPrograms> {
  const { run } = Transactions.prototype;
  const hosted = { programs: [] as Uint8Array[], refusals: [] as string[] };
  let host: ProgramHost | undefined;
  t.teardown(() => {
    Transactions.prototype.run = run;
  });
  Transactions.prototype.run = async function <R>(
    this: Transactions,
    request: TransactionRequest<R>,
    caller: JobCaller,
  ) {
    host ??= this.programHost!;
    const { program, run: _run, ...envelope } = request;
    const bytes = host === this.programHost || request.isReadOnly ? undefined : program?.encode();
    const runHere = () => (run<R>).call(this, request, caller);
    if (bytes === undefined) return runHere();
    hosted.programs.push(bytes);
    return host(bytes, envelope).then(
      (outcome) =>
        outcome.isCommitted ? { ...outcome, result: program!.decodeResult(outcome.result) } : outcome,
      (error: unknown) => {
        if (!(error instanceof KvError && error.definite)) throw error;
        hosted.refusals.push(error.code);
        return runHere();
      },
    );
  };
  // The first transaction identifies the host.
  await (client ?? (await RespClient.connect(cluster, 'b'))).run('MOVE', 'absent', '1');
  return { ...hosted, host: host! };
}
