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

/** The JSON form of a type whose value is one array or object of elements. */
interface Form {
  /** The value is an object of names and values, and not an array. */
  readonly hasPairs: boolean;
  /** The order of the pairs has a meaning. */
  readonly isRanked?: true;
  /** An element that the array repeats is stored once. */
  readonly dropsRepeats?: true;
  /** The stored size of a pair, if it is not the sum of its name and its value. */
  readonly pairBytes?: (nameBytes: number) => number;
  read(collection: Collection, from: number, to: number): readonly Element[];
  /** @throws KvError `BAD_REQUEST` */
  build(contents: unknown, convert: (text: unknown) => string): Editor;
}

const FORMS: Readonly<Record<Exclude<CollectionType, 'stream'>, Form>> = {
  hash: {
    hasPairs: true,
    read: (hash, from, to) => new HashEditor(hash).pairs(from, to),
    build(contents, convert) {
      const hash = new HashEditor();
      for (const [field, value] of pairsIn('hash', contents)) hash.set(convert(field), convert(value));
      return hash;
    },
  },
  set: {
    hasPairs: false,
    dropsRepeats: true,
    read: (set, from, to) => new SetEditor(set).members(from, to).map((member) => [member]),
    build(contents, convert) {
      const set = new SetEditor();
      for (const member of itemsIn('set', contents)) set.add(convert(member));
      return set;
    },
  },
  zset: {
    hasPairs: true,
    isRanked: true,
    pairBytes: (memberBytes) => 2 * (memberBytes + SCORE_BYTES),
    read: (set, from, to) => new SortedSetEditor(set).range(from, to),
    build(contents, convert) {
      const set = new SortedSetEditor();
      for (const [member, score] of pairsIn('zset', contents)) set.set(convert(member), scoreOf(score));
      return set;
    },
  },
  list: {
    hasPairs: false,
    read: (list, from, to) => new ListEditor(list).elements(from, to).map((element) => [element]),
    build(contents, convert) {
      const list = new ListEditor();
      for (const element of itemsIn('list', contents)) list.insert(list.size, convert(element));
      return list;
    },
  },
};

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
  return toJson(collection, isBase64, false);
}

/** Like {@link collectionToJson}, but `JSON.stringify` writes a sorted set in rank order, even if its members are integers. */
export function printableJson(collection: Collection, isBase64 = false): CollectionJson {
  return toJson(collection, isBase64, true);
}

function toJson(stored: Collection, isBase64: boolean, keepsRanks: boolean): CollectionJson {
  const collection = stored.exported(true);
  const { type, size } = collection;
  if (type === 'stream') return JSON.parse(`{${[...streamPieces(collection, isBase64)].join('')}}`);
  const form = FORMS[type];
  const objectOf = keepsRanks && form.isRanked ? orderedObject : Object.fromEntries;
  const elements = elementsOf(form, collection, 0, size);
  const contents = (convert: Conversion): CollectionContents =>
    form.hasPairs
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
  const form = FORMS[type];
  const count = Math.ceil((PIECE_BYTES * size) / collection.length);
  let convert = asText;
  for (let at = 0; at < size && convert === asText; at += count) {
    if (!elementsOf(form, collection, at, Math.min(size, at + count)).every(isText)) convert = asBase64;
    yield '';
  }
  yield `"type":"${type}","${convert === asText ? 'value' : 'valueBase64'}":${form.hasPairs ? '{' : '['}`;
  const json = (scalar: string | number): string => JSON.stringify(scalarJson(scalar, convert));
  for (let at = 0; at < size; at += count) {
    const elements = elementsOf(form, collection, at, Math.min(size, at + count));
    const texts = elements.map(([name, value]) =>
      value === undefined ? json(name) : `${json(name)}:${json(value)}`,
    );
    yield `${at === 0 ? '' : ','}${texts.join()}`;
  }
  yield form.hasPairs ? '}' : ']';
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
  const editor = FORMS[type].build(contents, (text) => parseString(text, isBase64));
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
  const { dropsRepeats, pairBytes } = FORMS[type];
  let bytes = 0;
  if (Array.isArray(contents))
    for (const text of dropsRepeats ? new Set(contents) : contents) bytes += sizeOf(text);
  else if (typeof contents === 'object' && contents !== null) {
    for (const name of Object.keys(contents))
      bytes += pairBytes?.(sizeOf(name)) ?? sizeOf(name) + sizeOf(Reflect.get(contents, name));
  }
  return bytes;
}

/** Whether the type's `value` is an object of names and values. */
export function hasPairs(type: CollectionType): boolean {
  return type !== 'stream' && FORMS[type].hasPairs;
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

function elementsOf(form: Form, collection: Collection, from: number, to: number): readonly Element[] {
  spend((to - from) * ELEMENT_STEPS);
  return form.read(collection, from, to);
}

function isText(element: Element): boolean {
  return element.every((scalar) => typeof scalar === 'number' || isUtf8(scalar));
}

function scalarJson(scalar: string | number, convert: Conversion): number | string {
  if (typeof scalar === 'string') return convert(scalar);
  return Number.isFinite(scalar) ? scalar : scalar > 0 ? 'inf' : '-inf';
}

function itemsIn(type: CollectionType, contents: unknown): readonly unknown[] {
  if (!Array.isArray(contents)) throw invalid(`the value of a ${type} must be an array of strings`);
  return contents;
}

function pairsIn(type: CollectionType, contents: unknown): [name: string, value: unknown][] {
  if (typeof contents !== 'object' || contents === null || Array.isArray(contents))
    throw invalid(`the value of a ${type} must be an object`);
  return Object.entries(contents);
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
