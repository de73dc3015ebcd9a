/** The peer RPCs that measure space. Each names the slots that the member should answer for. */
import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { DATABASE_COUNT } from '../../../base/databases.ts';
import { VALUE_TYPES } from '../../../collections/types.ts';
import { isSlot, SLOT_COUNT, type Slot } from '../../../ring/slot.ts';
import { peerRpc, type ReplyOf, type RequestOf } from '../../../wire/peer-rpc.ts';
import { LIST_LIMIT_MAX } from '../../../wire/requests/list.ts';
import { databaseNumber, delimiterSet, keyPrefix, LARGEST_KEYS } from '../../../wire/requests/space.ts';
import * as s from '../../../wire/schema.ts';

const slots = s.array(
  s.matching((wire): wire is Slot => typeof wire === 'number' && isSlot(wire)),
  SLOT_COUNT,
);
const position = s.convert(s.bytes, (bytes) => latin1(bytes), latin1Bytes);
const amount = s.where(s.number, (value) => value >= 0 && Number.isFinite(value));
/** See `Sums`. */
const sums = s.tuple(amount, amount, amount, amount, amount);

export const SURVEY_SPACE = peerRpc('SURVEY_SPACE', 0xb4, {
  mayWait: true,
  request: s.map({
    slots,
    databases: s.array(databaseNumber, DATABASE_COUNT),
    prefix: keyPrefix,
    delimiters: delimiterSet,
  }),
  reply: s.map({
    /** The requested slots for which the member has no vote. */
    skipped: slots,
    /** A name is the position of a folder without the prefix. A database alone names the keys that are in no folder. */
    rows: s.array(s.tuple(position, sums)),
    /** The rows that did not fit. */
    rest: sums,
    largest: s.array(
      s.map({ key: s.bytes, type: s.oneOf(...VALUE_TYPES), bytes: s.count, expiryMs: s.count }),
      LARGEST_KEYS,
    ),
    /** The ranges in which keys were only sampled. */
    gaps: s.array(s.map({ from: position, to: position })),
    measuredKeys: s.count,
    /** Describes the sample's rates. */
    plan: s.string,
    /** Only a member of 0.8.0 sets it, if it runs LevelDB or its memory engine. That release requires the field. */
    mayMissLarge: s.boolean,
  }),
});

export type SurveyRequest = RequestOf<typeof SURVEY_SPACE>;
export type Survey = ReplyOf<typeof SURVEY_SPACE>;
export type SpaceQuery = Omit<SurveyRequest, 'slots'>;

export const VALUE_SIZES = peerRpc('VALUE_SIZES', 0xb5, {
  request: s.map({ keys: s.array(keyPrefix, LIST_LIMIT_MAX) }),
  reply: s.map({ skipped: slots, sizes: s.array(s.nullable(s.count)) }),
});
