/** One consumer group of a stream. It keeps the counts and the index by consumer in step with the pending entries. */
import { AFTER_ALL } from '../editor.ts';
import type { SectionEditor } from '../section-editor.ts';
import { malformed } from '../strings.ts';
import { ID_BYTES, type StreamId } from './id.ts';
import {
  type Consumer,
  decodeAll,
  decodeConsumer,
  decodePending,
  encodeConsumer,
  encodeGroup,
  encodePending,
  type Group,
  type GroupPosition,
  ownedKey,
  type Pending,
  prefixOf,
  SECTION,
} from './layout.ts';

/** The first `count` pending entries with ids in [from, to). Each field is unrestricted by default. */
export interface PendingQuery {
  readonly from?: string;
  readonly to?: string;
  readonly count?: number;
  readonly consumer?: string | undefined;
}

export class GroupEditor {
  readonly name: string;
  readonly #prefix: string;
  readonly #groups: SectionEditor;
  readonly #consumers: SectionEditor;
  readonly #pending: SectionEditor;
  readonly #owned: SectionEditor;
  #state: Group;

  constructor(open: (section: number) => SectionEditor, state: Group) {
    this.name = state.name;
    this.#prefix = prefixOf(state.name);
    this.#groups = open(SECTION.groups);
    this.#consumers = open(SECTION.consumers);
    this.#pending = open(SECTION.pending);
    this.#owned = open(SECTION.owned);
    this.#state = state;
  }

  get state(): Group {
    return this.#state;
  }

  moveTo({ lastId, entriesRead }: GroupPosition): void {
    this.#update({ lastId, entriesRead });
  }

  destroy(): void {
    for (const section of [this.#consumers, this.#pending, this.#owned])
      section.removeRange(...ranksOf(section, this.#prefix));
    this.#groups.delete(this.name);
  }

  consumer(name: string): Consumer | undefined {
    const value = this.#consumers.get(this.#prefix + name);
    return value === undefined ? undefined : decodeConsumer(this.#prefix + name, value);
  }

  /** By name. */
  consumers(): Consumer[] {
    return decodeAll(this.#consumers.slice(...ranksOf(this.#consumers, this.#prefix)), decodeConsumer);
  }

  /** Sets the times of a {@link Consumer}, and creates it if necessary. @returns whether it is new. */
  touchConsumer(name: string, seenMs: number, activeMs?: number): boolean {
    const pendingCount = this.consumer(name)?.pendingCount ?? 0;
    const isNew = this.#consumers.put(
      encodeConsumer({ group: this.name, name, seenMs, activeMs, pendingCount }),
    );
    if (isNew) this.#update({ consumerCount: this.#state.consumerCount + 1 });
    return isNew;
  }

  /** @returns the number of its pending entries, which are deleted too. */
  deleteConsumer(name: string): number {
    if (!this.#consumers.delete(this.#prefix + name)) return 0;
    const [from, to] = ranksOf(this.#owned, this.#prefix + prefixOf(name));
    if (to - from === this.countPending()) this.#pending.removeRange(...ranksOf(this.#pending, this.#prefix));
    else {
      const keys = this.#ownedIds(from, to).map((id) => this.#prefix + id);
      this.#pending.prefetch(keys);
      for (const key of keys) this.#pending.delete(key);
    }
    this.#owned.removeRange(from, to);
    this.#update({ consumerCount: this.#state.consumerCount - 1 });
    return to - from;
  }

  countPending(): number {
    const [from, to] = ranksOf(this.#pending, this.#prefix);
    return to - from;
  }

  /** The lowest and the highest id, if any entry is pending. */
  pendingEnds(): StreamId[] {
    const [from, to] = ranksOf(this.#pending, this.#prefix);
    return from === to
      ? []
      : [from, to - 1].map((rank) => this.#pending.slice(rank, rank + 1)[0]!.slice(-ID_BYTES));
  }

  /** By id. */
  pending(query: PendingQuery = {}): Pending[] {
    if (query.consumer === undefined)
      return decodeAll(this.#pending.slice(...ranksOf(this.#pending, this.#prefix, query)), decodePending);
    return this.findPending(
      this.#ownedIds(...ranksOf(this.#owned, this.#prefix + prefixOf(query.consumer), query)),
    );
  }

  /** The first `count` pending entries of each consumer. Their missing pages are loaded together. */
  pendingOfEach(consumers: readonly Consumer[], count: number): Pending[][] {
    const prefixes = consumers.map(({ name }) => this.#prefix + prefixOf(name));
    this.#owned.prefetch(prefixes.flatMap((prefix) => [prefix, prefix + AFTER_ALL]));
    const ranges = prefixes.map((prefix) => ranksOf(this.#owned, prefix, { count }));
    this.#owned.prefetchRanks(ranges.flatMap(([from, to]) => (from < to ? [from, to - 1] : [])));
    const ids = ranges.map((range) => this.#ownedIds(...range));
    this.#pending.prefetch(ids.flat().map((id) => this.#prefix + id));
    return ids.map((each) => this.findPending(each));
  }

  /** Skips the ids that are not pending. */
  findPending(ids: readonly StreamId[]): Pending[] {
    const keys = ids.map((id) => this.#prefix + id);
    this.#pending.prefetch(keys);
    return keys.flatMap((key) => {
      const value = this.#pending.get(key);
      return value === undefined ? [] : decodePending(key, value);
    });
  }

  /** Adds or replaces pending entries. Their ids must be distinct, and their consumers must exist. */
  putPending(entries: readonly Pending[]): void {
    this.#reassign(this.findPending(entries.map(({ id }) => id)), entries);
    for (const entry of entries) this.#pending.put(encodePending(entry));
  }

  /** @returns how many of them were pending. */
  deletePending(ids: readonly StreamId[]): number {
    const found = this.findPending([...new Set(ids)]);
    this.#reassign(found, []);
    for (const { id } of found) this.#pending.delete(this.#prefix + id);
    return found.length;
  }

  #ownedIds(from: number, to: number): StreamId[] {
    return this.#owned.slice(from, to).map((key) => key.slice(-ID_BYTES));
  }

  #reassign(removed: readonly Pending[], added: readonly Pending[]): void {
    const [oldKeys, newKeys] = [removed.map(ownedKey), added.map(ownedKey)];
    const gains = new Map<string, number>();
    for (const { consumer } of removed) gains.set(consumer, (gains.get(consumer) ?? 0) - 1);
    for (const { consumer } of added) gains.set(consumer, (gains.get(consumer) ?? 0) + 1);
    this.#consumers.prefetch([...gains.keys()].map((name) => this.#prefix + name));
    this.#owned.prefetch([...oldKeys, ...newKeys]);
    // Adding first keeps each key within a prefetched page.
    const kept = new Set(newKeys.filter((key) => !this.#owned.put([key])));
    for (const key of oldKeys) if (!kept.has(key)) this.#owned.delete(key);
    for (const [name, gain] of gains) {
      const consumer = this.consumer(name);
      if (consumer === undefined) throw malformed('a pending entry has no consumer');
      this.#consumers.put(encodeConsumer({ ...consumer, pendingCount: consumer.pendingCount + gain }));
    }
  }

  #update(change: Partial<Group>): void {
    this.#state = { ...this.#state, ...change };
    this.#groups.put(encodeGroup(this.#state));
  }
}

function ranksOf(
  section: SectionEditor,
  prefix: string,
  { from = '', to = AFTER_ALL, count = section.count }: PendingQuery = {},
): [from: number, to: number] {
  section.prefetch([prefix + from, prefix + to]);
  const first = section.countBelow(prefix + from);
  return [first, Math.min(first + count, section.countBelow(prefix + to))];
}
