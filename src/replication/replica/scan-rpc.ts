/** The peer RPC that fetches a run of a replica's records (`scan-range.ts`). */

import { compareBytes } from '../../base/bytes.ts';
import { TAG_COUNT } from '../../ring/scan-position.ts';
import { SLOT_COUNT } from '../../ring/slot.ts';
import { SLOT_BYTES, slotOfEngineKey, slotRange } from '../../storage/keyspace.ts';
import { isRecordShape } from '../../version/record.ts';
import { senderEpoch } from '../../wire/epoch.ts';
import { peerRpc } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import { positionSchema } from '../slot-schemas.ts';

/** The most records in one run. */
export const RUN_RECORDS_MAX = 10_000;
export const LISTED_PREFIXES_MAX = 1024;
const RUN_BYTES_MAX = 4 * 1024 * 1024;

/** Hints and metadata follow the last slot. */
const end = s.where(
  s.lenient(s.bytes),
  (to) => to === undefined || (to.length >= SLOT_BYTES && compareBytes(to, slotRange().to) <= 0),
);
const tag = s.integer(0, TAG_COUNT);
const engineKey = s.where(s.bytes, (key) => key.length > SLOT_BYTES && slotOfEngineKey(key) < SLOT_COUNT);
const ascendingEntries = s.where(s.array(s.tuple(engineKey, s.where(s.bytes, isRecordShape))), (entries) =>
  entries.every(([key], i) => i === 0 || compareBytes(entries[i - 1]![0], key) < 0),
);

export const REPLICA_SCAN = peerRpc('REPLICA_SCAN', 0x52, {
  request: s.map({
    epoch: senderEpoch,
    /** The engine key (slot and key) to start at, inclusive. */
    from: positionSchema,
    /** The engine key to end before. Like `finishesSlot`, it only saves work. */
    to: end,
    /** Only keys with this prefix are returned. */
    prefix: s.fallback(s.bytes, new Uint8Array(0)),
    /** The prefix applies to the user keys of all databases. */
    inAnyDatabase: s.flag,
    /** Only keys under these watched prefixes are needed. */
    watched: s.optional(s.array(s.bytes, LISTED_PREFIXES_MAX)),
    /** Only the keys of this part of a slot are needed. */
    part: s.optional(s.map({ slot: s.integer(0, SLOT_COUNT - 1), from: tag, to: tag })),
    /** The maximum number of records, and their approximate maximum size. */
    limit: s.integer(1, RUN_RECORDS_MAX),
    bytesMax: s.integer(1, RUN_BYTES_MAX),
    /** The run continues past `limit` to the end of a slot, if that is near enough. */
    finishesSlot: s.flag,
    /** False omits the values. */
    values: s.fallback(s.boolean, false),
    /** The request is part of a scrub, and the replica schedules it as background work. */
    isAudit: s.flag,
    /** Read the view that is pinned for the backup with this id, instead of the current records. */
    backup: s.lenient(s.string),
    /** With `backup`: return only the system key at `from`, wherever the view has been read up to. */
    isLookup: s.flag,
    /** Always set between nodes, and never read. */
    takesDamaged: s.flag,
  }),
  reply: s.described(
    'malformed scan response from a replica',
    s.map({
      entries: ascendingEntries,
      /** The run covers everything before this engine key; null means everything to the end. */
      upTo: s.nullable(positionSchema),
      /** Slots whose entries must be ignored: the replica is non-voting on them, or cannot read all their keys. */
      voteless: s.optional(s.array(s.number)),
      /** Engine keys in the run whose records are corrupt. The replica does not vote on them. */
      damaged: s.optional(s.array(engineKey)),
      /** See `SlotWatermarks.collections`. A node of 0.8.0 omits it. */
      collections: s.optional(s.count),
    }),
  ),
});
