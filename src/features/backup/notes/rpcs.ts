/** The peer RPCs with which the initiator of an increment learns what has changed on the members. */
import { KEY_BYTES_MAX } from '../../../base/limits.ts';
import { SLOT_COUNT } from '../../../ring/slot.ts';
import { TREE_HASH_BYTES } from '../../../storage/trees/slot-trees.ts';
import { isRecordShape } from '../../../version/record.ts';
import { senderEpoch } from '../../../wire/epoch.ts';
import { peerRpc } from '../../../wire/peer-rpc.ts';
import * as s from '../../../wire/schema.ts';

/** The flags of a slot in {@link slotFlags}. */
export const VOTES = 1;
export const IN_STEP = 2;
export const HAS_HASH = 4;

const backup = s.string;
const key = s.where(s.bytes, ({ length }) => length > 0 && length <= KEY_BYTES_MAX);
const slots = s.array(s.integer(0, SLOT_COUNT - 1), SLOT_COUNT);
/** One byte for each slot. */
export const slotFlags = s.where(s.bytes, ({ length }) => length === SLOT_COUNT);
/** A record or its header. It is empty if the key has none, and null if it is corrupt. */
const record = s.nullable(s.where(s.bytes, (bytes) => bytes.length === 0 || isRecordShape(bytes)));

export const BACKUP_POLL = peerRpc('BACKUP_POLL', 0x9a, {
  request: s.map({ follower: s.string, since: s.string, epoch: senderEpoch }),
  reply: s.map({ slots: slotFlags, hasNotes: s.boolean, isFilling: s.boolean }),
});

export const BACKUP_SLOTS = peerRpc('BACKUP_SLOTS', 0x9b, {
  request: s.map({ backup }),
  reply: s.map({
    slots: slotFlags,
    hashes: s.where(s.bytes, ({ length }) => length === SLOT_COUNT * TREE_HASH_BYTES),
    notes: s.count,
    records: s.count,
  }),
});

export const BACKUP_KEYS = peerRpc('BACKUP_KEYS', 0x9c, {
  request: s.map({ backup, noted: slots, whole: slots }),
  reply: s.map({ noted: s.array(key), whole: s.array(s.tuple(key, record)), unreadable: slots }),
});

/** The reply may cover only the first keys. */
export const BACKUP_READ = peerRpc('BACKUP_READ', 0x9d, {
  request: s.map({ backup, keys: s.array(key), values: s.boolean }),
  reply: s.map({ records: s.array(record), sizes: s.array(s.count) }),
});

export const BACKUP_NOTE = peerRpc('BACKUP_NOTE', 0x9e, {
  request: s.map({ backup, keys: s.array(key), isLast: s.flag }),
  reply: s.empty,
});
