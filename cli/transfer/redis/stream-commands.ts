/**
 * The plain commands that build a stream in Redis 6.2 or later: its groups, consumers and pending entries while it is still
 * empty, then its entries, and last its state.
 *
 * No command sets the times when a consumer was seen and active, and the server lowers a delivery time to its own clock.
 */
import { formatId, type StreamId } from '../../../src/collections/stream/id.ts';
import {
  decodeAll,
  decodeConsumer,
  decodeEntry,
  decodeGroup,
  decodePending,
  decodeState,
  type Pending,
  SECTION,
  type StreamState,
} from '../../../src/collections/stream/layout.ts';
import { type AnyCollection, stringsOf } from '../large/spooled-collection.ts';
import type { Command } from './pipeline.ts';

export interface StreamFeatures {
  /** Whether the server takes ENTRIESADDED, MAXDELETEDID and ENTRIESREAD, as it does since Redis 7.0. */
  readonly hasStreamCounters: boolean;
}

const PLACEHOLDERS_MAX = 1000;
const PLACEHOLDER_FIELDS = ['', ''];

export function* streamCommands(
  name: string,
  stream: AnyCollection,
  { hasStreamCounters }: StreamFeatures,
): Generator<Command> {
  // Only XADD creates a stream without a group.
  yield ['XADD', name, 'MAXLEN', '0', '0-1', ...PLACEHOLDER_FIELDS];
  // Redis 8 lowers ENTRIESREAD to the number of entries added so far.
  yield ['XSETID', name, '0-0', ...(hasStreamCounters ? ['ENTRIESADDED', `${Number.MAX_SAFE_INTEGER}`] : [])];
  for (const { name: group, lastId, entriesRead } of rowsOf(stream, SECTION.groups, decodeGroup)) {
    const counter = hasStreamCounters && entriesRead !== undefined ? ['ENTRIESREAD', `${entriesRead}`] : [];
    yield ['XGROUP', 'CREATE', name, group, formatId(lastId), ...counter];
  }
  for (const { group, name: consumer } of rowsOf(stream, SECTION.consumers, decodeConsumer))
    yield ['XGROUP', 'CREATECONSUMER', name, group, consumer];
  for (const batch of batchesOf(rowsOf(stream, SECTION.pending, decodePending)))
    yield* pendingCommands(name, batch);
  for (const { id, fields } of rowsOf(stream, SECTION.entries, decodeEntry))
    yield ['XADD', name, formatId(id), ...fields];
  for (const state of rowsOf(stream, SECTION.state, decodeState))
    yield ['XSETID', name, formatId(state.lastId), ...(hasStreamCounters ? countersOf(state) : [])];
}

/**
 * XCLAIM FORCE needs the entry, which may have been deleted. So each id gets a placeholder, and the stream is then emptied and
 * rewound. That takes no search among the real entries, and no XDEL, whose mark in `max-deleted-entry-id` cannot be cleared.
 */
function* pendingCommands(name: string, batch: readonly Pending[]): Generator<Command> {
  for (const { id } of batch) yield ['XADD', name, formatId(id), ...PLACEHOLDER_FIELDS];
  for (const { first, ids } of runsOf(batch)) {
    const delivery = ['TIME', `${first.deliveredMs}`, 'RETRYCOUNT', `${first.deliveries}`];
    yield [
      'XCLAIM',
      name,
      first.group,
      first.consumer,
      '0',
      ...ids.map(formatId),
      ...delivery,
      'FORCE',
      'JUSTID',
    ];
  }
  yield ['XTRIM', name, 'MAXLEN', '0'];
  yield ['XSETID', name, '0-0'];
}

/** Each batch belongs to one group, so its ids ascend. */
function* batchesOf(entries: Iterable<Pending>): Generator<readonly Pending[]> {
  let batch: Pending[] = [];
  for (const pending of entries) {
    if (batch.length === PLACEHOLDERS_MAX || (batch.length > 0 && batch[0]!.group !== pending.group)) {
      yield batch;
      batch = [];
    }
    batch.push(pending);
  }
  if (batch.length > 0) yield batch;
}

/** Joins consecutive pending entries that differ only in their ids. */
function runsOf(batch: readonly Pending[]): { first: Pending; ids: StreamId[] }[] {
  const runs: { first: Pending; ids: StreamId[] }[] = [];
  for (const pending of batch) {
    const run = runs.at(-1);
    if (run !== undefined && isSameDelivery(run.first, pending)) run.ids.push(pending.id);
    else runs.push({ first: pending, ids: [pending.id] });
  }
  return runs;
}

function isSameDelivery(a: Pending, b: Pending): boolean {
  return a.consumer === b.consumer && a.deliveredMs === b.deliveredMs && a.deliveries === b.deliveries;
}

/** Redis 7.0 and Quoral before 0.8.0 let XSETID move the last id below the highest deleted one. Later servers refuse that state. */
function countersOf({ lastId, maxDeletedId, entriesAdded }: StreamState): string[] {
  const deletedId = maxDeletedId < lastId ? maxDeletedId : lastId;
  return ['ENTRIESADDED', `${entriesAdded}`, 'MAXDELETEDID', formatId(deletedId)];
}

function* rowsOf<T>(
  stream: AnyCollection,
  section: number,
  decode: (key: string, value: string) => T,
): Generator<T> {
  for (const strings of stringsOf(stream, section)) yield* decodeAll(strings, decode);
}
