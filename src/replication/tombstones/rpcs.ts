/** The peer RPCs of expiry and tombstone GC, from a slot's leader to its other replicas. Each list has one element per slot. */
import { senderEpoch } from '../../wire/epoch.ts';
import { peerRpc } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import { slotSchema } from '../slot-schemas.ts';

export const SLOTS_PER_ROUND = 256;

const round = { epoch: senderEpoch, slots: s.arrayOrEmpty(slotSchema, SLOTS_PER_ROUND) };
const horizon = s.integer(1);
const recordCount = s.map({ count: s.lenient(s.count) });

export const COLLECT_PROMISE = peerRpc('COLLECT_PROMISE', 0x68, {
  request: s.map({ ...round, horizon }),
  reply: s.map({ digests: s.arrayOrEmpty(s.lenient(s.bytes)) }),
});

export const COLLECT = peerRpc('COLLECT', 0x69, {
  request: s.where(
    s.map({ ...round, horizon, digests: s.array(s.bytes) }),
    ({ slots, digests }) => digests.length === slots.length,
  ),
  reply: recordCount,
});

/** Comes before COLLECT for slots with an excused owner. The reply lists those whose exclusion is on disk. */
export const COLLECT_EXCLUDE = peerRpc('COLLECT_EXCLUDE', 0xbe, {
  request: COLLECT.request,
  reply: s.map({ slots: round.slots }),
});

export const EXPIRE_SLOTS = peerRpc('EXPIRE_SLOTS', 0x6f, {
  request: s.where(
    s.map({ ...round, untilMs: s.array(s.count) }),
    ({ slots, untilMs }) => untilMs.length === slots.length,
  ),
  reply: recordCount,
});
