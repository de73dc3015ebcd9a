/** Condenses the state of a key into a few numbers, which are equal for equal values however those are split into parts. */

import { createHash, type Hash, hash as hashOnce } from 'node:crypto';
import { assert } from '../../../src/base/errors.ts';
import type { CollectionType, ValueType } from '../../../src/collections/collection.ts';
import { splitTimedValue } from '../../../src/collections/hash/layout.ts';
import { decodeGroup, decodePending, decodeState, SECTION } from '../../../src/collections/stream/layout.ts';
import { type AnyCollection, isTimed, stringsOf, typeOfAny } from '../large/spooled-collection.ts';
import { plainPairs } from '../large/timed-hash.ts';
import type { KeyState, Precision } from './store.ts';
import type { Contents } from './timed-fields.ts';

export interface Summary extends Contents {
  /** Undefined for a value that Quoral could not hold. */
  readonly type: ValueType | undefined;
  /** The bytes of a string, or the elements of a collection. */
  readonly size: number;
  readonly bytes: number;
  /** Of a timed hash, the digest that it would have without its TTLs. */
  readonly untimedDigest?: bigint;
  /** Of a stream, the digest without its entries. */
  readonly groupsDigest?: bigint;
  readonly endsAtMs: number;
}

export const UNREADABLE: Summary = {
  type: undefined,
  size: 0,
  bytes: 0,
  digest: 0n,
  endsAtMs: Number.POSITIVE_INFINITY,
};

type RowFields = (key: string, value: string, precision: Precision) => readonly unknown[];

/** What counts in a stream beside its entries. Even an idle consumer keeps updating the time when it was seen. */
const GROUP_SECTIONS: readonly (readonly [section: number, fields: RowFields])[] = [
  [
    SECTION.state,
    (key, value, { hasStreamCounters }) => {
      const { lastId, maxDeletedId, entriesAdded } = decodeState(key, value);
      // Newer servers refuse a deleted id above the last one, which XSETID can leave behind.
      if (!hasStreamCounters) return [lastId];
      // biome-ignore lint/complexity/useMathMinMax: the ids are strings.
      return [lastId, maxDeletedId < lastId ? maxDeletedId : lastId, entriesAdded];
    },
  ],
  [
    SECTION.groups,
    (name, value, { hasStreamCounters }) => [
      name,
      hasStreamCounters ? value : decodeGroup(name, value).lastId,
    ],
  ],
  [SECTION.consumers, (key) => [key]],
  [
    SECTION.pending,
    (key, value, { hasDeliveryTimes }) => {
      if (hasDeliveryTimes) return [key, value];
      const { consumer, deliveries } = decodePending(key, value);
      return [key, consumer, deliveries];
    },
  ],
];

/** Digests what a type stores outside its first section. Undefined if its other sections only index the first. */
const FURTHER_DIGESTS: Readonly<Record<CollectionType, typeof groupsDigestOf | undefined>> = {
  hash: undefined,
  set: undefined,
  zset: undefined,
  list: undefined,
  stream: groupsDigestOf,
};

/**
 * @param pause is awaited between the parts of a collection.
 * @param endOf converts a deadline to the clock of `endsAtMs`.
 */
export async function summaryOf(
  { value, endsAtMs }: KeyState,
  precision: Precision,
  pause: () => Promise<void>,
  endOf: (deadlineMs: number) => number,
): Promise<Summary> {
  const [type, bytes] = [typeOfAny(value), value.length];
  // The inversion tells a string from a collection that is hashed as the same bytes.
  if (value instanceof Uint8Array)
    return { type, size: bytes, bytes, digest: BigInt.asUintN(64, ~digestOf(value)), endsAtMs };
  const digestRest = FURTHER_DIGESTS[value.type];
  const groupsDigest = digestRest && (await digestRest(value, precision, pause));
  const hash = createHash('sha256').update(`${type}:${groupsDigest}:`);
  if (isTimed(value))
    return { type, size: value.size, bytes, endsAtMs, ...(await timedContents(value, hash, pause, endOf)) };
  await forEachPart(value, 0, pause, (strings) => addStrings(hash, strings));
  const summary = { type, size: value.size, bytes, digest: firstBits(hash.digest('hex')), endsAtMs };
  return groupsDigest === undefined ? summary : { ...summary, groupsDigest };
}

async function timedContents(
  value: AnyCollection,
  permanent: Hash,
  pause: () => Promise<void>,
  endOf: (deadlineMs: number) => number,
): Promise<Pick<Summary, 'digest' | 'timed' | 'untimedDigest'>> {
  const [all, rows] = [permanent.copy(), new Float64Array(2 * value.size)];
  let [used, lastMs] = [0, 0];
  await forEachPart(value, 0, pause, (strings) => {
    const lasting: string[] = [];
    for (let i = 0; i < strings.length; i += 2) {
      const [field, [text, deadlineMs]] = [strings[i]!, splitTimedValue(strings[i + 1]!)];
      lastMs = Math.max(lastMs, deadlineMs || Number.POSITIVE_INFINITY);
      if (deadlineMs === 0) lasting.push(field, text);
      else {
        rows[used++] = deadlineMs;
        rows[used++] = Number(digestOf(`${field.length}:${field}${text}`));
      }
    }
    addStrings(permanent, lasting);
    addStrings(all, plainPairs(strings));
  });
  assert(used <= rows.length, 'a hash has no more fields than its size');
  return {
    digest: firstBits(permanent.digest('hex')),
    untimedDigest: firstBits(all.digest('hex')),
    timed: { rows: rows.slice(0, used), endsAtMs: endOf(lastMs) },
  };
}

async function groupsDigestOf(
  stream: AnyCollection,
  precision: Precision,
  pause: () => Promise<void>,
): Promise<bigint> {
  const hash = createHash('sha256');
  for (const [section, fieldsOf] of GROUP_SECTIONS) {
    hash.update(';');
    await forEachPart(stream, section, pause, (strings) => {
      const rows = strings.flatMap((key, i) =>
        i % 2 === 0 ? fieldsOf(key, strings[i + 1]!, precision) : [],
      );
      addStrings(hash, rows.map(String));
    });
  }
  return firstBits(hash.digest('hex'));
}

async function forEachPart(
  collection: AnyCollection,
  section: number,
  pause: () => Promise<void>,
  use: (strings: readonly string[]) => void,
): Promise<void> {
  let parts = 0;
  for (const strings of stringsOf(collection, section)) {
    if (parts++ > 0) await pause();
    use(strings);
  }
}

function addStrings(hash: Hash, strings: readonly string[]): void {
  let text = '';
  for (const each of strings) text += `${each.length}:${each}`;
  hash.update(text, 'latin1');
}

/** For short inputs, this takes a fraction of the time of a `Hash`. */
export function digestOf(data: Uint8Array | string): bigint {
  return firstBits(hashOnce('sha256', data));
}

function firstBits(hex: string): bigint {
  return BigInt(`0x${hex.slice(0, 16)}`);
}
