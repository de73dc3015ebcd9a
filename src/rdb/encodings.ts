/** The encodings of values: for each type code, how to decode its rows, and how to move past it without decoding. */
import type { CollectionType } from '../collections/collection.ts';
import { CONTAINER, TYPE, VALKEY_VERSION_MIN } from './format.ts';
import { Intset, Listpack, type Packed, Ziplist } from './packed.ts';
import type { RdbReader } from './reader.ts';
import type { Row } from './rows.ts';
import { skipStream, streamRows } from './stream-rows.ts';

/** The field names that the hashes of a file share, by their id. */
export type Templates = ReadonlyMap<number, readonly string[]>;

type Rows = (reader: RdbReader, templates: Templates) => Iterable<Row>;
type Skip = (reader: RdbReader, templates: Templates) => void;

export interface CollectionEncoding {
  readonly type: CollectionType;
  readonly rows: Rows;
  readonly skip: Skip;
}

/** A value that Quoral cannot store. */
interface ForeignEncoding {
  readonly type: 'foreign';
  /** For messages, such as `an array`. It may read the start of the value. */
  readonly describe: (reader: RdbReader) => string;
  readonly skip: Skip;
}

export type Encoding =
  CollectionEncoding | ForeignEncoding | { readonly type: 'string'; readonly skip: Skip };

type Open = new (reader: RdbReader) => Packed;

/** Redis 8.8 reserved the first code of the templates for another type. */
const TEMPLATES_VERSION_MIN = 15;
const SCORES_BY_LENGTH: Readonly<Record<number, string>> = { 253: 'nan', 254: 'inf', 255: '-inf' };
const MODULE_NAME_CHARACTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';

const string = (reader: RdbReader) => reader.skipString();
const length = (reader: RdbReader) => reader.length();
const eightBytes = (reader: RdbReader) => reader.skip(8);

const element = (items: Pick<Packed, 'text'>): Row => ({ name: items.text() });
const field = (items: Pick<Packed, 'text'>): Row => ({ name: items.text(), value: items.text() });
const member = (items: Packed, reader: RdbReader): Row =>
  scored(reader, items.text(), parseScore(items.text()));
const timedField = (items: Packed): Row => ({ ...field(items), number: items.count() });

const COMMON: Readonly<Record<number, Encoding>> = {
  [TYPE.string]: { type: 'string', skip: string },
  [TYPE.list]: { type: 'list', rows: counted(element), skip: many(string) },
  [TYPE.set]: { type: 'set', rows: counted(element), skip: many(string) },
  [TYPE.hash]: { type: 'hash', rows: counted(field), skip: many(string, string) },
  [TYPE.zset]: {
    type: 'zset',
    rows: counted((reader) => scored(reader, reader.text(), reader.double())),
    skip: many(string, eightBytes),
  },
  [TYPE.zsetWithTextScores]: {
    type: 'zset',
    rows: counted((reader) => scored(reader, reader.text(), textScore(reader))),
    skip: many(string, textScore),
  },
  [TYPE.listZiplist]: { type: 'list', rows: packed(Ziplist, element), skip: string },
  [TYPE.setIntset]: { type: 'set', rows: packed(Intset, element), skip: string },
  [TYPE.setListpack]: { type: 'set', rows: packed(Listpack, element), skip: string },
  [TYPE.zsetZiplist]: { type: 'zset', rows: packed(Ziplist, member), skip: string },
  [TYPE.zsetListpack]: { type: 'zset', rows: packed(Listpack, member), skip: string },
  [TYPE.hashZiplist]: { type: 'hash', rows: packed(Ziplist, field), skip: string },
  [TYPE.hashListpack]: { type: 'hash', rows: packed(Listpack, field), skip: string },
  [TYPE.listOfZiplists]: { type: 'list', rows: nodes(packed(Ziplist, element)), skip: many(string) },
  [TYPE.listOfListpacks]: { type: 'list', rows: nodes(listNode), skip: many(length, string) },
  [TYPE.stream1]: stream(1),
  [TYPE.stream2]: stream(2),
  [TYPE.stream3]: stream(3),
  [TYPE.module]: {
    type: 'foreign',
    describe: (reader) => `a value of the module type ${moduleName(reader.exactLength())}`,
    skip: all(length, skipModuleData),
  },
};

const VALKEY: Readonly<Record<number, Encoding>> = {
  [TYPE.valkeyTimedHash]: {
    type: 'hash',
    rows: counted((reader) => ({ ...field(reader), number: valkeyDeadline(reader.time()) })),
    skip: many(string, string, eightBytes),
  },
  [TYPE.valkeyPathHash]: {
    type: 'foreign',
    describe: () => 'a path hash',
    skip: many(string, many(string, string)),
  },
};

const TIMED_SET = { type: 'foreign', describe: () => 'a set whose members have TTLs' } as const;

const REDIS: Readonly<Record<number, Encoding>> = {
  [TYPE.timedHash]: { type: 'hash', rows: timedHash, skip: all(eightBytes, many(length, string, string)) },
  [TYPE.timedHashListpack]: { type: 'hash', rows: timedListpack, skip: all(eightBytes, string) },
  [TYPE.stream4]: stream(4),
  [TYPE.stream5]: stream(5),
  [TYPE.array]: { type: 'foreign', describe: () => 'an array', skip: skipArray },
  [TYPE.bitmap]: { type: 'foreign', describe: () => 'a compressed bitmap', skip: all(length, string) },
  [TYPE.timedSetListpack]: { ...TIMED_SET, skip: all(eightBytes, string) },
  [TYPE.timedSet]: { ...TIMED_SET, skip: all(eightBytes, many(length, string)) },
};

const TEMPLATES: Readonly<Record<number, Encoding>> = {
  [TYPE.template]: templateOfStrings(ownNames),
  [TYPE.sharedTemplate]: templateOfStrings((reader, templates) =>
    sharedNames(reader, templates, reader.length()),
  ),
  [TYPE.templateListpack]: {
    type: 'hash',
    rows(reader) {
      const [names, items] = [ownNames(reader), new Listpack(reader)];
      items.count();
      return named(names, items);
    },
    skip: all(ownNames, string),
  },
  [TYPE.sharedTemplateListpack]: {
    type: 'hash',
    rows(reader, templates) {
      const items = new Listpack(reader);
      return named(sharedNames(reader, templates, items.count()), items);
    },
    skip: string,
  },
};

/** Undefined for an unknown code. @param version of the file or the payload. */
export function encodingOf(code: number, version: number): Encoding | undefined {
  if (version >= VALKEY_VERSION_MIN) return COMMON[code] ?? VALKEY[code];
  return COMMON[code] ?? REDIS[code] ?? (version >= TEMPLATES_VERSION_MIN ? TEMPLATES[code] : undefined);
}

/** A module writes tagged items, so that a reader without the module can find their end. */
export function skipModuleData(reader: RdbReader): void {
  for (let tag = reader.length(); tag !== 0; tag = reader.length()) {
    if (tag <= 2) reader.length();
    else if (tag <= 4) reader.skip(tag === 3 ? 4 : 8);
    else if (tag === 5) reader.skipString();
    else throw reader.malformed("a module's data is invalid");
  }
}

/** The id of a module's type has nine characters of 6 bits, and then a version of 10. */
export function moduleName(id: bigint): string {
  const character = (i: number) => MODULE_NAME_CHARACTERS[Number((id >> BigInt(58 - 6 * i)) & 63n)];
  return Array.from({ length: 9 }, (_, i) => character(i)).join('');
}

function all(...parts: Skip[]): Skip {
  return (reader, templates) => {
    for (const part of parts) part(reader, templates);
  };
}

/** A count, and then the parts that many times. */
function many(...parts: Skip[]): Skip {
  const item = all(...parts);
  return (reader, templates) => {
    for (let left = reader.count(); left > 0; left--) item(reader, templates);
  };
}

function counted(row: (reader: RdbReader) => Row) {
  return function* (reader: RdbReader): Generator<Row> {
    for (let left = reader.count(); left > 0; left--) yield row(reader);
  };
}

function packed(Items: Open, row: (items: Packed, reader: RdbReader) => Row) {
  return function* (reader: RdbReader): Generator<Row> {
    for (const items = new Items(reader); !items.isDone;) yield row(items, reader);
  };
}

function nodes(node: (reader: RdbReader) => Iterable<Row>): Rows {
  return function* (reader) {
    for (let left = reader.count(); left > 0; left--) yield* node(reader);
  };
}

function listNode(reader: RdbReader): Iterable<Row> {
  const container = reader.length();
  if (container === CONTAINER.plain) return [element(reader)];
  if (container === CONTAINER.packed) return packed(Listpack, element)(reader);
  throw reader.malformed('a node of a list is invalid');
}

function stream(revision: number): Encoding {
  return {
    type: 'stream',
    rows: (reader) => streamRows(reader, revision),
    skip: (reader) => skipStream(reader, revision),
  };
}

/** Each deadline is stored as one more than its distance from the earliest. */
function timedHash(reader: RdbReader): Iterable<Row> {
  const earliestMs = reader.time();
  return counted(() => {
    const distance = reader.length();
    return { ...field(reader), number: distance === 0 ? 0 : Math.max(1, earliestMs + distance - 1) };
  })(reader);
}

function timedListpack(reader: RdbReader): Iterable<Row> {
  eightBytes(reader);
  return packed(Listpack, timedField)(reader);
}

function valkeyDeadline(timeMs: number): number {
  return timeMs === -1 ? 0 : Math.max(1, timeMs);
}

function templateOfStrings(
  namesOf: (reader: RdbReader, templates: Templates) => readonly string[],
): Encoding {
  return {
    type: 'hash',
    rows: (reader, templates) => named(namesOf(reader, templates), reader),
    skip(reader, templates) {
      for (let left = namesOf(reader, templates).length; left > 0; left--) reader.skipString();
    },
  };
}

function ownNames(reader: RdbReader): string[] {
  const names: string[] = [];
  for (const { name } of (reader.length() === 0 ? packed(Listpack, element) : counted(element))(reader)) {
    // A name may take two bytes of the input, but far more as a string.
    reader.admit(64);
    names.push(name);
  }
  return names;
}

function sharedNames(reader: RdbReader, templates: Templates, id: number): readonly string[] {
  const names = templates.get(id);
  if (names === undefined) throw reader.malformed('a hash refers to an unknown template');
  return names;
}

function* named(names: readonly string[], values: Pick<Packed, 'text'>): Generator<Row> {
  for (const name of names) yield { name, value: values.text() };
}

function skipArray(reader: RdbReader): void {
  const count = reader.count();
  if (reader.length() === 1) reader.length();
  for (let left = count; left > 0; left--) {
    reader.length();
    const tag = reader.length();
    if (tag === 1 || tag === 2) reader.skip(8);
    else reader.skipString();
  }
}

function scored(reader: RdbReader, name: string, score: number): Row {
  if (Number.isNaN(score)) throw reader.malformed('a score is not a number');
  return { name, number: score };
}

function textScore(reader: RdbReader): number {
  const bytes = reader.byte();
  return parseScore(SCORES_BY_LENGTH[bytes] ?? reader.raw(bytes).toString('latin1'));
}

function parseScore(text: string): number {
  return Number(text.replace('inf', 'Infinity'));
}
