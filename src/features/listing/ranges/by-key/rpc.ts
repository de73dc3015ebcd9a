/** The peer RPC that fetches a *run*: a bounded number of a replica's records, in key order. */
import { latin1, latin1Bytes } from '../../../../base/bytes.ts';
import type { KeyRange } from '../../../../base/key-range.ts';
import { slotSchema } from '../../../../replication/slot-schemas.ts';
import { senderEpoch } from '../../../../wire/epoch.ts';
import { peerRpc, type ReplyOf, type RequestOf } from '../../../../wire/peer-rpc.ts';
import * as s from '../../../../wire/schema.ts';

export const RANGES_MAX = 1024;
export const RUN_KEYS_MAX = 1024;
/** Of a run, and of a page. A larger record is returned alone. */
export const LISTED_BYTES_MAX = 1024 * 1024;

const boundary = s.convert(s.bytes, (bytes) => latin1(bytes), latin1Bytes);
const range = s.convert(
  s.tuple(boundary, boundary),
  ([from, to]): KeyRange | undefined => (from < to ? { from, to } : undefined),
  ({ from, to }) => [from, to] as const,
);

export const REPLICA_LIST = peerRpc('REPLICA_LIST', 0x56, {
  request: s.map({
    epoch: senderEpoch,
    ranges: s.where(s.array(range, RANGES_MAX), (ranges) =>
      ranges.every(({ from }, i) => i === 0 || ranges[i - 1]!.to <= from),
    ),
    isReverse: s.boolean,
    limit: s.integer(1, RUN_KEYS_MAX),
    values: s.boolean,
    tombstones: s.boolean,
    /** Without `tombstones`: send them if there are few. */
    fewTombstones: s.flag,
  }),
  reply: s.map({
    /** See `run.ts`. */
    entries: s.bytes,
    /** Where the run ends. Absent if it covers the ranges. */
    boundary: s.optional(boundary),
    /** The slots on which the run does not count. */
    nonVoting: s.array(slotSchema),
    crc: s.count,
    /** The run has granted `fewTombstones`. */
    hasTombstones: s.flag,
    /** See `SlotWatermarks.collections`. A node of 0.8.0 omits it. */
    collections: s.optional(s.count),
  }),
});

export type RunRequest = RequestOf<typeof REPLICA_LIST>;
export type PackedRun = ReplyOf<typeof REPLICA_LIST>;
