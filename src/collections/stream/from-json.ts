/** Reads the JSON form of a stream or a fragment (`to-json.ts`). All functions throw a KvError that names the cause. */
import { spend } from '../../base/work-meter.ts';
import type { Collection } from '../collection.ts';
import { invalid, parseString } from '../json-strings.ts';
import type { Entry } from '../section-editor.ts';
import { FragmentBuilder } from './fragment.ts';
import { ID_BYTES, ID_MIN, parseId, type StreamId } from './id.ts';
import { encodeConsumer, encodeEntry, encodeGroup, encodePending, encodeState, SECTION } from './layout.ts';

const ROW_STEPS = 150;
const FIELD_STEPS = 10;
const LISTS = ['groups', 'consumers', 'pending', 'entries'] as const;

const READERS: Readonly<Record<(typeof LISTS)[number], (row: Row) => Entry>> = {
  groups: (row) =>
    encodeGroup({
      name: row.string('name'),
      lastId: row.id('lastId'),
      entriesRead: row.has('entriesRead') ? row.count('entriesRead') : undefined,
      consumerCount: 0,
    }),
  consumers: (row) =>
    encodeConsumer({
      group: row.string('group'),
      name: row.string('name'),
      seenMs: row.count('seenAt'),
      pendingCount: 0,
    }),
  pending: (row) =>
    encodePending({
      group: row.string('group'),
      id: row.id('id'),
      consumer: row.string('consumer'),
      deliveredMs: row.count('deliveredAt'),
      deliveries: row.count('deliveries'),
    }),
  entries: (row) => encodeEntry({ id: row.id('id'), fields: row.pairs('fields') }),
};

/** It checks each row, but not whether they fit together. */
export function streamFromJson(contents: unknown, isBase64: boolean): Collection {
  return readRows(contents, isBase64, true).complete();
}

export function fragmentFromJson(contents: unknown, isBase64: boolean): Collection {
  return readRows(contents, isBase64, false).seal();
}

/** A lower bound on the encoded size. Invalid contents do not throw. */
export function streamBytesMin(contents: unknown, sizeOf: (text: unknown) => number): number {
  const listIn = (object: unknown, name: string): unknown[] => {
    const list: unknown = Object(object)[name];
    return Array.isArray(list) ? list : [];
  };
  let bytes = 0;
  for (const name of LISTS) bytes += listIn(contents, name).length * ID_BYTES;
  for (const entry of listIn(contents, 'entries'))
    for (const text of listIn(entry, 'fields')) bytes += sizeOf(text);
  return bytes;
}

function readRows(contents: unknown, isBase64: boolean, isWhole: boolean): FragmentBuilder {
  const [builder, top] = [new FragmentBuilder(), new Row(contents, 'the value of a stream', isBase64)];
  let highestId = ID_MIN;
  for (const name of LISTS)
    for (const [i, given] of (name === 'entries' || top.has(name) ? top.list(name) : []).entries()) {
      const row = new Row(given, `${name}[${i}]`, isBase64);
      const entry = READERS[name](row);
      row.requireNoOthers();
      if (!builder.add(SECTION[name], entry)) throw invalid(`${name}[${i}] is a duplicate`);
      if (name === 'entries' && entry[0]! > highestId) highestId = entry[0]!;
    }
  if (isWhole || top.has('lastId'))
    builder.add(
      SECTION.state,
      encodeState({
        lastId: top.has('lastId') ? top.id('lastId') : highestId,
        maxDeletedId: top.has('maxDeletedId') ? top.id('maxDeletedId') : ID_MIN,
        entriesAdded: top.has('entriesAdded') ? top.count('entriesAdded') : top.list('entries').length,
      }),
    );
  top.requireNoOthers();
  return builder;
}

/** A JSON object, which remembers the fields that were asked for. */
class Row {
  readonly #fields: Readonly<Record<string, unknown>>;
  readonly #place: string;
  readonly #isBase64: boolean;
  readonly #asked: string[] = [];

  constructor(given: unknown, place: string, isBase64: boolean) {
    spend(ROW_STEPS);
    if (typeof given !== 'object' || given === null || Array.isArray(given))
      throw invalid(`${place} must be an object`);
    this.#fields = given as Record<string, unknown>;
    this.#place = place;
    this.#isBase64 = isBase64;
  }

  has(name: string): boolean {
    return (this.#get(name) ?? null) !== null;
  }

  string(name: string): string {
    const text = this.#get(name);
    return typeof text === 'string' ? parseString(text, this.#isBase64) : this.#refuse(name, 'a string');
  }

  id(name: string): StreamId {
    const text = this.#get(name);
    return (
      (typeof text === 'string' ? parseId(text) : undefined) ?? this.#refuse(name, 'an id such as "1-0"')
    );
  }

  count(name: string): number {
    const count = this.#get(name);
    return typeof count === 'number' && Number.isSafeInteger(count) && count >= 0
      ? count
      : this.#refuse(name, 'a whole number');
  }

  list(name: string): readonly unknown[] {
    const list = this.#get(name);
    return Array.isArray(list) ? list : this.#refuse(name, 'an array');
  }

  pairs(name: string): string[] {
    const list = this.list(name);
    if (list.length === 0 || list.length % 2 !== 0)
      this.#refuse(name, 'one or more names, each followed by its value');
    spend(list.length * FIELD_STEPS);
    return Array.from(list, (text) => parseString(text, this.#isBase64));
  }

  /** Ignoring a misspelled or nested list would lose its rows. */
  requireNoOthers(): void {
    const other = Object.keys(this.#fields).find((name) => !this.#asked.includes(name));
    if (other !== undefined)
      throw invalid(`${this.#place} has the unexpected field ${JSON.stringify(other.slice(0, 40))}`);
  }

  #get(name: string): unknown {
    this.#asked.push(name);
    return this.#fields[name];
  }

  #refuse(name: string, expected: string): never {
    throw invalid(`"${name}" in ${this.#place} must be ${expected}`);
  }
}
