/** The peer RPCs of a flush (`src/docs/eviction.md`). */
import { DATABASE_COUNT } from '../../../base/databases.ts';
import type { KvError } from '../../../base/errors.ts';
import { KEY_BYTES_MAX } from '../../../base/limits.ts';
import { isSystemKey } from '../../../base/system-keys.ts';
import { slotSchema } from '../../../replication/slot-schemas.ts';
import { VERSION_TIME_MAX } from '../../../version/version.ts';
import { senderEpoch } from '../../../wire/epoch.ts';
import { peerRpc, type RequestOf } from '../../../wire/peer-rpc.ts';
import * as s from '../../../wire/schema.ts';

export const FLUSHED_KEYS_MAX = 1024;
export const EXTRA_HOLD_MS_MAX = 10_000;

const id = s.where(s.string, (text) => text.length <= 64);
const scope = { id, database: s.optional(s.integer(0, DATABASE_COUNT - 1)) };
const time = s.integer(1, VERSION_TIME_MAX);
export const userKey = s.where(
  s.bytes,
  (key) => key.length > 0 && key.length <= KEY_BYTES_MAX && !isSystemKey(key),
);

export const FLUSH_HOLD = peerRpc('FLUSH_HOLD', 0x88, {
  /** `extraMs` lengthens the hold, for a slow link. */
  request: s.map({ epoch: senderEpoch, ...scope, extraMs: s.optional(s.integer(0, EXTRA_HOLD_MS_MAX)) }),
  /** `time` is at least that of every version that the member has issued or accepted. */
  reply: s.map({ time, nonVoting: s.array(slotSchema) }),
});

export const FLUSH_FENCE = peerRpc('FLUSH_FENCE', 0x89, {
  mayWait: true,
  request: s.steps({
    begin: { epoch: senderEpoch, ...scope, time },
    /** With `relays`, the receiver passes the step on to its peers. With `ifHeld`, it takes the fence only in place of its hold. */
    set: { ...scope, time, relays: s.boolean, ifHeld: s.optional(s.boolean) },
    end: { id, relays: s.boolean },
  }),
  /** The reply to `set` is a `FenceReport`. The other replies are empty. */
  reply: s.map({
    held: s.optional(s.boolean),
    breached: s.optional(s.boolean),
    guarded: s.optional(s.boolean),
  }),
});
export type FenceStep = RequestOf<typeof FLUSH_FENCE>;

/** Whether a member refused a fence because its clock cannot reach it. It then issues no version above the fence either. */
export function isBehindFence({ code }: KvError): boolean {
  return code === 'TOO_LARGE';
}

export const FLUSH_KEYS = peerRpc('FLUSH_KEYS', 0x8a, {
  request: s.map({ epoch: senderEpoch, time, keys: s.array(userKey, FLUSHED_KEYS_MAX) }),
  /** The indexes of the keys whose record is still below the fence. */
  reply: s.map({ refused: s.array(s.count, FLUSHED_KEYS_MAX) }),
});
