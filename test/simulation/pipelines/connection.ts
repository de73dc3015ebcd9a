/** A Redis connection that records its pipelines. */
import type { SeededRandom } from '../../../src/base/seeded-random.ts';
import { pause, within } from '../../../src/ports/pause.ts';
import type { Command } from '../../support/pipelines/commands.ts';
import { type Ending, SentPipeline } from '../../support/pipelines/sent-pipeline.ts';
import { RespClient } from '../../support/resp-client.ts';
import { describeTransaction } from '../../support/transaction-history.ts';
import { errorAnswer } from '../redis-port.ts';
import type { WorkloadContext } from '../workload.ts';

/** The pipelines have a database of their own, which the other checkers do not look at. */
export const DATABASE = 3;
const HOST = 'pipelines';
/**
 * A node aborts what follows an unknown outcome only if it arrives without a pause of 20 ms. So these clients are close to every node,
 * and pause only briefly within a pipeline.
 */
const DELAY_MS = [0.05, 0.5] as const;
const GAP_MS_MAX = 5;
const TIMEOUT_MS = 12_000;

export type Context = Pick<WorkloadContext, 'options' | 'cluster' | 'history' | 'transcript'>;

export interface Exchange {
  readonly pipeline: SentPipeline;
  readonly ending: Ending;
  /** How many errors its node has counted since it was sent. The client may not have seen them. */
  errorsSince(): number;
}

export class PipelineConnection {
  readonly #name: string;
  readonly #node: string;
  readonly #client: RespClient;
  readonly #context: Context;
  readonly #random: SeededRandom;

  private constructor(
    name: string,
    node: string,
    client: RespClient,
    context: Context,
    random: SeededRandom,
  ) {
    this.#name = `${name}@${node}`;
    this.#node = node;
    this.#client = client;
    this.#context = context;
    this.#random = random;
  }

  /** @param quorum of its reads; 0 for the default. @returns undefined if the node does not serve. */
  static async open(
    name: string,
    { node, quorum }: { readonly node: string; readonly quorum: number },
    context: Context,
    random: SeededRandom,
  ) {
    const { cluster, options } = context;
    cluster.network.setDelay(HOST, node, DELAY_MS);
    const client = await RespClient.open(cluster, node, HOST).catch(() => undefined);
    if (client === undefined) return undefined;
    // The default is `fenced` until an upgrade is complete.
    const mode = options.pipelineMode ?? (options.upgrade ? 'strict' : undefined);
    const greeting = client.pipeline([
      ['SELECT', `${DATABASE}`],
      ...(mode === undefined ? [] : [['QUORAL', 'PIPELINE', mode]]),
      ...(quorum === 0 ? [] : [['QUORAL', 'LEVEL', `${quorum}`, '0']]),
    ]);
    const replies = await within(cluster.clock, TIMEOUT_MS / 20, greeting);
    if (replies?.every((reply) => reply?.kind === 'simple'))
      return new PipelineConnection(name, node, client, context, random);
    client.close();
    return undefined;
  }

  get isClosed(): boolean {
    return this.#client.isClosed;
  }

  /** Resolves when all replies have come, or the connection has ended. */
  async send(commands: readonly Command[], ending: Ending = 'read'): Promise<Exchange> {
    const { clock } = this.#context.cluster;
    const statistics = this.#context.cluster.machine(this.#node).node?.host?.redis.statistics;
    // Behind a command that it drops, the node drops all others.
    const countErrors = () =>
      (statistics?.errorReplies ?? 0) - (statistics?.errors.get('CONNECTION_LOST') ?? 0);
    const errors = countErrors();
    const pipeline = new SentPipeline(this.#name, commands, () => clock.monotonicMs());
    const replies = await this.#write(pipeline);
    if (ending === 'half-close') this.#client.end();
    if (ending === 'close') this.#client.hangUp();
    else await within(clock, TIMEOUT_MS, Promise.all(replies));
    if (ending !== 'read' || !pipeline.isAnswered) this.close();
    this.#report(pipeline, ending);
    return { pipeline, ending, errorsSince: () => countErrors() - errors };
  }

  close(): void {
    if (!this.isClosed) this.#client.hangUp();
  }

  /** Sends most pipelines in one write. @returns a promise for each request, which resolves once its reply is recorded or lost. */
  async #write(pipeline: SentPipeline): Promise<Promise<void>[]> {
    const { requests } = pipeline;
    const isSplit = this.#random.below(3) === 0;
    const replies: Promise<void>[] = [];
    while (requests.length > 0) {
      if (replies.length > 0) await pause(this.#context.cluster.clock, this.#random.next() ** 2 * GAP_MS_MAX);
      const part = requests.splice(0, isSplit ? 1 + this.#random.below(4) : Infinity);
      for (const reply of this.#client.sendAll(part))
        replies.push(reply.then((received) => received && pipeline.onReply(received)));
    }
    return replies;
  }

  #report({ commands, records }: SentPipeline, ending: Ending): void {
    const { cluster, history, transcript } = this.#context;
    const lines = records.map((record, i) => {
      const { outcome, error = 'CONNECTION_LOST it may have happened' } = record;
      const name = commands[i]!.requests[0]![0]!;
      history.count(
        `pipelined ${name}`,
        outcome === 'ok' ? { kind: 'absent' } : errorAnswer(error),
        cluster.clock.monotonicMs(),
      );
      return `${describeTransaction({ ...record, by: name })}${record.error === undefined ? '' : `: ${error}`}`;
    });
    for (const [i, line] of lines.entries())
      transcript.tell(this.#name, `${i + 1}/${lines.length}${ending === 'read' ? '' : ` ${ending}`} ${line}`);
  }
}
