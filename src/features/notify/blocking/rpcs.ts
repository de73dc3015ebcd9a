import { peerRpc } from '../../../wire/peer-rpc.ts';
import * as s from '../../../wire/schema.ts';

/** A node's *interest* in a key: it has no waiters, only some that read, or some that change the key. */
export const NO_INTEREST = 0;
export const READING = 1;
export const TAKING = 2;

export const TAGS_PER_MESSAGE = 4096;

/** Small enough for V8 to store it without allocating. A collision costs only a needless barrier. */
export function tagOf(hashLo: number): number {
  return hashLo >>> 2;
}

const tag = s.integer(0, 2 ** 30 - 1);

export const WAITED_KEYS = peerRpc('WAITED_KEYS', 0xa4, {
  request: s.map({ isFirst: s.flag, keys: s.array(s.tuple(tag, s.integer(NO_INTEREST, TAKING))) }),
  reply: s.empty,
});

/** Without tags, it covers all keys. */
export const SERVE_WAITERS = peerRpc('SERVE_WAITERS', 0xa5, {
  mayWait: true,
  request: s.map({ tags: s.optional(s.array(tag)) }),
  reply: s.empty,
});
