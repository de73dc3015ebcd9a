/** The peer RPCs of an anti-entropy exchange. Lists travel as the byte strings of `packed.ts`. */

import { TREE_HASH_BYTES } from '../../storage/trees/slot-trees.ts';
import { senderEpoch } from '../../wire/epoch.ts';
import { peerRpc } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import { positionSchema } from '../slot-schemas.ts';
import { EXCHANGE_TASKS } from './exchange-task.ts';
import { KEYS_MAX, SLOTS_MAX } from './limits.ts';
import {
  packCounts,
  packGroups,
  packKeyedRecords,
  packKeys,
  packLeaves,
  packRecords,
  packSlots,
  packVersions,
  unpackCounts,
  unpackGroups,
  unpackKeyedRecords,
  unpackKeys,
  unpackLeaves,
  unpackRecords,
  unpackSlots,
  unpackVersions,
} from './packed.ts';
import { vouchFields } from './vouching.ts';

function packed<T>(
  unpack: (bytes: Uint8Array) => readonly T[] | undefined,
  pack: (items: readonly T[]) => Uint8Array,
  lengthMax = Infinity,
): s.Schema<readonly T[]> {
  return s.where(s.convert(s.bytes, unpack, pack), ({ length }) => length <= lengthMax);
}

const slots = packed(unpackSlots, packSlots);
/** In every request. A task that this release lacks is paced as a move. */
const exchange = { epoch: senderEpoch, task: s.fallback(s.oneOf(...EXCHANGE_TASKS), 'move'), ...vouchFields };
/** In the replies to requests that repeat a report. */
const vouched = s.flag;

/** The reply has either `same`, or `roots` and `unbuilt`. */
export const TREE_DIGEST = peerRpc('TREE_DIGEST', 0x61, {
  request: s.map({
    ...exchange,
    slots,
    digest: s.where(s.bytes, ({ length }) => length === TREE_HASH_BYTES),
    counts: s.flag,
  }),
  reply: s.map({
    same: s.flag,
    roots: s.lenient(s.bytes),
    unbuilt: s.lenient(slots),
    counts: s.lenient(packed(unpackCounts, packCounts)),
    vouched,
  }),
});

/** Asks either for the `groups` of `slots`, or for the `leaves` of `groups`. */
export const TREE_LEAVES = peerRpc('TREE_LEAVES', 0x62, {
  request: s.map({
    ...exchange,
    slots: s.lenient(packed(unpackSlots, packSlots, SLOTS_MAX)),
    groups: s.lenient(packed(unpackGroups, packGroups, SLOTS_MAX)),
  }),
  reply: s.map({ groups: s.lenient(s.bytes), leaves: s.lenient(s.bytes), unbuilt: slots, vouched }),
});

export const TREE_KEYS = peerRpc('TREE_KEYS', 0x63, {
  request: s.map({
    ...exchange,
    leaves: packed(unpackLeaves, packLeaves, SLOTS_MAX),
    records: s.flag,
    cursor: s.lenient(s.count),
    from: s.optional(s.bytes),
    /** With `cursor`: a page may be empty, and end where it began. */
    mayWait: s.flag,
    /** With `cursor` and `records`: the records of a slot may come in any order. */
    unordered: s.flag,
  }),
  reply: s.map({
    keys: s.lenient(packed(unpackVersions, packVersions)),
    records: s.lenient(packed(unpackKeyedRecords, packKeyedRecords)),
    upTo: s.nullable(positionSchema),
    corrupt: slots,
    cursor: s.lenient(s.count),
    vouched,
  }),
});

export const RECORDS = peerRpc('RECORDS', 0x64, {
  request: s.map({ ...exchange, keys: packed(unpackKeys, packKeys, KEYS_MAX) }),
  reply: s.map({ records: packed(unpackRecords, packRecords), vouched }),
});

export const RECORDS_PUSH = peerRpc('RECORDS_PUSH', 0x65, {
  request: s.map({ ...exchange, records: packed(unpackKeyedRecords, packKeyedRecords, KEYS_MAX) }),
  reply: s.map({ logged: s.bytes }),
});
