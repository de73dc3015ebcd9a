/**
 * A *sparing* write cannot leave a blocked client empty-handed, so it need not wait until that client is served (`src/docs/notify.md`).
 * These are the writes of a queue's producers, and the bookkeeping of its consumers.
 */
import { latin1 } from '../base/bytes.ts';
import type { Body } from '../wire/body.ts';

const SPARING_COMMANDS: ReadonlySet<unknown> = new Set([
  ...['lpush', 'rpush', 'lpushx', 'rpushx', 'linsert', 'zadd', 'zincrby'],
  ...['xack', 'xclaim', 'xautoclaim', 'xgroup|create', 'xgroup|createconsumer', 'xgroup|setid'],
]);
/** A waiter is served long before such a TTL ends. */
const SPARING_TTL_MS_MIN = 900;
const OPTION_BYTES_MAX = 20;

/** @param wordAt the arguments after the key. */
export function isSparingCommand(name: unknown, wordAt: (index: number) => string | undefined): boolean {
  if (name !== 'xadd' && name !== 'xtrim') return SPARING_COMMANDS.has(name);
  const at = wordAt(0)?.toUpperCase() === 'NOMKSTREAM' ? 1 : 0;
  if (wordAt(at)?.toUpperCase() !== 'MAXLEN') return name === 'xadd';
  const next = wordAt(at + 1);
  return (next === '~' || next === '=' ? wordAt(at + 2) : next) !== '0';
}

/** @param operation need not be valid. */
export function isSparing({ op, command, args, expiry }: Body, nowMs: number): boolean {
  if (op === 'expire') return typeof expiry === 'number' && expiry - nowMs >= SPARING_TTL_MS_MIN;
  if (op !== 'changeCollection' || !Array.isArray(args)) return op === 'persist';
  return isSparingCommand(command, (index) => {
    const word: unknown = args[index];
    return word instanceof Uint8Array && word.length <= OPTION_BYTES_MAX ? latin1(word) : undefined;
  });
}
