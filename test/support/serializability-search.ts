/**
 * The best-first search for a serial order of transactions (Wing and Gong 1993), with the memo of Lowe (2017).
 * A transaction is *available* when no unplaced one returned before its call. In a sequence, it must also wait for its predecessor.
 * Four rules keep the search small:
 *
 * 1. An available read-only transaction that matches the store is placed without a choice, unless that closes an expiry window.
 * 2. Indeterminate transactions are tried late, and of identical ones only the earliest. One that is used without need
 *    may be missed much later, and the search would have to go all the way back.
 * 3. A position is skipped if it was reached before with a subset of its indeterminate transactions, and the same ones in sequences.
 * 4. A write is taken back at once if it makes one of the key's next reads impossible for the unplaced transactions.
 *
 * A value expires only when a transaction accesses it, because an earlier expiry looks the same. Each transaction is
 * placed at the earliest possible time. It cannot find a value after its expiry window, or miss it before.
 */
import { assert } from '../../src/base/errors.ts';
import {
  type Access,
  contentAfter,
  isWriting,
  type KeyContent,
  NO_CONTENT,
  type Transaction,
  type Verdict,
} from './transaction-history.ts';

/** How many unplaced reads of a key rule 4 examines. */
const LOOKAHEAD = 8;
/** The search goes back by this many transactions before it uses one more indeterminate one. */
const INDETERMINATE_COST = 24;

/** The content of each key, by its index. */
type Store = readonly KeyContent[];

interface Entry {
  readonly id: number;
  readonly transaction: Transaction;
  readonly isReadOnly: boolean;
  /** The accesses by the index of their key. */
  readonly byKey: Map<number, Access[]>;
  /** Of an indeterminate transaction: the previous one with the same accesses. */
  twin: Entry | undefined;
  /** The previous one in its sequence. */
  readonly predecessor: Entry | undefined;
}

/** A read of the content that an acknowledged transaction found. */
interface Read {
  readonly entry: Entry;
  readonly value: string;
  /** The writes that can lead to the value, latest first. Computed on demand. */
  sources?: Write[];
}

interface Write {
  readonly entry: Entry;
  readonly content: KeyContent;
}

interface KeyIndex {
  /** In the order of their returns. */
  readonly reads: Read[];
  readonly writes: Write[];
  /** By the appended text. */
  readonly appends: Map<string, Entry[]>;
  readonly appendLengths: Set<number>;
  hasIncrements: boolean;
}

interface Moment {
  readonly store: Store;
  /** Of the last placed transaction. */
  readonly time: number;
}

interface Position extends Moment {
  /** The available acknowledged transactions. Every other one before index `next` is placed. */
  readonly available: readonly Entry[];
  readonly next: number;
  /** The first return among the unplaced transactions. */
  readonly horizon: number;
  /** The placed indeterminate transactions, one bit each. */
  readonly used: bigint;
  /** The number of placed acknowledged transactions, less the cost of the indeterminate ones. */
  readonly score: number;
}

export class SerializabilitySearch {
  /** Both in the order of their calls. */
  readonly #acknowledged: Entry[] = [];
  readonly #indeterminate: Entry[] = [];
  readonly #keyNames: string[];
  readonly #keys: KeyIndex[];
  /** The ends of all expiry windows, in order. */
  readonly #deadlines: number[];
  readonly #valueIds = new Map<string, number>();
  readonly #visited = new Map<string, bigint[]>();
  /** What is left to try, by score. */
  readonly #tasks = new Map<number, (() => void)[]>();
  /** The indeterminate transactions that are in a sequence, one bit each. */
  #sequenced = 0n;
  #bestScore = 0;
  #stepsLeft: number;
  /** For the report: the deepest position, its available transactions, and the reads that rule 4 found in their way. */
  #furthest: { readonly position: Position; readonly suspects: Set<Entry> } | undefined;

  /** @param transactions none that failed. */
  constructor(transactions: readonly Transaction[], stepsMax: number) {
    this.#stepsLeft = stepsMax;
    this.#keyNames = [...new Set(transactions.flatMap(({ accesses }) => accesses.map(({ key }) => key)))];
    this.#keys = this.#keyNames.map(() => ({
      reads: [],
      writes: [],
      appends: new Map(),
      appendLengths: new Set(),
      hasIncrements: false,
    }));
    const indexes = new Map(this.#keyNames.map((key, i) => [key, i]));
    const twins = new Map<string, Entry>();
    const lastOfSequence = new Map<number | undefined, Entry>();
    for (const transaction of transactions.toSorted((a, b) => a.calledAt - b.calledAt)) {
      const { accesses, outcome, calledAt, returnedAt, sequence } = transaction;
      assert(outcome !== 'ok' || calledAt <= returnedAt, 'a transaction returned before its call');
      const list = outcome === 'ok' ? this.#acknowledged : this.#indeterminate;
      const byKey = new Map<number, Access[]>();
      for (const access of accesses) {
        const key = indexes.get(access.key)!;
        byKey.set(key, [...(byKey.get(key) ?? []), access]);
      }
      const isReadOnly = !accesses.some(isWriting);
      const entry: Entry = {
        id: list.length,
        transaction,
        isReadOnly,
        byKey,
        twin: undefined,
        predecessor: lastOfSequence.get(sequence),
      };
      list.push(entry);
      this.#index(entry);
      if (sequence !== undefined) lastOfSequence.set(sequence, entry);
      if (sequence !== undefined && outcome !== 'ok') this.#sequenced |= bitOf(entry);
      if (sequence !== undefined || outcome === 'ok') continue;
      const text = JSON.stringify(accesses);
      entry.twin = twins.get(text);
      twins.set(text, entry);
    }
    this.#deadlines = this.#keys
      .flatMap(({ writes }) => writes.map(({ content }) => deadlineOf(content)))
      .filter(Number.isFinite)
      .sort((a, b) => a - b);
    for (const { reads } of this.#keys) reads.sort((a, b) => returnOf(a.entry) - returnOf(b.entry));
  }

  run(): Verdict {
    const store = this.#keys.map(() => NO_CONTENT);
    this.#expand({ store, time: -Infinity, ...this.#refill([], 0), used: 0n, score: 0 });
    while (depthOf(this.#furthest!.position) < this.#acknowledged.length) {
      if (this.#tasks.size === 0) return this.#verdict('violation');
      if (this.#stepsLeft < 0) return this.#verdict('undecided');
      while (!this.#tasks.has(this.#bestScore)) this.#bestScore--;
      const tasks = this.#tasks.get(this.#bestScore)!;
      const task = tasks.pop()!;
      if (tasks.length === 0) this.#tasks.delete(this.#bestScore);
      task();
    }
    return { kind: 'serializable' };
  }

  #schedule(score: number, task: () => void): void {
    if (!this.#tasks.has(score)) this.#tasks.set(score, []);
    this.#tasks.get(score)!.push(task);
    this.#bestScore = Math.max(this.#bestScore, score);
  }

  #index(entry: Entry): void {
    for (const [key, accesses] of entry.byKey) {
      const index = this.#keys[key]!;
      const first = accesses[0]!;
      if (first.kind === 'read' && entry.transaction.outcome === 'ok')
        index.reads.push({ entry, value: first.value });
      for (const access of accesses) {
        if (access.kind === 'write') index.writes.push({ entry, content: contentAfter(NO_CONTENT, access)! });
        if (access.kind === 'append') {
          index.appends.set(access.value, [...(index.appends.get(access.value) ?? []), entry]);
          index.appendLengths.add(access.value.length);
        }
        index.hasIncrements ||= access.kind === 'increment';
      }
    }
  }

  /** Schedules each transaction that may be next. Of equal scores, the task that was scheduled last runs first. */
  #expand(position: Position): void {
    const { store, time, score } = position;
    const available = position.available.filter((entry) => isInTurn(entry, position));
    if (this.#furthest === undefined || depthOf(position) > depthOf(this.#furthest.position))
      this.#furthest = { position, suspects: new Set(available.length > 0 ? available : position.available) };
    const deadline = this.#nextDeadline(time);
    const free = available.find(
      (entry) => entry.isReadOnly && entry.transaction.calledAt <= deadline && matches(entry, position),
    );
    if (free !== undefined) {
      this.#schedule(score + 1, () =>
        this.#place(free, position, [{ store, time: Math.max(time, free.transaction.calledAt) }]),
      );
      return;
    }
    if (!this.#visit(position)) return;
    for (const entry of available.toSorted((a, b) => returnOf(b) - returnOf(a)))
      this.#schedule(score + 1, () => this.#place(entry, position, momentsAfter(entry, position)));
    this.#schedule(score - INDETERMINATE_COST, () => {
      for (const entry of this.#indeterminate) {
        if (entry.transaction.calledAt > position.horizon) break;
        if (isPlaced(entry, position) || !isInTurn(entry, position)) continue;
        if (entry.twin !== undefined && !isPlaced(entry.twin, position)) continue;
        const moments = momentsAfter(entry, position);
        const isPassed = moments.length === 0 && entry.transaction.sequence !== undefined;
        this.#place(entry, position, isPassed ? [{ store, time }] : moments);
      }
    });
  }

  #place(entry: Entry, from: Position, moments: readonly Moment[]): void {
    this.#stepsLeft--;
    const isAcknowledged = entry.transaction.outcome === 'ok';
    for (const { store, time } of moments) {
      const others = from.available.filter((other) => other !== entry);
      const used = isAcknowledged ? from.used : from.used | bitOf(entry);
      const score = from.score + (isAcknowledged ? 1 : -INDETERMINATE_COST);
      const position = { store, time, ...this.#refill(others, from.next), used, score };
      let blocked: Entry | undefined;
      for (const key of entry.byKey.keys())
        if (store[key] !== from.store[key]) blocked ??= this.#impossibleRead(key, position);
      if (blocked === undefined) this.#expand(position);
      else if (isAcknowledged && from === this.#furthest!.position) this.#furthest!.suspects.add(blocked);
    }
  }

  /** Adds the transactions from index `start` on that have become available. */
  #refill(available: Entry[], start: number): Pick<Position, 'available' | 'next' | 'horizon'> {
    let horizon = Math.min(...available.map(returnOf));
    let next = start;
    for (; next < this.#acknowledged.length; next++) {
      const entry = this.#acknowledged[next]!;
      if (entry.transaction.calledAt > horizon) break;
      available.push(entry);
      horizon = Math.min(horizon, returnOf(entry));
    }
    return { available, next, horizon };
  }

  /** Times with the same next deadline allow the same orders. */
  #nextDeadline(time: number): number {
    return this.#deadlines.find((deadline) => deadline >= time) ?? Infinity;
  }

  /** Rule 3. The available transactions determine which acknowledged ones are placed. @returns false to skip. */
  #visit({ store, time, available, used }: Position): boolean {
    const contents = store.map(({ value, mayExpire, window }) => {
      if (!this.#valueIds.has(value)) this.#valueIds.set(value, this.#valueIds.size);
      const id = 2 * this.#valueIds.get(value)! + Number(mayExpire);
      return window === undefined ? id : `${id}:${window.from}:${window.to}`;
    });
    const name = `${available.map(({ id }) => id)} ${contents} ${this.#nextDeadline(time)} ${used & this.#sequenced}`;
    const earlier = this.#visited.get(name) ?? [];
    if (earlier.some((other) => (other & used) === other)) return false;
    this.#visited.set(name, [...earlier.filter((other) => (other & used) !== used), used]);
    return true;
  }

  /** Rule 4. Every read that returned before the horizon is placed. */
  #impossibleRead(key: number, position: Position): Entry | undefined {
    const content = position.store[key]!;
    const index = this.#keys[key]!;
    if (index.hasIncrements) return undefined;
    const { reads, writes } = index;
    const isLeft = (entry: Entry): boolean => !isPlaced(entry, position);
    let [low, high] = [0, reads.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (returnOf(reads[middle]!.entry) < position.horizon) low = middle + 1;
      else high = middle;
    }
    for (let [i, left] = [low, LOOKAHEAD]; i < reads.length && left > 0; i++) {
      const read = reads[i]!;
      if (isPlaced(read.entry, position)) continue;
      left--;
      if (canBecome(content, read.value, index, isLeft)) continue;
      read.sources ??= writes
        .filter((write) => write.entry.transaction.calledAt <= returnOf(read.entry))
        .filter((write) => canBecome(write.content, read.value, index, () => true))
        .reverse();
      const isUsable = (write: Write): boolean =>
        isLeft(write.entry) && canBecome(write.content, read.value, index, isLeft);
      if (!read.sources.some(isUsable)) return read.entry;
    }
    return undefined;
  }

  #verdict(kind: 'violation' | 'undecided'): Verdict {
    const { position, suspects } = this.#furthest!;
    const store = this.#keyNames.map((key, i) => `${key}=${position.store[i]!.value || 'absent'}`).join(' ');
    const progress = `${depthOf(position)} of ${this.#acknowledged.length} acknowledged transactions`;
    const reason =
      kind === 'violation'
        ? `no order explains more than ${progress}; after those, with ${store}, none of these can be next`
        : `the search gave up after ordering ${progress}, with ${store}; use fewer clients for each group of keys`;
    return { kind, reason, transactions: [...suspects].map(({ transaction }) => transaction) };
  }
}

function depthOf({ next, available }: Position): number {
  return next - available.length;
}

function isPlaced(entry: Entry, { next, available, used }: Position): boolean {
  if (entry.transaction.outcome !== 'ok') return (used & bitOf(entry)) !== 0n;
  return entry.id < next && !available.includes(entry);
}

function isInTurn({ predecessor }: Entry, position: Position): boolean {
  return predecessor === undefined || isPlaced(predecessor, position);
}

function bitOf({ id }: Entry): bigint {
  return 1n << BigInt(id);
}

function returnOf({ transaction }: Entry): number {
  return transaction.returnedAt;
}

/** False only if expiry and the appends of the transactions that are left cannot turn the content into the value. */
function canBecome(
  content: KeyContent,
  value: string,
  { appends, appendLengths }: KeyIndex,
  isLeft: (entry: Entry) => boolean,
): boolean {
  // A set also iterates over the members that are added meanwhile.
  const ends = new Set<number>();
  if (value.startsWith(content.value)) ends.add(content.value.length);
  if (content.mayExpire) ends.add(0);
  for (const end of ends) {
    if (end === value.length) return true;
    for (const length of appendLengths)
      if (end + length <= value.length && appends.get(value.slice(end, end + length))?.some(isLeft))
        ends.add(end + length);
  }
  return false;
}

function deadlineOf({ window }: KeyContent): number {
  return window?.to ?? Infinity;
}

function matches({ byKey }: Entry, { store, time }: Moment): boolean {
  for (const [key, accesses] of byKey)
    if (deadlineOf(store[key]!) < time || applyAll(store[key]!, accesses) === undefined) return false;
  return true;
}

/** Every store that the transaction can leave: several if values may have expired, none if its results do not fit. */
function momentsAfter({ byKey, transaction }: Entry, before: Position): Moment[] {
  let moments = [
    { store: before.store, time: Math.max(before.time, transaction.calledAt), latest: before.horizon },
  ];
  for (const [key, accesses] of byKey) {
    const content = accesses[0]!.kind === 'write' ? NO_CONTENT : before.store[key]!;
    const kept = applyAll(content, accesses);
    const expired = content.mayExpire ? applyAll(NO_CONTENT, accesses) : undefined;
    const [from, to] = [content.window?.from ?? -Infinity, deadlineOf(content)];
    moments = moments.flatMap(({ store, time, latest }) => [
      ...(kept === undefined || to < time
        ? []
        : [{ store: store.with(key, kept), time, latest: Math.min(latest, to) }]),
      ...(expired === undefined || from > latest
        ? []
        : [{ store: store.with(key, expired), time: Math.max(time, from), latest }]),
    ]);
    if (moments.length === 0) break;
  }
  return moments;
}

function applyAll(before: KeyContent, accesses: readonly Access[]): KeyContent | undefined {
  let content: KeyContent | undefined = before;
  for (const access of accesses) content &&= contentAfter(content, access);
  return content;
}
