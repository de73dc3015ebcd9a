/** Condenses the state of a key into a few numbers, which are equal for equal values however those are split into parts. */
import { createHash, type Hash, hash as hashOnce } from 'node:crypto';
import type { ValueType } from '../../../src/collections/collection.js';
import { decodeGroup, decodePending, decodeState, SECTION } from '../../../src/collections/stream/layout.js';
import { type AnyCollection, stringsOf, typeOfAny } from '../large/spooled-collection.js';
import type { KeyState, Precision } from './store.js';

export interface Summary {
  /** Undefined for a value that Quoral could not hold. */
  readonly type: ValueType | undefined;
  /** The bytes of a string, or the elements of a collection. */
  readonly size: number;
  readonly bytes: number;
  /** 64 bits of a hash of the type and the contents. */
  readonly digest: bigint;
  /** Of a stream, the same without its entries. */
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
      return hasStreamCounters
        ? [lastId, maxDeletedId < lastId ? maxDeletedId : lastId, entriesAdded]
        : [lastId];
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

/** @param pause is awaited between the parts of a collection. */
export async function summaryOf(
  { value, endsAtMs }: KeyState,
  precision: Precision,
  pause: () => Promise<void>,
): Promise<Summary> {
  const [type, bytes] = [typeOfAny(value), value.length];
  // The inversion tells a string from a collection that is hashed as the same bytes.
  if (value instanceof Uint8Array)
    return { type, size: bytes, bytes, digest: BigInt.asUintN(64, ~digestOf(value)), endsAtMs };
  const groupsDigest = type === 'stream' ? await groupsDigestOf(value, precision, pause) : undefined;
  const hash = createHash('sha256').update(`${type}:${groupsDigest}:`);
  await forEachPart(value, 0, pause, (strings) => addStrings(hash, strings));
  const summary = { type, size: value.size, bytes, digest: firstBits(hash.digest('hex')), endsAtMs };
  return groupsDigest === undefined ? summary : { ...summary, groupsDigest };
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
