/** Converts the source's replies about a stream into the rows that Quoral stores. Redis 6 reports no counters. */
import { KvError } from '../../../src/base/errors.js';
import { FragmentBuilder } from '../../../src/collections/stream/fragment.js';
import { ID_MIN, parseId, type StreamId } from '../../../src/collections/stream/id.js';
import {
  type Consumer,
  encodeConsumer,
  encodeEntry,
  encodeGroup,
  encodePending,
  encodeState,
  type Group,
  type Pending,
  SECTION,
  type StreamEntry,
  type StreamState,
} from '../../../src/collections/stream/layout.js';
import type { Reply } from '../../../src/wire/resp/reply-reader.js';
import { UsageError } from '../../usage-error.js';
import { KeyProblem } from '../migration/findings.js';
import { type Command, integerIn, itemsIn, stringIn } from './pipeline.js';

export interface StreamRows {
  readonly state: StreamState;
  readonly groups: readonly Group[];
  readonly consumers: readonly Consumer[];
  readonly pending: readonly Pending[];
  readonly entries: readonly StreamEntry[];
}

type Fields = ReadonlyMap<string, Reply | undefined>;

/** @param count limits the entries, and the pending entries of each group; 0 for all. */
export function describeStream(key: string, count: number): Command {
  return ['XINFO', 'STREAM', key, 'FULL', 'COUNT', String(count)];
}

/** @param items of the reply to {@link describeStream}. */
export function rowsIn(items: readonly Reply[]): StreamRows {
  const stream = fieldsOf(items);
  const deleted = stream.get('max-deleted-entry-id');
  const groups = itemsIn(stream.get('groups')).map((group) => fieldsOf(itemsIn(group)));
  const inGroups = <T>(list: string, convert: (group: string, reply: Reply) => T): T[] =>
    groups.flatMap((group) =>
      itemsIn(group.get(list)).map((reply) => convert(stringIn(group.get('name')), reply)),
    );
  return {
    state: {
      lastId: idIn(stream.get('last-generated-id')),
      maxDeletedId: deleted === undefined ? ID_MIN : idIn(deleted),
      entriesAdded: countIn(stream.get('entries-added') ?? stream.get('length')),
    },
    groups: groups.map(groupIn),
    consumers: inGroups('consumers', consumerIn),
    pending: inGroups('pending', pendingIn),
    entries: itemsIn(stream.get('entries')).map(entryIn),
  };
}

export function entryIn(reply: Reply): StreamEntry {
  const [id, fields] = itemsIn(reply);
  return { id: idIn(id), fields: itemsIn(fields).map(stringIn) };
}

/** In a reply to XPENDING, `deliveredMs` is the idle time instead. */
export function pendingIn(group: string, reply: Reply): Pending {
  const [id, consumer, time, deliveries] = itemsIn(reply);
  return {
    group,
    id: idIn(id),
    consumer: stringIn(consumer),
    deliveredMs: countIn(time),
    deliveries: countIn(deliveries),
  };
}

/** @throws KeyProblem if a name or an entry is too long. */
export function builderOf({
  state,
  groups = [],
  consumers = [],
  pending = [],
  entries = [],
}: Partial<StreamRows>): FragmentBuilder {
  try {
    return new FragmentBuilder()
      .addAll(SECTION.state, state === undefined ? [] : encodeState(state))
      .addAll(SECTION.groups, groups.flatMap(encodeGroup))
      .addAll(SECTION.consumers, consumers.flatMap(encodeConsumer))
      .addAll(SECTION.pending, pending.flatMap(encodePending))
      .addAll(SECTION.entries, entries.flatMap(encodeEntry));
  } catch (error) {
    throw error instanceof KvError ? new KeyProblem('size', error.message) : error;
  }
}

function groupIn(group: Fields): Group {
  const read = group.get('entries-read');
  return {
    name: stringIn(group.get('name')),
    lastId: idIn(group.get('last-delivered-id')),
    entriesRead: read?.type === 'integer' ? countIn(read) : undefined,
    consumerCount: itemsIn(group.get('consumers')).length,
  };
}

function consumerIn(group: string, reply: Reply): Consumer {
  const consumer = fieldsOf(itemsIn(reply));
  return {
    group,
    name: stringIn(consumer.get('name')),
    seenMs: countIn(consumer.get('seen-time')),
    pendingCount: countIn(consumer.get('pel-count')),
  };
}

function fieldsOf(items: readonly Reply[]): Fields {
  return new Map(items.flatMap((name, i) => (i % 2 === 0 ? [[stringIn(name), items[i + 1]] as const] : [])));
}

function countIn(reply: Reply | undefined): number {
  return Math.max(0, integerIn(reply));
}

function idIn(reply: Reply | undefined): StreamId {
  const id = parseId(stringIn(reply));
  if (id === undefined) throw new UsageError('the source replied with an invalid stream id');
  return id;
}
