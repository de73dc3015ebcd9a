/** Reads the field TTLs of a hash of any size. A deadline is Unix time in milliseconds, or 0 for none. */

import { splitTimedValue } from '../../../src/collections/hash/layout.ts';
import { decodeNumber, NUMBER_BYTES } from '../../../src/collections/number-key.ts';
import { encodePart } from '../../../src/collections/parts.ts';
import { type AnyValue, isTimed, SpooledCollection, stringsOf } from './spooled-collection.ts';

const BY_DEADLINE = 1;

/** A download is also timed if all its TTLs have just run out. */
export function hasFieldTtls(value: AnyValue): boolean {
  if (value instanceof Uint8Array || !isTimed(value)) return false;
  return !(value instanceof SpooledCollection) || value.sections[BY_DEADLINE]!.count > 0;
}

/** The fields that have a TTL, in the order of their deadlines. */
export function* deadlinesOf(value: AnyValue): Generator<readonly [deadlineMs: number, field: string]> {
  if (value instanceof Uint8Array || !isTimed(value)) return;
  for (const keys of stringsOf(value, BY_DEADLINE))
    for (const key of keys) yield [decodeNumber(key), key.slice(NUMBER_BYTES)];
}

/** The deadline at which a hash loses its last field. Infinite if the value has anything without a field TTL. */
export function lastDeadlineOf(value: AnyValue): number {
  if (value instanceof Uint8Array || !isTimed(value)) return Number.POSITIVE_INFINITY;
  let [count, lastMs] = [0, 0];
  for (const [deadlineMs] of deadlinesOf(value)) [count, lastMs] = [count + 1, deadlineMs];
  return count === value.size ? lastMs : Number.POSITIVE_INFINITY;
}

/** Converts the strings of a timed hash's first section to fields and their values. */
export function plainPairs(strings: readonly string[]): string[] {
  return strings.map((text, i) => (i % 2 === 0 ? text : splitTimedValue(text)[0]));
}

/** The caller must close both values. */
export async function withoutFieldTtls(value: AnyValue): Promise<AnyValue> {
  if (value instanceof Uint8Array || !isTimed(value)) return value;
  if (!(value instanceof SpooledCollection)) return value.exported(false);
  return SpooledCollection.build({ type: 'hash', isTimed: false }, async (hash) => {
    const spool = hash.sections[0]!;
    for (const strings of stringsOf(value, 0)) spool.add(encodePart('hash', 0, plainPairs(strings)));
    [hash.size, hash.length] = [value.size, spool.bytes];
  });
}
