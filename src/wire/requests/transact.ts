/** TRANSACT, which commits a transaction, previews its steps, or reserves its keys. */

import { toBytes } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import type { Body } from '../body.ts';
import { TRANSACT } from '../message-type.ts';
import * as s from '../schema.ts';
import { budget } from './fields.ts';
import { POSITION } from './range-condition.ts';

const VERSION = s.convert(
  s.tuple(s.count, s.count),
  ([time, node]) => ({ time, node }),
  ({ time, node }) => [time, node] as const,
);

export const DESCRIBE_RESULT = s.map({ exists: s.boolean, type: s.optional(s.string), expiry: s.count });
export const GET_RESULT = s.map({
  entry: s.nullable(s.map({ value: s.bytes, expiry: s.fallback(s.count, 0), isCollection: s.flag })),
  version: s.fallback(s.nullable(VERSION), null),
});

export const INVALID_KEY = 'a key must be bytes';

const key = s.described(INVALID_KEY, s.bytes);
/** The gateway reads each on its own, so that an error can name its index. */
const steps = (name: string) =>
  s.described(`${name} must be an array of maps`, s.optional(s.array(s.opaqueMap)));

/** It has either a `value`, or an `if` as in `ops/keys.ts`. */
export const CONDITION = s.map({ key, value: s.optional(s.bytes) });
/** What a step has besides the fields of its operation. A command that can have several keys has no `key`. */
export const STEP = s.map({ key: s.optional(key), quiet: s.flag, replyCrc: s.optional(s.count) });

export const COMMIT_RPC = {
  type: TRANSACT,
  request: s.map({
    budget,
    conditions: steps('conditions'),
    operations: steps('operations'),
    reservation: s.lenient(s.count),
    claimed: s.flag,
  }),
  /** It has one of the two. */
  reply: s.map({ results: s.lenient(s.array(s.opaque)), failed: s.lenient(s.count) }),
};

export const PREVIEW_RPC = {
  type: TRANSACT,
  request: s.map({ budget, preview: steps('preview') }),
  reply: s.map({
    /** For each distinct key, in the order of first use; null if it is absent. */
    versions: s.array(s.nullable(VERSION)),
    results: s.array(s.opaqueMap),
    /** The code and message of the first step without a result. */
    error: s.optional(s.tuple(s.string, s.string)),
  }),
};

export type Preview = s.Infer<typeof PREVIEW_RPC.reply>;

export const RESERVE_RPC = {
  type: TRANSACT,
  request: s.map({
    reserve: s.described(
      'reserve must be an array of at least one key, as bytes',
      s.where(s.array(s.bytes), ({ length }) => length > 0),
    ),
    age: s.fallback(s.count, 0),
    claim: s.flag,
    /** The claim also covers the keys that start with these positions. */
    prefixes: s.lenient(s.array(POSITION)),
  }),
  reply: s.map({ reservation: s.lenient(s.count), waited: s.boolean, claimed: s.flag }),
};

/** The checksum of a write's result. It omits the previous expiry, which a TTL makes differ between a preview and the commit. */
export function replyCrcOf({ reply, before, value, length, done }: Body): number {
  if (reply instanceof Uint8Array) return crc32(reply);
  const previous = (before as Body | null | undefined)?.value;
  return crc32(toBytes(String(previous instanceof Uint8Array ? crc32(previous) : (value ?? length ?? done))));
}
