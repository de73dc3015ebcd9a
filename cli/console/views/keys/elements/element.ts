/** An element of a collection, in one form for all types, and a page of them. */
import { compareBytes } from '../../../../../src/base/bytes.ts';
import { textOf } from '../../../../../src/base/text-bytes.ts';
import type { CollectionType } from '../../../../../src/collections/collection.ts';
import { fromBase64 } from '../../../format.ts';

export interface Element {
  /** The field of a hash, the member of a set or sorted set, or the id of a stream's entry. */
  readonly name?: Uint8Array;
  /** The value in a hash or list, or the score in a sorted set. */
  readonly value?: Uint8Array;
  /** When the field of a hash expires, if it has a TTL. */
  readonly expiresAtMs?: number | undefined;
  /** The index in a list, or the rank in a sorted set. */
  readonly rank?: number | undefined;
  /** The names and values in a stream's entry, alternating. */
  readonly fields?: readonly Uint8Array[];
}

export interface ElementPage {
  readonly elements: readonly Element[];
  /** The size of the collection, if the page was read by rank. */
  readonly size?: number;
  /** A search ran out of time before it had filled the page. */
  readonly isPaused?: boolean;
}

/** The elements in the JSON form of a slice that starts at the rank `offset`. */
export function elementsOfSlice(json: Uint8Array, offset: number): Element[] {
  const { type, value, valueBase64, fieldExpiresAt = {} } = JSON.parse(textOf(json)!);
  const contents = value ?? valueBase64;
  const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
  const bytes = value === undefined ? fromBase64 : utf8;
  switch (type as CollectionType) {
    case 'set':
      return (contents as string[]).map((name) => ({ name: bytes(name) }));
    case 'list':
      return (contents as string[]).map((item, i) => ({ rank: offset + i, value: bytes(item) }));
    case 'stream':
      return (contents.entries as { id: string; fields: string[] }[]).map(({ id, fields }) => ({
        name: utf8(id),
        fields: fields.map(bytes),
      }));
    case 'hash': {
      const deadlines = new Map(Object.entries<number>(fieldExpiresAt));
      return pairsByName(contents, bytes).map(({ key, name, text }) => ({
        name,
        expiresAtMs: deadlines.get(key),
        value: bytes(text),
      }));
    }
    case 'zset': {
      const score = (text: string) => Number(text.replace('inf', 'Infinity'));
      return pairsByName(contents, bytes)
        .sort((a, b) => score(a.text) - score(b.text) || 0)
        .map(({ name, text }, i) => ({ name, value: utf8(text), rank: offset + i }));
    }
  }
}

/** JavaScript moves an object's numeric names to the front, so the order must be restored. */
function pairsByName(contents: object, bytes: (text: string) => Uint8Array) {
  return Object.entries(contents)
    .map(([key, item]) => ({ key, name: bytes(key), text: String(item) }))
    .sort((a, b) => compareBytes(a.name, b.name));
}
