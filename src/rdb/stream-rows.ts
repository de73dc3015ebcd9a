/**
 * Decodes a stream. Its format has five revisions, which each add to the last: counters (2), the active times of consumers (3),
 * the ids of idempotent producers (4), and released entries (5). Quoral keeps none of the additions of 3 and 4.
 */
import { definite } from '../base/errors.ts';
import { holderName } from '../collections/stream/fragment.ts';
import { ID_BYTES, ID_MIN, idOf, partsOfId, type StreamId } from '../collections/stream/id.ts';
import {
  encodeConsumer,
  encodeEntry,
  encodeGroup,
  encodePending,
  encodeState,
  SECTION,
  type StreamEntry,
  type StreamState,
} from '../collections/stream/layout.ts';
import { ENTRY_FLAG } from './format.ts';
import { Listpack } from './packed.ts';
import { PendingList } from './pending-list.ts';
import type { RdbReader } from './reader.ts';
import type { Row } from './rows.ts';

const TIME_BYTES = 8;
/** An item takes far more memory as a string than the two bytes that it may have in the input. */
const ENTRY_FIELDS_MAX = 1024 * 1024;

/** The rows are those of a valid stream, without their counts. */
export function* streamRows(reader: RdbReader, revision: number): Generator<Row> {
  let [count, highestId] = [0, ID_MIN];
  for (let nodes = reader.count(); nodes > 0; nodes--)
    for (const entry of nodeEntries(reader)) {
      if (entry.id <= highestId) throw reader.malformed('the entries of a stream are out of order');
      [count, highestId] = [count + 1, entry.id];
      yield rowOf(SECTION.entries, encodeEntry(entry));
    }
  const state = readState(reader, revision, count);
  if (highestId > state.lastId) throw reader.malformed('a stream has an entry above its last id');
  if (count > state.entriesAdded) throw reader.malformed('a stream has more entries than were added');
  yield rowOf(SECTION.state, encodeState(state));
  const groups = new Set<string>();
  for (let left = reader.count(); left > 0; left--)
    yield* groupRows(reader, revision, newName(reader, groups));
  if (revision >= 4) skipProducers(reader);
}

export function skipStream(reader: RdbReader, revision: number): void {
  for (let strings = 2 * reader.count(); strings > 0; strings--) reader.skipString();
  reader.skipLengths(revision >= 2 ? 8 : 3);
  for (let groups = reader.count(); groups > 0; groups--) {
    reader.skipString();
    reader.skipLengths(revision >= 2 ? 3 : 2);
    for (let pending = reader.count(); pending > 0; pending--) {
      reader.skip(ID_BYTES + TIME_BYTES);
      reader.length();
    }
    for (let consumers = reader.count(); consumers > 0; consumers--) {
      reader.skipString();
      reader.skip(revision >= 3 ? 2 * TIME_BYTES : TIME_BYTES);
      reader.skip(reader.count() * ID_BYTES);
    }
    if (revision >= 5) reader.skip(reader.count() * ID_BYTES);
  }
  if (revision >= 4) skipProducers(reader);
}

/** A node stores each id relative to a base, and begins with field names that its entries may share. */
function* nodeEntries(reader: RdbReader): Generator<StreamEntry> {
  const base = reader.text();
  if (base.length !== ID_BYTES) throw reader.malformed('a stream has an invalid id');
  const [[baseMs, baseSequence], items] = [partsOfId(base), new Listpack(reader)];
  let left = items.count() + items.count();
  const shared = Array.from({ length: fieldCount(items) }, () => items.text());
  items.text();
  for (; left > 0; left--) {
    const flags = items.count();
    const id = idOf(baseMs + items.integer(), baseSequence + items.integer());
    const fields =
      flags & ENTRY_FLAG.sameFields
        ? shared.flatMap((name) => [name, items.text()])
        : Array.from({ length: 2 * fieldCount(items) }, () => items.text());
    items.text();
    if (flags & ENTRY_FLAG.deleted) continue;
    if (fields.length === 0) throw items.malformed();
    yield { id, fields };
  }
  if (!items.isDone) throw items.malformed();
}

function fieldCount(items: Listpack): number {
  const count = items.count();
  if (count <= ENTRY_FIELDS_MAX) return count;
  throw definite('TOO_LARGE', `an entry of a stream has over ${ENTRY_FIELDS_MAX} fields`);
}

function readState(reader: RdbReader, revision: number, count: number): StreamState {
  if (reader.length() !== count) throw reader.malformed('the length of a stream differs from its entries');
  const lastId = readId(reader);
  if (revision < 2) return { lastId, maxDeletedId: ID_MIN, entriesAdded: count };
  // The first id follows from the entries.
  readId(reader);
  return { lastId, maxDeletedId: readId(reader), entriesAdded: reader.length() };
}

function* groupRows(reader: RdbReader, revision: number, group: string): Generator<Row> {
  const lastId = readId(reader);
  // An unknown count is stored as -1.
  const read = revision >= 2 ? reader.length() : Number.POSITIVE_INFINITY;
  const entriesRead = read < 2 ** 63 ? read : undefined;
  yield rowOf(SECTION.groups, encodeGroup({ name: group, lastId, entriesRead, consumerCount: 0 }));
  const [pending, names] = [new PendingList(reader), new Set<string>()];
  function* consumerRows(name: string, seenMs: number, count: number, isHolder = false): Generator<Row> {
    yield rowOf(SECTION.consumers, encodeConsumer({ group, name, seenMs, pendingCount: 0 }));
    for (let left = count; left > 0; left--) {
      const entry = { ...pending.claimNext(), group, consumer: name };
      yield rowOf(SECTION.pending, encodePending(isHolder ? { ...entry, deliveredMs: 0 } : entry));
    }
  }
  for (let left = reader.count(); left > 0; left--) {
    const [name, seenMs] = [newName(reader, names), Math.max(0, reader.time())];
    if (revision >= 3) reader.skip(TIME_BYTES);
    yield* consumerRows(name, seenMs, reader.count());
  }
  const releasedCount = revision >= 5 ? reader.count() : 0;
  if (releasedCount > 0) yield* consumerRows(holderName(names), 0, releasedCount, true);
  if (pending.unclaimed > 0) throw reader.malformed('a pending entry has no consumer');
}

function skipProducers(reader: RdbReader): void {
  reader.skipLengths(2);
  for (let producers = reader.count(); producers > 0; producers--) {
    reader.skipString();
    for (let ids = reader.count(); ids > 0; ids--) {
      reader.skipString();
      reader.skipLengths(2);
    }
  }
  reader.skipLengths(2);
}

function newName(reader: RdbReader, names: Set<string>): string {
  const name = reader.text();
  if (names.has(name)) throw reader.malformed('a stream repeats the name of a group or a consumer');
  names.add(name);
  return name;
}

function readId(reader: RdbReader): StreamId {
  return idOf(reader.exactLength(), reader.exactLength());
}

function rowOf(section: number, [name, value]: readonly string[]): Row {
  return { name: name!, value: value!, number: section };
}
