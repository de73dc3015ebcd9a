/**
 * Converts a server's replies about a stream into the rows that Quoral stores. Redis 6 reports no counters.
 *
 * XNACK of Redis 8.8 *releases* a pending entry, which then has no consumer. In Quoral each one has a consumer, so an additional
 * one, the *holder*, owns the released entries of a group. Their delivery time is 0, so any claim takes them at once.
 */
import { KvError } from '../../../src/base/errors.ts';
import { type Balances, StreamCheck } from '../../../src/collections/stream/check.ts';
import { FragmentBuilder, holderName } from '../../../src/collections/stream/fragment.ts';
import { ID_MIN, parseId, type StreamId } from '../../../src/collections/stream/id.ts';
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
} from '../../../src/collections/stream/layout.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import { UsageError } from '../../usage-error.ts';
import { KeyProblem, type Reason } from '../migration/findings.ts';
import { type Command, integerIn, itemsIn, stringIn } from './pipeline.ts';

export interface StreamRows {
  readonly state: StreamState;
  readonly groups: readonly Group[];
  readonly consumers: readonly Consumer[];
  readonly pending: readonly Pending[];
  readonly entries: readonly StreamEntry[];
}

export interface StreamDescription extends StreamRows {
  /** The number of entries, listed or not. */
  readonly length: number;
  /** By group, for those with released entries. */
  readonly holders: ReadonlyMap<string, string>;
  /** The first pending entry of each consumer but the holders. */
  readonly firstOwned: readonly Pending[];
}

interface GroupDescription {
  readonly group: Group;
  readonly consumers: readonly Consumer[];
  readonly pending: readonly Pending[];
  readonly holder: string | undefined;
  readonly firstOwned: readonly Pending[];
}

type Fields = ReadonlyMap<string, Reply | undefined>;

/** The counts are derived once all rows are together, and every pending entry is given a consumer. */
const ALWAYS_BALANCED: Balances = { add() {}, areZero: true };

/** @param count limits the entries, and the pending entries of each group; 0 for all. */
export function describeStream(key: string, count: number): Command {
  return ['XINFO', 'STREAM', key, 'FULL', 'COUNT', String(count)];
}

/**
 * @param items of the reply to {@link describeStream}.
 * @throws KeyProblem if the stream has more entries than were added, as after an overflow of that counter.
 */
export function rowsIn(items: readonly Reply[]): StreamDescription {
  const stream = fieldsOf(items);
  const [state, length] = [stateIn(stream), countIn(stream.get('length'))];
  if (length > state.entriesAdded)
    throw new KeyProblem(
      'type',
      'the stream has more entries than were added; correct that with XSETID ENTRIESADDED',
    );
  const groups = itemsIn(stream.get('groups')).map((group) => describeGroup(fieldsOf(itemsIn(group))));
  return {
    state,
    length,
    groups: groups.map(({ group }) => group),
    consumers: groups.flatMap(({ consumers }) => consumers),
    pending: groups.flatMap(({ pending }) => pending),
    entries: itemsIn(stream.get('entries')).map(entryIn),
    holders: new Map(
      groups.flatMap(({ group, holder }) => (holder === undefined ? [] : [[group.name, holder]])),
    ),
    firstOwned: groups.flatMap(({ firstOwned }) => firstOwned),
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

/** The released entries in a reply to XPENDING, which gives them a negative idle time. */
export function releasedIn(group: string, holder: string, items: readonly Reply[]): Pending[] {
  return items
    .filter((item) => integerIn(itemsIn(item)[2]) < 0)
    .map((item) => heldBy(holder, pendingIn(group, item)));
}

/** @throws KeyProblem if a name or an entry is too long, or the cluster would refuse a stream with these rows. */
export function builderOf({
  state,
  groups = [],
  consumers = [],
  pending = [],
  entries = [],
}: Partial<StreamRows>): FragmentBuilder {
  const [builder, check] = [new FragmentBuilder(), new StreamCheck(ALWAYS_BALANCED)];
  const add = (section: number, strings: readonly string[]) => {
    builder.addAll(section, strings);
    failAs('type', () => check.add(section, strings));
  };
  failAs('size', () => {
    add(SECTION.state, state === undefined ? [] : encodeState(state));
    add(SECTION.groups, groups.flatMap(encodeGroup));
    add(SECTION.consumers, consumers.flatMap(encodeConsumer));
    add(SECTION.pending, pending.flatMap(encodePending));
    add(SECTION.entries, entries.flatMap(encodeEntry));
  });
  if (state !== undefined) failAs('type', () => check.finish());
  return builder;
}

function failAs(reason: Reason, action: () => void): void {
  try {
    action();
  } catch (error) {
    throw error instanceof KvError ? new KeyProblem(reason, error.message) : error;
  }
}

function stateIn(stream: Fields): StreamState {
  const deleted = stream.get('max-deleted-entry-id');
  return {
    lastId: idIn(stream.get('last-generated-id')),
    maxDeletedId: deleted === undefined ? ID_MIN : idIn(deleted),
    entriesAdded: countIn(stream.get('entries-added') ?? stream.get('length')),
  };
}

function describeGroup(fields: Fields): GroupDescription {
  const group = groupIn(fields);
  const members = itemsIn(fields.get('consumers')).map((reply) => fieldsOf(itemsIn(reply)));
  const consumers = members.map((member) => consumerIn(group.name, member));
  const firstOwned = members.flatMap((member) => ownedIn(group.name, member, 1));
  const names = new Set(consumers.map(({ name }) => name));
  // A released entry shows the empty name, which a consumer may have too. Only that consumer's own list tells them apart.
  const unnamed = members.filter((member) => stringIn(member.get('name')) === '');
  const unnamedIds = new Set(unnamed.flatMap((member) => ownedIn(group.name, member)).map(({ id }) => id));
  const isOwned = ({ id, consumer }: Pending) => (consumer === '' ? unnamedIds.has(id) : names.has(consumer));
  const listed = itemsIn(fields.get('pending')).map((reply) => pendingIn(group.name, reply));
  const releasedCount = consumers.reduce(
    (left, { pendingCount }) => left - pendingCount,
    countIn(fields.get('pel-count')),
  );
  if (releasedCount <= 0 && listed.every(isOwned))
    return { group, consumers, pending: listed, holder: undefined, firstOwned };
  const holder = holderName(names);
  return {
    group,
    consumers: [
      ...consumers,
      { group: group.name, name: holder, seenMs: 0, pendingCount: Math.max(0, releasedCount) },
    ],
    pending: listed.map((pending) => (isOwned(pending) ? pending : heldBy(holder, pending))),
    holder,
    firstOwned,
  };
}

function heldBy(holder: string, pending: Pending): Pending {
  return { ...pending, consumer: holder, deliveredMs: 0 };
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

function consumerIn(group: string, consumer: Fields): Consumer {
  return {
    group,
    name: stringIn(consumer.get('name')),
    seenMs: countIn(consumer.get('seen-time')),
    pendingCount: countIn(consumer.get('pel-count')),
  };
}

/** The first `count` pending entries in a consumer's own list; by default all. */
function ownedIn(group: string, member: Fields, count?: number): Pending[] {
  const consumer = stringIn(member.get('name'));
  return itemsIn(member.get('pending'))
    .slice(0, count)
    .map((reply) => {
      const [id, time, deliveries] = itemsIn(reply);
      return { group, id: idIn(id), consumer, deliveredMs: countIn(time), deliveries: countIn(deliveries) };
    });
}

function fieldsOf(items: readonly Reply[]): Fields {
  return new Map(items.flatMap((name, i) => (i % 2 === 0 ? [[stringIn(name), items[i + 1]] as const] : [])));
}

function countIn(reply: Reply | undefined): number {
  return Math.max(0, integerIn(reply));
}

function idIn(reply: Reply | undefined): StreamId {
  const id = parseId(stringIn(reply));
  if (id === undefined) throw new UsageError('the server replied with an invalid stream id');
  return id;
}
