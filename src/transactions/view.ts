/** A private copy of some keys, on which one run of a transaction reads and writes. */

import { ARENA_BYTES_MAX, ARENA_BYTES_MIN, type ByteArena } from '../base/byte-arena.ts';
import { copyBytes, latin1 } from '../base/bytes.ts';
import { storedKey } from '../base/databases.ts';
import { definite, KvError, requireKvError } from '../base/errors.ts';
import { swapScratchAccount } from '../base/scratch-memory.ts';
import { currentMeter, spend, spendOnCopy, spendOnScan } from '../base/work-meter.ts';
import {
  type Collection,
  isCollection,
  isPaged,
  storedBytesOf,
  type Value,
} from '../collections/collection.ts';
import { pageString, unpaged } from '../collections/paged-string.ts';
import { type PageSource, PagesMissing } from '../collections/tree/page-source.ts';
import { evaluate } from '../ops/evaluate.ts';
import { requireValueSize } from '../ops/fields.ts';
import { type EventOnKey, eventBytes, type KeyEvent } from '../ops/key-events.ts';
import {
  ABSENT,
  copiedBytesOf,
  type FoundKey,
  type KeyState,
  stringToPage,
  UNKNOWN_VERSION,
} from '../ops/key-view.ts';
import type { Outcome } from '../ops/operation-type.ts';
import { isSparing } from '../ops/sparing-writes.ts';
import { accessOf, type Operation, type ResultOf } from '../ops/table.ts';
import { NO_VERSION, type Version } from '../version/version.ts';
import { LimitError, type SizeLimits } from './limits.ts';
import type { ListingQuery, ListingSource } from './listings/listing.ts';
import { ViewKeyspace } from './listings/view-keyspace.ts';
import { heldBytesOf } from './pages/sizes.ts';
import type { WaitedWrites } from './yielding.ts';

/** The caller's access. Each method takes a stored key, and throws a KvError if the key is invalid or the access is denied. */
export interface ViewAccess {
  requireRead(key: Uint8Array): void;
  requireWrite(key: Uint8Array): void;
  requireOperation(key: Uint8Array, operation: Operation): void;
}

/** By key in Latin-1. The size counts only the transaction's own keys. */
export interface ViewStates extends Pick<ReadonlyMap<string, FoundKey>, 'get' | 'size'> {
  /** Some states may be predictions, or follow from them. */
  readonly hasPredictions?: boolean;
  /** A run may miss at least this many keys. */
  readonly missingMin?: number | undefined;
  /** Adds a key that `get` lacks, and returns its probable state. @param writtenCount the keys that the run has written. */
  predict?(name: string, writtenCount: number): FoundKey | undefined;
  /** Adds a key that a long run has taken for absent. Without it, such a run is void. */
  readonly assumeAbsent?: ((name: string) => void) | undefined;
  /** Reads the keys for which `get` returns a `DroppedState`. Only a long run meets those. @throws KvError */
  reload?(names: readonly string[]): Promise<ReadonlyMap<string, FoundKey>>;
  /** Called when a void run touches a key that it may not add. */
  onOverflow?(): void;
}
export type ViewWrites = ReadonlyMap<string, FoundKey>;

export interface ViewPages {
  /** The distinct pages that the run has lacked. */
  readonly missingCount: number;
  /** A longer string becomes a tree when it is edited. */
  readonly plainStringBytesMax: number;
  /** @param name a stored key in Latin-1. */
  sourceOf(name: string): PageSource;
  onMissing(missing: PagesMissing): void;
}

export interface ViewOptions {
  readonly states: ViewStates;
  readonly pages: ViewPages;
  /** Without it, a run cannot list keys. */
  readonly listings?: { listingSource(): ListingSource };
  readonly nowMs: number;
  readonly access: ViewAccess;
  readonly isReadOnly: boolean;
  readonly limits: SizeLimits;
  /** Receives the total size of what the run keeps, and may throw a KvError. */
  readonly onKept?: (bytes: number) => void;
  /** For the short values of a run that writes very many keys. */
  readonly arena?: ByteArena;
  /** The events to list; undefined while notifications are off. */
  readonly enabledEvents?: readonly KeyEvent[] | undefined;
  /** Absent on the worker, and while no client is blocked. */
  readonly waited?: WaitedWrites | undefined;
}

const KEY_STEPS = 30;
/** Each edit of a flat collection copies the list of its pages, so a larger one becomes a tree at once. */
const FLAT_BYTES_MAX = 64 * 1024;
/** Only one command runs at a time, so this much of its temporary memory needs no reservation. */
const SCRATCH_BYTES_FREE = 1024 * 1024;
/** Each PFADD of a long MULTI copies its HyperLogLog, and frees the last copy. Only the work limit bounds rewrites of this size. */
const REWRITE_BYTES_FREE = 16 * 1024;
const ARENA_AFTER_KEYS = 8192;
/** A run may add this many keys, or as many as it already has. */
export const MISSING_MIN = 16;
const MISSING_PER_KEY = 8;
const UNREAD: FoundKey = { ...ABSENT, version: NO_VERSION };

/** A `missingMin` that more than doubles the keys. Half of the limit stays free for the right keys after wrong ones. */
export function manyMissing(keyCount: number, { keysMax }: SizeLimits): number {
  return Math.min(MISSING_PER_KEY * keyCount, keysMax / 2 - keyCount);
}

export class TransactionView {
  /** The wall time of this run. */
  readonly nowMs: number;
  /** The first keys that the run touched and the view lacks, in Latin-1. */
  readonly missing = new Set<string>();
  /** How often the run has touched a key or a page that the view lacks. */
  misses = 0;
  /** Set if a void run may guess what such keys hold. The run calls it when it does. */
  onGuess: (() => void) | undefined;
  /** The database of the keys that the methods take. A run may change it. */
  database = 0;
  /** Fails the whole transaction, even if the run catches it. */
  limitError: KvError | undefined;
  /** If set, it receives the version of each key that a read-only command finds. */
  readVersions: Map<string, Version> | undefined;
  /** With stored keys. Undefined while notifications are off. */
  readonly events: EventOnKey[] | undefined;
  /** For each open savepoint: the number of events before it. */
  readonly #eventCounts: number[] | undefined;
  readonly #options: ViewOptions;
  readonly #written = new Map<string, FoundKey>();
  /** For each open savepoint: the states that the writes since then have replaced. Later states need no entry, and can be freed. */
  readonly #undo: Map<string, FoundKey | undefined>[] = [];
  readonly #results = { cover: (bytes: number) => this.charge(bytes) };
  readonly #onScratch = (bytes: number) => this.#holdScratch(bytes);
  #keyspace: ViewKeyspace | undefined;
  #isDryRun = false;
  #hidesPaged = false;
  #missingMin = MISSING_MIN;
  #isDiscarded = false;
  #copiedBytes = 0;
  #keptBytes = 0;
  #resultBytes = 0;
  #scratchBytes = 0;

  constructor(options: ViewOptions) {
    this.#options = options;
    this.nowMs = options.nowMs;
    this.events = options.enabledEvents && [];
    this.#eventCounts = options.enabledEvents && [];
  }

  /** The run does not count, usually because it touched a key or a page that the view lacks, and the key read as absent. */
  get isVoid(): boolean {
    return this.discovered > 0 || this.#isDiscarded;
  }

  get lacksPages(): boolean {
    return this.#options.pages.missingCount > 0;
  }

  /** The number of keys, pages and listings that the run has added for the next one. */
  get discovered(): number {
    return this.missing.size + this.#options.pages.missingCount + (this.#keyspace?.wanted.size ?? 0);
  }

  get keyspace(): ViewKeyspace {
    this.#keyspace ??= new ViewKeyspace({
      source: this.#options.listings!.listingSource(),
      states: this.#options.states,
      written: this.#written,
      onMiss: () => {
        this.misses++;
        return this.missing.size === 0 && !this.lacksPages && this.limitError === undefined;
      },
    });
    return this.#keyspace;
  }

  /** The listings that the run has lacked, if any. Whatever else it has missed came after a made-up result. */
  get wantedListings(): readonly ListingQuery[] | undefined {
    return this.#keyspace?.wanted.size ? [...this.#keyspace.wanted.values()] : undefined;
  }

  get hasExceededLimit(): boolean {
    return this.limitError !== undefined || currentMeter()?.isExhausted === true;
  }

  get listsEvents(): boolean {
    return this.events !== undefined;
  }

  get writes(): ViewWrites {
    return this.#written;
  }

  get waited(): WaitedWrites | undefined {
    return this.#options.waited;
  }

  /** Runs an operation of the table. @throws KvError, and then changes nothing. */
  execute<O extends Operation>(key: Uint8Array, operation: O): ResultOf<O> {
    const stored = storedKey(this.database, key);
    this.#options.access.requireOperation(stored, operation);
    const isRead = accessOf(operation) === 'read';
    if (!isRead) this.#requireWritable();
    const spares = this.waited !== undefined && isSparing(operation, this.nowMs);
    return this.#apply(
      latin1(stored),
      isRead,
      (found) => evaluate(operation, found, this.nowMs, this.#results, this.listsEvents),
      spares,
    );
  }

  /** {@link execute} for a function. As with {@link readForWrite}, the caller decides what a write may reveal. */
  update<R>(key: Uint8Array, isRead: boolean, apply: (found: FoundKey) => Outcome<R>, spares = false): R {
    const stored = storedKey(this.database, key);
    if (isRead) this.#options.access.requireRead(stored);
    else {
      this.#options.access.requireWrite(stored);
      this.#requireWritable();
    }
    return this.#apply(latin1(stored), isRead, apply, spares);
  }

  #apply<R>(name: string, isRead: boolean, apply: (found: FoundKey) => Outcome<R>, spares: boolean): R {
    return this.command(() => {
      const found = isRead ? this.#read(name) : this.#stateOf(name);
      const { next, result, events } = apply(found);
      if (next !== undefined) this.waited?.onWrite(name, found, next, spares);
      if (next !== undefined) this.#write(name, next);
      if (events !== undefined) for (const event of events) this.#notify(name, event);
      return result;
    });
  }

  /**
   * Runs one command, which reads before it writes. If it lacks a page, the run is void, but goes on to find the pages of later
   * commands: this one writes nothing, and gets the result that it would have if paged collections were absent.
   */
  command<T>(work: () => T): T {
    const outerAccount = swapScratchAccount(this.#onScratch);
    const outerBytes = this.#scratchBytes;
    try {
      return work();
    } catch (error) {
      if (!(error instanceof PagesMissing)) throw error;
      this.#options.pages.onMissing(error);
      this.misses++;
      this.#hidesPaged = true;
      this.#scratchBytes = outerBytes;
      return work();
    } finally {
      this.#hidesPaged = false;
      this.#scratchBytes = outerBytes;
      swapScratchAccount(outerAccount);
    }
  }

  /** The key's state, including the writes of this run. Its value is valid only during the run. @throws KvError */
  read(key: Uint8Array): FoundKey {
    const stored = storedKey(this.database, key);
    this.#options.access.requireRead(stored);
    const found = this.#read(latin1(stored));
    spendOnCopy(copiedBytesOf(found));
    return found;
  }

  /** {@link read} that returns the bytes of a paged string. It is a command of its own. @throws KvError */
  readWhole(key: Uint8Array): FoundKey {
    return this.command(() => {
      const found = this.read(key);
      return isPaged(found.value) ? { ...found, value: unpaged(found.value) } : found;
    });
  }

  /** {@link read} with only write access, for a command that adds to a key and reveals nothing of it. @throws KvError */
  readForWrite(key: Uint8Array): FoundKey {
    const stored = storedKey(this.database, key);
    this.#options.access.requireWrite(stored);
    return this.#stateOf(latin1(stored));
  }

  /** @param state its value must not change afterwards. @throws KvError */
  write(key: Uint8Array, state: KeyState): void {
    const stored = storedKey(this.database, key);
    this.#options.access.requireWrite(stored);
    this.#requireWritable();
    const { value, expiryMs } = state;
    if (!isCollection(value)) requireValueSize(value?.length ?? 0);
    const name = latin1(stored);
    // A key that is only overwritten must be locked too.
    const found = this.#stateOf(name);
    this.waited?.onWrite(name, found, state, false);
    this.#write(name, isPaged(value) ? { value: this.#adopted(name, value), expiryMs } : state);
  }

  /** Lists the events of a {@link write}, which has none of its own. @throws KvError */
  notify(key: Uint8Array, ...events: readonly KeyEvent[]): void {
    if (this.listsEvents)
      for (const event of events) this.#notify(latin1(storedKey(this.database, key)), event);
  }

  #notify(name: string, event: KeyEvent): void {
    if (!this.#options.enabledEvents!.includes(event)) return;
    this.keep(eventBytes(name));
    this.events!.push([name, event]);
  }

  /** A copy for {@link write}. */
  copyOf(value: Uint8Array): Uint8Array {
    const { arena } = this.#options;
    const fits = arena !== undefined && value.length >= ARENA_BYTES_MIN && value.length <= ARENA_BYTES_MAX;
    return fits && this.#written.size > ARENA_AFTER_KEYS ? arena.copy(value, true) : copyBytes(value);
  }

  /**
   * Reports that the transaction as a whole has reached a limit. Nothing is written, even if a command or a script catches the error.
   * A void run is only repeated, because made-up results may have led it there.
   * @param error definite.
   */
  abort(error: KvError): never {
    if (!this.isVoid && !this.hasExceededLimit) this.limitError = error;
    throw error;
  }

  /** Runs a check of such a limit, and passes its KvError to {@link abort}. */
  checkLimit<T>(check: () => T): T {
    try {
      return check();
    } catch (error) {
      if (error instanceof KvError) this.abort(error);
      throw error;
    }
  }

  /** Whether the run may have an effect that no rerun undoes, such as a log entry. A run on predictions becomes void instead. */
  mayReport(): boolean {
    if (this.#options.states.hasPredictions === true) this.#isDiscarded = true;
    return !this.isVoid;
  }

  /** Makes the run void, so that it is repeated. */
  discard(): void {
    this.#isDiscarded = true;
  }

  /** Runs `work` on the keys of a database, and then returns to the current one. */
  inDatabase<T>(database: number, work: () => T): T {
    const current = this.database;
    this.database = database;
    try {
      return work();
    } finally {
      this.database = current;
    }
  }

  /** Another request begins within this run, and may add as many keys as the first. */
  allowMoreMissing(): void {
    this.#missingMin = this.missing.size + MISSING_MIN;
  }

  /** Runs `work`, which reads up to `count` keys whose names do not depend on each other's values. One run may therefore add them all. */
  readingIndependently<T>(count: number, work: () => T): T {
    const before = this.#missingMin;
    if (!this.isVoid) this.#missingMin += count;
    try {
      return work();
    } finally {
      this.#missingMin = before;
    }
  }

  savepoint(): number {
    if (this.events !== undefined) this.#eventCounts![this.#undo.length] = this.events.length;
    return this.#undo.push(new Map()) - 1;
  }

  /** Undoes the writes since the savepoint, and closes it. */
  rollBack(savepoint: number): void {
    if (savepoint < this.#undo.length) this.events?.splice(this.#eventCounts![savepoint]!);
    for (const replaced of this.#undo.splice(savepoint).reverse())
      for (const [name, before] of replaced) {
        if (before === undefined) this.#written.delete(name);
        else this.#written.set(name, before);
      }
  }

  /** Closes the savepoint and keeps the writes. Otherwise a long MULTI would hold the states after each of its scripts. */
  release(savepoint: number): void {
    const closed = this.#undo.splice(savepoint);
    const outer = this.#undo.at(-1);
    if (outer === undefined) return;
    for (const replaced of closed)
      for (const [name, before] of replaced) if (!outer.has(name)) outer.set(name, before);
  }

  /** Runs `work`, which may write even in a read-only transaction, and then undoes its writes. */
  dryRun<T>(work: () => T): T {
    const savepoint = this.savepoint();
    this.#isDryRun = true;
    try {
      return work();
    } finally {
      this.#isDryRun = false;
      this.rollBack(savepoint);
    }
  }

  #read(name: string): FoundKey {
    const found = this.#stateOf(name);
    this.readVersions?.set(name, found.version);
    return found;
  }

  #stateOf(name: string): FoundKey {
    spend(KEY_STEPS);
    const { states, isReadOnly, limits } = this.#options;
    const state = this.#written.get(name) ?? states.get(name) ?? this.#predict(name);
    if (state !== undefined) return this.#bound(name, state);
    this.misses++;
    // After a made-up result, the run may name keys that no real one uses.
    if (this.lacksPages) return UNREAD;
    const room = isReadOnly ? Number.POSITIVE_INFINITY : limits.keysMax - states.size;
    if (room <= 0) this.#exceed('keysMax');
    // Only the first missing key is certainly needed: the run may touch the others because that one read as absent.
    const most =
      Math.max(this.#missingMin, states.size, states.missingMin ?? 0) + (this.#keyspace?.listedCount ?? 0);
    if (this.missing.size < Math.min(room, most)) this.missing.add(name);
    else if (!this.missing.has(name)) states.onOverflow?.();
    return UNREAD;
  }

  #predict(name: string): FoundKey | undefined {
    return this.isVoid ? undefined : this.#options.states.predict?.(name, this.#written.size);
  }

  #bound(name: string, state: FoundKey): FoundKey {
    const { value } = state;
    if (!isPaged(value)) return state;
    if (this.#hidesPaged) return UNREAD;
    const bound = value.bind(this.#options.pages.sourceOf(name));
    return bound === value ? state : { ...state, value: bound };
  }

  #adopted(name: string, value: Collection): Collection {
    const source = this.#options.pages.sourceOf(name);
    if (value.belongsTo(source)) return value;
    return this.#makingPages(value, () => this.checkLimit(() => value.adopt(source)));
  }

  #pagedIfLarge(name: string, state: KeyState): Value | undefined {
    const [{ value }, string] = [state, stringToPage(state, this.#options.pages)];
    if (string !== undefined) return this.#pagedString(name, string);
    if (!isCollection(value) || value.isPaged || value.length <= FLAT_BYTES_MAX) return value;
    const source = this.#options.pages.sourceOf(name);
    spendOnScan(value.length);
    return this.#makingPages(value, () => value.store(source));
  }

  #pagedString(name: string, bytes: Uint8Array): Collection {
    spendOnScan(bytes.length);
    return this.#makingPages(bytes, () => pageString(bytes, this.#options.pages.sourceOf(name)));
  }

  /** Pays first for a tree whose pages are all new. They must fit in the transaction's record. */
  #makingPages(from: Value, make: () => Collection): Collection {
    const [{ limits }, length] = [this.#options, storedBytesOf(from)];
    if (length > limits.writtenBytesMax) this.abort(new LimitError('writtenBytesMax', limits));
    this.keep(length);
    try {
      return make();
    } finally {
      this.#keptBytes -= length;
    }
  }

  #write(name: string, given: KeyState): void {
    if (this.#hidesPaged) return;
    const { expiryMs } = given;
    const value = this.#pagedIfLarge(name, given);
    const state = value === given.value ? given : { value, expiryMs };
    const before = this.#written.get(name);
    const copiedBytes = copiedBytesOf(state);
    if (before === undefined || copiedBytes > REWRITE_BYTES_FREE) this.charge(copiedBytes);
    const hasPages = isPaged(value) || isPaged(before?.value);
    const paidBytes = hasPages ? heldBytesOf(this.#options.states.get(name)?.value) : 0;
    this.keep(ownBytesOf(state, paidBytes) - ownBytesOf(before, paidBytes));
    const replaced = this.#undo.at(-1);
    if (replaced?.has(name) === false) replaced.set(name, before);
    this.#written.set(name, {
      value,
      expiryMs: value === undefined ? 0 : expiryMs,
      version: UNKNOWN_VERSION,
    });
  }

  #requireWritable(): void {
    if (this.#options.isReadOnly && !this.#isDryRun)
      throw definite('BAD_REQUEST', 'a read-only transaction cannot write');
  }

  /** Counts bytes that the run has copied against its limit. @throws KvError */
  charge(bytes: number): void {
    this.#copiedBytes += bytes;
    if (this.#copiedBytes > this.#options.limits.copiedBytesMax) this.#exceed('copiedBytesMax');
  }

  /** Reserves memory for bytes that outlive the run, such as its reply. @throws KvError, which fails the whole attempt. */
  keep(bytes: number): void {
    this.#keptBytes += bytes;
    try {
      this.#options.onKept?.(this.#keptBytes + Math.max(0, this.#scratchBytes - SCRATCH_BYTES_FREE));
    } catch (error) {
      this.limitError ??= requireKvError(error);
      throw error;
    }
  }

  /** {@link keep} for a result that replaces the previous one, which an enclosing script or MULTI has consumed by then. */
  keepResult(bytes: number): void {
    const before = this.#resultBytes;
    this.#resultBytes = bytes;
    this.keep(bytes - before);
  }

  #holdScratch(bytes: number): void {
    this.#scratchBytes += bytes;
    if (bytes > 0 && this.#scratchBytes > SCRATCH_BYTES_FREE) this.keep(0);
  }

  #exceed(limit: keyof SizeLimits): never {
    this.limitError ??= new LimitError(limit, this.#options.limits);
    throw this.limitError;
  }
}

/** @param paidBytes earlier transactions of a shared attempt have paid for their own new pages. */
function ownBytesOf(state: KeyState | undefined, paidBytes: number): number {
  if (!isPaged(state?.value)) return copiedBytesOf(state);
  return Math.max(0, state.value.freshBytes - paidBytes);
}
