/** Converts Redis's error replies about one key into exceptions that do not stop the run. */
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import { redisProblem } from '../migration/key-refused.ts';
import { errorOf } from './pipeline.ts';

/** What PTTL and HPEXPIRETIME return for an absent key or field. */
export const TTL_ABSENT = -2;

/** The key changed between two commands in a way that invalidates the read. */
export class KeyChanged extends Error {}

/** @throws KeyChanged or KeyProblem if the reply is an error. `RedisStore` corrects the reason for a target. */
export function accepted(reply: Reply | undefined): Reply {
  const error = errorOf(reply);
  if (error === undefined) return reply!;
  throw /^(WRONGTYPE|NOGROUP|ERR no such key)/.test(error)
    ? new KeyChanged()
    : redisProblem('source', 'Redis', error);
}

/** Whether the user may not run the command, or the server has disabled it. */
export function isDenial(reply: Reply | undefined): boolean {
  return /^(NOPERM|ERR unknown command)/.test(errorOf(reply) ?? '');
}
