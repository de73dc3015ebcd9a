/** Loads the function libraries of an RDB file into the cluster, or compares them with the cluster's. */
import { KvError } from '../../../src/base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../../src/base/limits.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import { openSessionRedis } from '../../redis/open.ts';
import type { Session } from '../../session.ts';
import { losslessText } from '../../text/byte-encoding.ts';
import { UsageError } from '../../usage-error.ts';
import type { Mode } from '../migration/copier.ts';
import type { Findings } from '../migration/findings.ts';
import { stopReason } from '../migration/report.ts';
import { bytesIn, errorOf, itemsIn } from '../redis/pipeline.ts';

/** Resolves with the number of libraries without a problem. A library replaces one of the same name, as a key does. */
export async function transferLibraries(
  session: Session,
  libraries: readonly Buffer[],
  { mode, findings }: { readonly mode: Mode; readonly findings: Findings },
): Promise<number> {
  if (mode === 'dry-run') return libraries.length;
  let passed = 0;
  for (const code of libraries) {
    const name = /^#!.*?\sname=["']?(\w+)/i.exec(code.toString('latin1'))?.[1] ?? '';
    const problem = await (mode === 'copy' ? load(session, code) : compare(session, name, code)).catch(
      (error) => {
        if (error instanceof KvError || error instanceof UsageError) return stopReason(error);
        throw error;
      },
    );
    if (problem === undefined) passed += 1;
    else await findings.add({ database: 0, name }, { reason: 'function', message: problem });
  }
  return passed;
}

async function load(session: Session, code: Buffer): Promise<undefined> {
  await ask(session, ['FUNCTION', 'LOAD', 'REPLACE', losslessText(code)]);
}

async function compare(session: Session, name: string, code: Buffer): Promise<string | undefined> {
  const loaded = itemsIn(await ask(session, ['FUNCTION', 'LIST', 'LIBRARYNAME', name, 'WITHCODE']));
  if (loaded.length === 0) return 'missing from the cluster';
  // The code is the last field of a library.
  return loaded.some((library) => code.equals(bytesIn(itemsIn(library).at(-1))))
    ? undefined
    : 'the code differs';
}

async function ask(session: Session, command: readonly string[]): Promise<Reply> {
  const { connection } = await openSessionRedis(session);
  const reply = await connection.request(command, REQUEST_TIMEOUT_MS_MAX).finally(() => connection.close());
  if (reply.type === 'error') throw new UsageError(`the cluster replied with ${errorOf(reply)}`);
  return reply;
}
