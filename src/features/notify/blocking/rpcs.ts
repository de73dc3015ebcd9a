import { NO_INTEREST, TAKING } from '../../../service/waiter-barriers.ts';
import { peerRpc } from '../../../wire/peer-rpc.ts';
import * as s from '../../../wire/schema.ts';

export const TAGS_PER_MESSAGE = 4096;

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
