/**
 * The JSON form of a collection, which kvcli, HTTP, the console, export and import share:
 *
 *     { "type": "hash", "value": { "field": "value" } }
 *     { "type": "set", "value": ["member"] }           likewise for "list"
 *     { "type": "zset", "value": { "member": 1.5 } }   infinite scores are "inf" and "-inf"
 *     { "type": "stream", "value": { "entries": [] } } see `stream/to-json.ts`
 *
 * If any string is not UTF-8, all are in base64, and the field is named `valueBase64`.
 * A timed hash also has `"fieldExpiresAt": { "field": 1900000000000 }`, whose names are encoded like those of the value.
 */

import { FIELD_DEADLINE_MS_MAX, TIMESTAMP_MS_MIN } from '../base/limits.ts';
import { jsonBytes } from '../base/text-bytes.ts';
import { spend } from '../base/work-meter.ts';
import { type Collection, type CollectionType, isCollection, type Value } from './collection.ts';
import type { Editor } from './editor.ts';
import { HashEditor, ListEditor, SetEditor, SortedSetEditor } from './editors.ts';
import { HASH_SECTION, isDeadline } from './hash/layout.ts';
import { asBase64, asText, type Conversion, invalid, isUtf8, parseString } from './json-strings.ts';
import { decodeNumber } from './number-key.ts';
import { orderedObject } from './ordered-object.ts';
import { parseCollection } from './parse.ts';
import { SCORE_BYTES } from './score-key.ts';
import { streamBytesMin, streamFromJson } from './stream/from-json.ts';
import { checkStreamText, type StreamContents, streamJsonPieces } from './stream/to-json.ts';

export type CollectionContents =
  readonly string[] | Readonly<Record<string, string | number>> | StreamContents;

export type CollectionJson = {
  readonly type: CollectionType;
  /** The deadlines of the hash fields that have TTLs, in Unix ms. */
  readonly fieldExpiresAt?: Readonly<Record<string, number>>;
} & ({ readonly value: CollectionContents } | { readonly valueBase64: CollectionContents });

/** Strings have one character per byte. */
type Element = readonly [name: string] | readonly [name: string, value: string | number];

const NAME_SHOWN_MAX = 64;
const ELEMENT_STEPS = 20;
const PIECE_BYTES = 32 * 1024;
const DECIMAL = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;
const INFINITIES: ReadonlyMap<unknown, number> = new Map([
  ['inf', Number.POSITIVE_INFINITY],
  ['+inf', Number.POSITIVE_INFINITY],
  ['-inf', Number.NEGATIVE_INFINITY],
]);

/** For output, like {@link printableJson}. A string has no `type`. */
export function valueJson(value: Value): CollectionJson | Record<string, string> {
  return isCollection(value) ? printableJson(value) : jsonBytes('value', value);
}

/** Plain data, for applications. @param isBase64 uses base64 even if all strings are UTF-8. */
export function collectionToJson(collection: Collection, isBase64 = false): CollectionJson {
  return toJson(collection, isBase64, Object.fromEntries);
}

/** Like {@link collectionToJson}, but `JSON.stringify` writes a sorted set in rank order, even if its members are integers. */
export function printableJson(collection: Collection, isBase64 = false): CollectionJson {
  return toJson(collection, isBase64, collection.type === 'zset' ? orderedObject : Object.fromEntries);
}

function toJson(
  stored: Collection,
  isBase64: boolean,
  objectOf: (pairs: [string, string | number][]) => CollectionContents,
): CollectionJson {
  const collection = stored.exported(true);
  const { type, size } = collection;
  if (type === 'stream') return JSON.parse(`{${[...streamPieces(collection, isBase64)].join('')}}`);
  const elements = elementsOf(collection, 0, size);
  const contents = (convert: Conversion): CollectionContents =>
    hasPairs(type)
      ? objectOf(elements.map(([name, value]) => [convert(name), scalarJson(value!, convert)]))
      : elements.map(([name]) => convert(name));
  const deadlines = (convert: Conversion) =>
    collection.fieldState && {
      fieldExpiresAt: Object.fromEntries([...deadlineRuns(collection, convert)].flat()),
    };
  return !isBase64 && elements.every(isText)
    ? { type, value: contents(asText), ...deadlines(asText) }
    : { type, valueBase64: contents(asBase64), ...deadlines(asBase64) };
}

/** The fields of {@link collectionToJson} as JSON text without braces, a few elements at a time. Some pieces are empty. */
export function* collectionJsonPieces(stored: Collection): Generator<string> {
  const collection = stored.exported(true);
  const { type, size } = collection;
  if (type === 'stream') return yield* streamPieces(collection, false);
  const count = Math.ceil((PIECE_BYTES * size) / collection.length);
  let convert = asText;
  for (let at = 0; at < size && convert === asText; at += count) {
    if (!elementsOf(collection, at, Math.min(size, at + count)).every(isText)) convert = asBase64;
    yield '';
  }
  yield `"type":"${type}","${convert === asText ? 'value' : 'valueBase64'}":${hasPairs(type) ? '{' : '['}`;
  const json = (scalar: string | number): string => JSON.stringify(scalarJson(scalar, convert));
  for (let at = 0; at < size; at += count) {
    const elements = elementsOf(collection, at, Math.min(size, at + count));
    const texts = elements.map(([name, value]) =>
      value === undefined ? json(name) : `${json(name)}:${json(value)}`,
    );
    yield `${at === 0 ? '' : ','}${texts.join()}`;
  }
  yield hasPairs(type) ? '}' : ']';
  if (collection.fieldState === undefined) return;
  let before = ',"fieldExpiresAt":{';
  for (const run of deadlineRuns(collection, convert)) {
    yield before + run.map(([name, deadlineMs]) => `${JSON.stringify(name)}:${deadlineMs}`).join();
    before = ',';
  }
  yield '}';
}

/**
 * @param contents the parsed `value` or, with `isBase64`, `valueBase64`.
 * @throws KvError `BAD_REQUEST` that names the cause.
 */
export function collectionFromJson(
  type: CollectionType,
  contents: unknown,
  isBase64: boolean,
  fieldExpiresAt?: unknown,
): Collection {
  if (fieldExpiresAt !== undefined && type !== 'hash')
    throw invalid(`only a hash can have "fieldExpiresAt", not a ${type}`);
  if (type === 'stream') return parseCollection(streamFromJson(contents, isBase64).encode());
  const editor = editorOf(type, contents, (text) => parseString(text, isBase64));
  if (fieldExpiresAt !== undefined) setDeadlines(editor as HashEditor, fieldExpiresAt, isBase64);
  const collection = editor.seal();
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
  if (type === 'stream') return streamBytesMin(contents, sizeOf);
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

function* streamPieces(stream: Collection, isBase64: boolean): Generator<string> {
  const read = (section: number) => runsOf(stream, section);
  let convert = isBase64 ? asBase64 : asText;
  for (const isText of checkStreamText(read)) {
    if (!isText) convert = asBase64;
    if (convert === asBase64) break;
    yield '';
  }
  yield `"type":"stream","${convert === asText ? 'value' : 'valueBase64'}":`;
  yield* streamJsonPieces(read, convert);
}

function* runsOf(collection: Collection, section: number): Generator<string[]> {
  const entries = collection.open(section);
  for (let from = 0, to = 0; from < entries.count; from = to) {
    to = entries.endWithin(from, PIECE_BYTES);
    yield entries.slice(from, to);
  }
}

function* deadlineRuns(
  hash: Collection,
  convert: Conversion,
): Generator<[name: string, deadlineMs: number][]> {
  for (const strings of runsOf(hash, HASH_SECTION.byField)) {
    const length = strings.length / 2;
    spend(length * ELEMENT_STEPS);
    yield Array.from({ length }, (_, i) => [convert(strings[2 * i]!), decodeNumber(strings[2 * i + 1]!)]);
  }
}

function elementsOf(collection: Collection, from: number, to: number): readonly Element[] {
  const { type } = collection;
  spend((to - from) * ELEMENT_STEPS);
  if (type === 'hash') return new HashEditor(collection).pairs(from, to);
  if (type === 'zset') return new SortedSetEditor(collection).range(from, to);
  const names =
    type === 'set'
      ? new SetEditor(collection).members(from, to)
      : new ListEditor(collection).elements(from, to);
  return names.map((name): Element => [name]);
}

function hasPairs(type: CollectionType): boolean {
  return type === 'hash' || type === 'zset';
}

function isText(element: Element): boolean {
  return element.every((scalar) => typeof scalar === 'number' || isUtf8(scalar));
}

function scalarJson(scalar: string | number, convert: Conversion): number | string {
  if (typeof scalar === 'string') return convert(scalar);
  return Number.isFinite(scalar) ? scalar : scalar > 0 ? 'inf' : '-inf';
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

function setDeadlines(hash: HashEditor, deadlines: unknown, isBase64: boolean): void {
  if (typeof deadlines !== 'object' || deadlines === null || Array.isArray(deadlines))
    throw invalid('"fieldExpiresAt" must be an object');
  for (const [name, deadlineMs] of Object.entries(deadlines)) {
    if (!isDeadline(deadlineMs))
      throw invalid(
        `a time in "fieldExpiresAt" must be an integer from 1 to ${FIELD_DEADLINE_MS_MAX}, in ms since 1970`,
      );
    if (!hash.setDeadline(parseString(name, isBase64), deadlineMs))
      throw invalid(
        `"fieldExpiresAt" names ${JSON.stringify(name.slice(0, NAME_SHOWN_MAX))}, which is no field of the hash`,
      );
  }
}

/** Redis and its clients give scores as text, such as "1.5". */
function decimalOf(value: unknown): number | undefined {
  const number = typeof value === 'string' && DECIMAL.test(value) ? Number(value) : undefined;
  return Number.isFinite(number) ? number : undefined;
}

function scoreOf(value: unknown): number {
  const score = typeof value === 'number' ? value : (INFINITIES.get(value) ?? decimalOf(value));
  if (score === undefined || Number.isNaN(score)) throw invalid('a score must be a number, "inf" or "-inf"');
  return score;
}

/** A time in seconds is a valid deadline in 1970, so its field would vanish at once. @throws KvError `BAD_REQUEST` */
export function requireMilliseconds(fieldExpiresAt: unknown): void {
  const times = typeof fieldExpiresAt === 'object' ? Object.values(fieldExpiresAt ?? {}) : [];
  if (times.some((time) => typeof time === 'number' && time < TIMESTAMP_MS_MIN))
    throw invalid('a time in "fieldExpiresAt" looks like seconds, but must be in milliseconds since 1970');
}
