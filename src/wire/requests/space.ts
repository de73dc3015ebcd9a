/** SPACE, which reports keys and bytes by prefix. Its reply is also the JSON of `GET /v1/space` and `kvcli du`. */
import { DATABASE_COUNT } from '../../base/databases.ts';
import { KEY_BYTES_MAX } from '../../base/limits.ts';
import { VALUE_TYPES } from '../../collections/types.ts';
import { SPACE } from '../message-type.ts';
import * as s from '../schema.ts';

/** Leaves time to ask a second replica after a member has not replied. */
export const SPACE_TIMEOUT_MS = 30_000;
export const SPACE_ROWS_DEFAULT = 20;
export const SPACE_ROWS_MAX = 200;
export const LARGEST_KEYS = 10;
export const DELIMITERS_MAX = 4;
export const DELIMITERS_ALLOWED = `1 to ${DELIMITERS_MAX} different ASCII characters, such as /:`;

export function areDelimiters(bytes: Uint8Array): boolean {
  return (
    bytes.length > 0 &&
    bytes.length <= DELIMITERS_MAX &&
    bytes.every((byte, i) => byte < 0x80 && bytes.indexOf(byte) === i)
  );
}

export const databaseNumber = s.integer(0, DATABASE_COUNT - 1);
export const keyPrefix = s.where(s.bytes, ({ length }) => length <= KEY_BYTES_MAX);
export const delimiterSet = s.where(s.bytes, areDelimiters);

const text = s.optional(s.string);
const usageFields = {
  keys: s.count,
  bytes: s.count,
  keysWithoutTtl: s.count,
  bytesWithoutTtl: s.count,
  isExact: s.boolean,
  /** Two standard errors of `bytes`. */
  marginBytes: s.count,
};
const usage = s.map(usageFields);
/** `isFolder` is false for the keys that have no delimiter after the requested prefix. */
const row = s.map({
  db: databaseNumber,
  prefix: text,
  prefixBase64: text,
  isFolder: s.boolean,
  ...usageFields,
});
const largeKey = s.map({
  db: databaseNumber,
  key: text,
  keyBase64: text,
  type: s.oneOf(...VALUE_TYPES),
  bytes: s.count,
  expiresAt: s.optional(s.count),
});

export const SPACE_RPC = {
  type: SPACE,
  request: s.map({
    prefix: s.described('prefix must be bytes, and no longer than a key', s.optional(keyPrefix)),
    db: s.described(`db must be from 0 to ${DATABASE_COUNT - 1}`, s.optional(databaseNumber)),
    delimiters: s.described(`delimiters must be ${DELIMITERS_ALLOWED}`, s.optional(delimiterSet)),
    limit: s.described(`limit must be from 1 to ${SPACE_ROWS_MAX}`, s.optional(s.integer(1, SPACE_ROWS_MAX))),
  }),
  reply: s.map({
    total: usage,
    prefixes: s.array(row),
    /** What `prefixes` leaves of the total. */
    rest: usage,
    largest: s.array(largeKey),
    measuredKeys: s.count,
    /** Two reports with the same id have sampled the same unchanged keys. */
    sampleId: s.count,
    missingSlots: s.count,
    warnings: s.array(s.string),
  }),
};

export type SpaceRequest = s.Infer<typeof SPACE_RPC.request>;
export type SpaceReport = s.Infer<typeof SPACE_RPC.reply>;
export type SpaceUsage = s.Infer<typeof usage>;
export type SpaceRow = s.Infer<typeof row>;
export type LargeKey = s.Infer<typeof largeKey>;
