/**
 * The JSON form of a collection, which kvcli, HTTP, the console, export and import share:
 *
 *     { "type": "hash", "value": { "field": "value" } }
 *     { "type": "set", "value": ["member"] }           likewise for "list"
 *     { "type": "zset", "value": { "member": 1.5 } }   infinite scores are "inf" and "-inf"
 *
 * If any string is not UTF-8, all are in base64, and the field is named `valueBase64`.
 */

import { latin1 } from '../base/bytes.js';
import { definite, type KvError } from '../base/errors.js';
import { fromBase64, jsonBytes, textOf, toBase64, utf8Of } from '../base/text-bytes.js';
import { spend } from '../base/work-meter.js';
import { type Collection, type CollectionType, isCollection, type Value } from './collection.js';
import { type Editor, HashEditor, ListEditor, SetEditor, SortedSetEditor } from './editors.js';
import { SCORE_BYTES } from './score-key.js';

export type CollectionContents = readonly string[] | Readonly<Record<string, string | number>>;

export type CollectionJson = { readonly type: CollectionType } & (
  | { readonly value: CollectionContents }
  | { readonly valueBase64: CollectionContents }
);

/** Per element, including its serialization. A property of a large object costs far more than an item of an array. */
const JSON_STEPS = { hash: 60, zset: 60, set: 4, list: 4 };
const NOT_ASCII = /[\u0080-\uffff]/;
const INFINITIES: ReadonlyMap<unknown, number> = new Map([
  ['inf', Number.POSITIVE_INFINITY],
  ['+inf', Number.POSITIVE_INFINITY],
  ['-inf', Number.NEGATIVE_INFINITY],
]);

/** A string has no `type`. */
export function valueJson(value: Value): CollectionJson | Record<string, string> {
  return isCollection(value) ? collectionToJson(value) : jsonBytes('value', value);
}

export function collectionToJson(collection: Collection): CollectionJson {
  const { type } = collection;
  let isText = true;
  const value = contentsOf(collection, (bytes) => {
    const text = isText && NOT_ASCII.test(bytes) ? textOf(Buffer.from(bytes, 'latin1')) : bytes;
    if (text === undefined) isText = false;
    return text ?? '';
  });
  if (isText) return { type, value };
  return { type, valueBase64: contentsOf(collection, (bytes) => toBase64(Buffer.from(bytes, 'latin1'))) };
}

/**
 * @param contents the parsed `value` or, with `isBase64`, `valueBase64`.
 * @throws KvError `BAD_REQUEST` that names the cause.
 */
export function collectionFromJson(type: CollectionType, contents: unknown, isBase64: boolean): Collection {
  const collection = editorOf(type, contents, (text) => bytesOf(text, isBase64)).seal();
  if (collection === undefined) throw invalid(`a ${type} must have at least one element`);
  return collection;
}

/**
 * A lower bound on the size of the result of {@link collectionFromJson}, which is much cheaper than building it. Invalid
 * contents do not throw.
 */
export function encodedBytesMin(type: CollectionType, contents: unknown, isBase64: boolean): number {
  // Each string has at least one byte for its length, and base64 may end in two characters of padding.
  const sizeOf = (text: unknown): number => {
    const length = typeof text === 'string' ? text.length : 0;
    return 1 + (isBase64 ? Math.max(0, Math.floor((length * 3) / 4) - 2) : length);
  };
  let bytes = 0;
  if (Array.isArray(contents))
    for (const text of type === 'set' ? new Set(contents) : contents) bytes += sizeOf(text);
  else if (typeof contents === 'object' && contents !== null) {
    for (const name of Object.keys(contents))
      bytes +=
        type === 'zset'
          ? 2 * (sizeOf(name) + SCORE_BYTES)
          : sizeOf(name) + sizeOf(Reflect.get(contents, name));
  }
  return bytes;
}

function contentsOf(collection: Collection, convert: (bytes: string) => string): CollectionContents {
  spend(collection.size * JSON_STEPS[collection.type]);
  switch (collection.type) {
    case 'hash':
      return Object.fromEntries(new HashEditor(collection).pairs().map((pair) => pair.map(convert)));
    case 'set':
      return new SetEditor(collection).members().map(convert);
    case 'list':
      return new ListEditor(collection).elements().map(convert);
    case 'zset':
      return Object.fromEntries(
        new SortedSetEditor(collection).range().map(([member, score]) => [convert(member), scoreJson(score)]),
      );
  }
}

function scoreJson(score: number): number | string {
  return Number.isFinite(score) ? score : score > 0 ? 'inf' : '-inf';
}

function editorOf(type: CollectionType, contents: unknown, convert: (text: unknown) => string): Editor {
  if (type === 'set' || type === 'list') {
    if (!Array.isArray(contents)) throw invalid(`the value of a ${type} must be an array of strings`);
    const [set, list] = [new SetEditor(), new ListEditor()];
    for (const text of contents) {
      if (type === 'set') set.add(convert(text));
      else list.insert(list.size, convert(text));
    }
    return type === 'set' ? set : list;
  }
  if (typeof contents !== 'object' || contents === null || Array.isArray(contents))
    throw invalid(`the value of a ${type} must be an object`);
  const [hash, sortedSet] = [new HashEditor(), new SortedSetEditor()];
  for (const [name, value] of Object.entries(contents)) {
    if (type === 'hash') hash.set(convert(name), convert(value));
    else sortedSet.set(convert(name), scoreOf(value));
  }
  return type === 'hash' ? hash : sortedSet;
}

function scoreOf(value: unknown): number {
  const score = typeof value === 'number' ? value : INFINITIES.get(value);
  if (score === undefined || Number.isNaN(score)) throw invalid('a score must be a number, "inf" or "-inf"');
  return score;
}

function bytesOf(text: unknown, isBase64: boolean): string {
  if (typeof text !== 'string') throw invalid('the elements of a collection must be strings');
  if (!isBase64 && !NOT_ASCII.test(text)) return text;
  const bytes = isBase64 ? fromBase64(text) : utf8Of(text);
  if (bytes === undefined)
    throw invalid(isBase64 ? 'an element is not valid base64' : 'an element has a lone surrogate');
  return latin1(bytes);
}

function invalid(message: string): KvError {
  return definite('BAD_REQUEST', message);
}
