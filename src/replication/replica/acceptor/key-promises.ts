/**
 * The promises that this replica has made to proposers: to accept nothing for a key below a *ballot*, the version to be
 * proposed (`src/docs/atomic-operations.md`).
 *
 * A promise is *outstanding* until the replica accepts a record at or above its ballot. It never times out: the
 * proposal may have reached another replica, and would overwrite a lower version accepted here. So a promise is logged
 * before the reply is sent, and survives a restart. A proposer that has proposed nothing can release it.
 *
 * An ended promise is remembered for the lifetime of a request, so that the replica can report to an earlier write that
 * an atomic operation may have skipped it; see {@link KeyPromises.statusOf}.
 *
 * A slot's new owner inherits the promises of the previous owners. It may hold an older record that those promises
 * would have blocked, and that the proposal on an unreachable previous owner ignores. So it is *non-voting* on such a
 * key: it takes part only in prepare rounds until an atomic operation has rewritten the key.
 */

import { latin1Bytes, readU64, viewOf, wholeOf, writeU64 } from '../../../base/bytes.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../../base/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { EngineReader } from '../../../ports/storage-engine.ts';
import type { KeyHasher } from '../../../ring/hash.ts';
import { hashedKey, KeyRef } from '../../../ring/key-ref.ts';
import { type Slot, slotOf } from '../../../ring/slot.ts';
import { readChunks } from '../../../storage/chunks.ts';
import type { CommitWriter } from '../../../storage/commit/group-committer.ts';
import {
  EngineKey,
  engineKey,
  keyOfEngineKey,
  PROMISE_RANGE,
  recordKeyOfPromise,
} from '../../../storage/keyspace.ts';
import type { Storage } from '../../../storage/storage.ts';
import { checkRecord, recordNode, recordTime } from '../../../version/record.ts';
import { compareVersions, NO_VERSION, VERSION_BYTES, type Version } from '../../../version/version.ts';
import { hasSelf, isReplicaOf, type Placement } from '../../peer.ts';
import { RecentKeys } from '../../recent-keys.ts';
import { RoundTrips } from '../../round-trips.ts';
import { KeyPromise } from './key-promise.ts';
import { LostPromises } from './lost-promises.ts';
import { PromiseSpan, type SpanStatus } from './promise-span.ts';

/** At this size, ended promises are evicted early. If all are outstanding, new promises are refused. */
const ENTRIES_MAX = 100_000;
/** The memory of an entry with its span and its place in the engine's index, beside its key. */
const ENTRY_BYTES = 400;
/** Outstanding promises may take this many times the memory at which ended ones are evicted. */
const OUTSTANDING_FACTOR = 4;
/** Ended promises are evicted from this size on while the disk is full. They take more space than a delete may free. */
const ENTRIES_ON_FULL_DISK = 256;
const EVICTED_BYTES_ON_FULL_DISK = 32 * 1024;
/** A promise that stays outstanding for this long is considered abandoned: its proposer has probably failed. */
const ABANDONED_MS = 300;
const ABANDONED_ROUND_TRIPS = 4;
/** Most keys that one search for overdue or abandoned promises returns. */
const REPORTED_KEYS_MAX = 64;

/** An outstanding promise that was made before the slot got its current owners. */
export interface TransferredPromise {
  readonly slot: Slot;
  readonly key: Uint8Array;
  readonly ballot: Version;
}

/** Records that this replica has started voting on a slot that other nodes owned. */
interface Takeover {
  /** An upper bound on the version times that the replica had stored by then. */
  readonly time: number;
  /** Until when a request from before the takeover can still arrive (monotonic). */
  readonly untilMs: number;
}

export class KeyPromises {
  readonly roundTrips: RoundTrips;
  /** The stored promises that the last load could not read. */
  unreadable = new LostPromises([], []);
  readonly #clock: Clock;
  readonly #storage: Storage;
  readonly #hasher: KeyHasher;
  readonly #committer: CommitWriter;
  readonly #entriesMax: number;
  readonly #bytesMax: number;
  #keyBytes = 0;
  /** Oldest promise first. */
  readonly #entries = new RecentKeys(() => new KeyPromise());
  readonly #storageKey = new EngineKey(PROMISE_RANGE.from);
  readonly #value = wholeOf(new Uint8Array(VERSION_BYTES));
  readonly #takeovers = new Map<number, Takeover>();
  #placement: Placement | undefined;
  /** The entries of the keys on which this replica is non-voting. */
  readonly #nonVoting = new Set<KeyPromise>();
  readonly #isNonVoting = (promise: KeyPromise): boolean => this.#nonVoting.has(promise);
  /** An upper bound on the ballot times of promises that were evicted early. */
  #forgottenTime = 0;
  /**
   * Outstanding promises that the last eviction scan had to skip: thousands after a busy coordinator fails. The next
   * scan waits for as many new promises, and room is kept for them, so the cost is amortized.
   */
  #skipped = 0;
  isDiskFull: () => boolean = () => false;

  constructor(
    {
      clock,
      storage,
      hasher,
    }: { readonly clock: Clock; readonly storage: Storage; readonly hasher: KeyHasher },
    roundTrips = new RoundTrips(),
    { entriesMax = ENTRIES_MAX, bytesMax = Infinity } = {},
  ) {
    this.roundTrips = roundTrips;
    this.#clock = clock;
    this.#storage = storage;
    this.#hasher = hasher;
    this.#committer = storage.mirror(this);
    this.#entriesMax = entriesMax;
    this.#bytesMax = bytesMax;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** How many entries with the present mean size fit into this multiple of the memory. */
  #sizeMax(factor = 1): number {
    const entryBytes = ENTRY_BYTES + this.#keyBytes / Math.max(1, this.#entries.size);
    return Math.min(this.#entriesMax, Math.ceil((factor * this.#bytesMax) / entryBytes));
  }

  /**
   * The slots with an outstanding promise.
   * @param onlyFromEarlierEpoch count only promises made while the slot had other owners.
   */
  slotsWithOutstanding(onlyFromEarlierEpoch = false): ReadonlySet<number> {
    const slots = new Set<number>();
    for (const promise of this.#entries)
      if (!promise.hasEnded && (!onlyFromEarlierEpoch || this.#isFromEarlierEpoch(promise)))
        slots.add(slotOf(promise.hashHi));
    return slots;
  }

  /** Whether the promise was made while the slot had other owners. */
  #isFromEarlierEpoch({ hashHi, since }: KeyPromise): boolean {
    return since !== this.since(slotOf(hashHi));
  }

  /** See `Placement.since`. */
  since(slot: Slot): number {
    return this.#placement?.since(slot) ?? 0;
  }

  /** The outstanding promises in these slots that were made while the slot had other owners. */
  *fromEarlierEpoch(slots: ReadonlySet<number>): Iterable<TransferredPromise> {
    for (const promise of this.#entries) {
      const { hasEnded, hashHi, id, time, node } = promise;
      const slot = slotOf(hashHi);
      if (hasEnded || !slots.has(slot) || !this.#isFromEarlierEpoch(promise)) continue;
      yield { slot, key: latin1Bytes(id), ballot: { time, node } };
    }
  }

  /** Inherits a previous owner's promise, unless this replica has one with the same or a higher ballot. */
  inherit({ key, ballot }: TransferredPromise): void {
    const ref = hashedKey(this.#hasher, key);
    const known = this.#find(ref);
    if (known !== undefined && compareVersions(ballot.time, ballot.node, known.time, known.node) <= 0) return;
    // The inherited promise may already have ended.
    if (known !== undefined) this.#startVoting(known);
    this.#store(ref.hashHi, ref.id(), ballot.time, ballot.node);
    this.#restore(ref, this.#value.bytes, Number.NEGATIVE_INFINITY);
  }

  /** @returns the batch that the promise commits in; 0 if storage has failed. */
  #store(hashHi: number, id: string, time: number, node: number): number {
    const { view } = this.#value;
    writeU64(view, 0, time);
    view.setUint32(8, node);
    return this.#committer.putWithin(this.#storageKey.ofId(hashHi, id), this.#value);
  }

  #find(key: KeyRef): KeyPromise | undefined {
    const first = this.#entries.get(key.hashHi, key.hashLo);
    return first === undefined || first.isFor(key) ? first : this.#findColliding(key);
  }

  /** Separate from {@link #find}, which would otherwise allocate the closure's context on every call. */
  #findColliding(key: KeyRef): KeyPromise | undefined {
    return this.#entries.get(key.hashHi, key.hashLo, (promise) => promise.isFor(key));
  }

  /** Makes the key's entry the newest, and creates it unless it is `known`. */
  #enter(known: KeyPromise | undefined, hashHi: number, hashLo: number, id: string): KeyPromise {
    const promise = known ?? this.#entries.add(hashHi, hashLo);
    if (known !== undefined) this.#entries.touch(known);
    else this.#keyBytes += id.length;
    promise.id = id;
    return promise;
  }

  #delete(promise: KeyPromise): void {
    this.#committer.delete(this.#storageKey.ofId(promise.hashHi, promise.id));
    this.#startVoting(promise);
    this.#keyBytes -= promise.id.length;
    this.#entries.delete(promise);
  }

  #startVoting(promise: KeyPromise): void {
    if (this.#nonVoting.size > 0) this.#nonVoting.delete(promise);
  }

  get hasNonVotingKeys(): boolean {
    return this.#nonVoting.size > 0;
  }

  /** Whether an inherited promise keeps this replica's record of a key with this hash from counting towards quorums. */
  isNonVotingKey(hashHi: number, hashLo: number): boolean {
    return this.#nonVoting.size > 0 && this.#entries.get(hashHi, hashLo, this.#isNonVoting) !== undefined;
  }

  /**
   * The non-voting keys in the slots that this node owns. A rewrite does not reach a previous owner, so nothing may wait for the others.
   * They are dropped when the move ends, and a node that regains a slot catches up first. It skips a key that votes again before its turn.
   */
  *nonVotingKeys(): Generator<KeyRef> {
    for (const promise of this.#ownedNonVoting()) if (this.#nonVoting.has(promise)) yield keyOf(promise);
  }

  /** The slots of {@link nonVotingKeys}. */
  get slotsWithNonVotingKeys(): ReadonlySet<Slot> {
    return new Set(this.#ownedNonVoting().map(({ hashHi }) => slotOf(hashHi)));
  }

  #ownedNonVoting(): KeyPromise[] {
    const placement = this.#placement;
    return [...this.#nonVoting].filter(
      ({ hashHi }) => placement === undefined || hasSelf(placement.owners(slotOf(hashHi))),
    );
  }

  /**
   * Adds the stored promises to those in memory. A promise ends as soon as its record is queued, and a failure may have lost that
   * record. The promise is then outstanding again.
   */
  async load(): Promise<void> {
    for (const promise of this.#entries)
      if (promise.hasEnded && promise.time > 0)
        promise.hasEnded = holds(this.#storage.engine, keyOf(promise), promise);
    const corrupt: Uint8Array[] = [];
    const { nameless } = await readChunks(this.#storage.engine.iterate(PROMISE_RANGE), (entries) => {
      for (const [key, value] of entries)
        if (value.length !== VERSION_BYTES) corrupt.push(key.slice());
        else this.#restore(hashedKey(this.#hasher, keyOfEngineKey(recordKeyOfPromise(key))), value);
    });
    this.unreadable = new LostPromises(corrupt, nameless);
    for (const promise of this.#nonVoting) if (promise.hasEnded) this.#startVoting(promise);
    if (this.#placement !== undefined) this.onPlacement(this.#placement);
  }

  #restore(key: KeyRef, value: Uint8Array, promisedAtMs = this.#clock.monotonicMs()): void {
    const { hashHi, hashLo } = key;
    const [time, node] = [readU64(viewOf(value), 0), viewOf(value).getUint32(8)];
    const now = this.#clock.monotonicMs();
    const known = this.#find(key);
    const order = known === undefined ? -1 : compareVersions(known.time, known.node, time, node);
    // The write of a later promise has failed, so its proposer will release it.
    if (order > 0 && !holds(this.#storage.engine, key, { time, node }))
      known!.setPrevious(time, node, promisedAtMs);
    if (order >= 0) return;
    const promise = this.#enter(known, hashHi, hashLo, key.id());
    promise.setBallot(time, node, promisedAtMs);
    promise.since = 0;
    promise.setPrevious(time, node, promisedAtMs);
    promise.spans = new PromiseSpan(undefined, { time, node }, now, undefined);
    promise.hasEnded = holds(this.#storage.engine, key, { time, node });
    promise.retainFrom(now);
  }

  /** The promise that blocks this version, if any. Valid until the next promise is made. */
  blockerOf(key: KeyRef, time: number, node: number): KeyPromise | undefined {
    const promise = this.#find(key);
    if (promise === undefined) return undefined;
    return compareVersions(time, node, promise.time, promise.node) < 0 ? promise : undefined;
  }

  /**
   * A recent outstanding promise to another proposer. It is protected briefly; otherwise two proposers could keep
   * preempting each other. A proposer runs one ballot per key at a time, so it has given up its own earlier one.
   */
  rivalOf(key: KeyRef, node: number): KeyPromise | undefined {
    const promise = this.#find(key);
    if (promise === undefined || promise.hasEnded || this.isAbandoned(promise)) return undefined;
    return promise.node === node ? undefined : promise;
  }

  isOutstanding(key: KeyRef): boolean {
    return this.#find(key)?.hasEnded === false;
  }

  /** Whether a version is below an outstanding promise, ignoring the promise to the given ballot. */
  isBelowOutstanding(
    key: KeyRef,
    ballotTime: number,
    ballotNode: number,
    time: number,
    node: number,
  ): boolean {
    const promise = this.#find(key);
    if (promise === undefined || promise.hasEnded) return false;
    const [outstandingTime, outstandingNode] = promise.hasBallot(ballotTime, ballotNode)
      ? [promise.previousTime, promise.previousNode]
      : [promise.time, promise.node];
    return compareVersions(time, node, outstandingTime, outstandingNode) < 0;
  }

  /** Whether the key's latest promise was made to this ballot. */
  isLatest(key: KeyRef, time: number, node: number): boolean {
    return this.#find(key)?.hasBallot(time, node) === true;
  }

  /** Whether a promise of this replica, made within the lifetime of a request, lets an atomic operation skip this version. */
  statusOf(key: KeyRef, time: number, node: number): SpanStatus {
    const promise = this.#find(key);
    const status = promise?.spans?.statusOf(time, node) ?? 'clear';
    const isIncomplete = time <= this.#forgottenTime;
    return status === 'clear' && isIncomplete ? 'skippable' : status;
  }

  /** Whether this replica took the slot over within the lifetime of a request. */
  isRecentlyAcquired(slot: Slot): boolean {
    return (this.#takeovers.get(slot)?.untilMs ?? 0) > this.#clock.monotonicMs();
  }

  /**
   * Whether a version may date from before this replica could vote on its slot. The replica may then have copied it without remembering
   * it, and the previous owners may have skipped it. Any later ballot of theirs was copied as a record or inherited as a promise.
   */
  predatesVote(slot: Slot, time: number): boolean {
    return this.isRecentlyAcquired(slot) && time <= this.#takeovers.get(slot)!.time;
  }

  /** Keys whose promise has been outstanding for longer than any request can live. */
  overdueKeys(): readonly KeyRef[] {
    const keys: KeyRef[] = [];
    const now = this.#clock.monotonicMs();
    for (const promise of this.#entries) {
      if (promise.retainUntilMs > now || keys.length === REPORTED_KEYS_MAX) break;
      if (!promise.hasEnded) keys.push(keyOf(promise));
    }
    return keys;
  }

  /** Keys in these slots with an abandoned promise. */
  abandonedIn(slots: ReadonlySet<number>): readonly KeyRef[] {
    const keys: KeyRef[] = [];
    if (slots.size === 0) return keys;
    for (const promise of this.#entries) {
      if (keys.length === REPORTED_KEYS_MAX) break;
      const isAbandoned = !promise.hasEnded && this.isAbandoned(promise);
      if (isAbandoned && slots.has(slotOf(promise.hashHi))) keys.push(keyOf(promise));
    }
    return keys;
  }

  isAbandoned({ promisedAtMs }: KeyPromise): boolean {
    return (
      this.#clock.monotonicMs() > promisedAtMs + this.roundTrips.waitMs(ABANDONED_MS, ABANDONED_ROUND_TRIPS)
    );
  }

  /**
   * Promises to accept nothing below this ballot. The caller has checked that no higher promise exists.
   * @param held the version of the key's record.
   * @param base the version that the proposer has chosen as its base, if any.
   * @returns the batch that the promise commits in; 0 if no promise can be made now.
   */
  make(key: KeyRef, time: number, node: number, held = NO_VERSION, base = NO_VERSION): number {
    const now = this.#clock.monotonicMs();
    if (this.#skipped > 0 && this.#entries.size < this.#sizeMax(OUTSTANDING_FACTOR)) this.#skipped--;
    else this.evictEnded(key.length);
    const known = this.#find(key);
    const isOutstanding = known !== undefined && !known.hasEnded;
    if (known === undefined && this.#entries.size >= this.#sizeMax(OUTSTANDING_FACTOR)) return 0;
    const id = known?.id ?? key.id();
    const seq = this.#store(key.hashHi, id, time, node);
    if (seq === 0) return 0;
    const promise = this.#enter(known, key.hashHi, key.hashLo, id);
    if (!isOutstanding) {
      promise.since = this.since(slotOf(key.hashHi));
      promise.setPrevious(0, 0, 0);
    } else if (!promise.hasBallot(time, node))
      promise.setPrevious(promise.time, promise.node, promise.promisedAtMs);
    promise.setBallot(time, node, now);
    promise.retainFrom(now);
    let { spans } = promise;
    if (spans !== undefined && known === undefined) spans.reset(held, { time, node }, now, undefined);
    else if (spans?.isOwnPromiseTo(time, node) !== true)
      spans = new PromiseSpan(held, { time, node }, now, spans);
    spans.narrow(base);
    promise.spans = spans;
    return seq;
  }

  /** The proposer has proposed nothing under this ballot, and never will. */
  release(key: KeyRef, time: number, node: number): void {
    const promise = this.#find(key);
    if (promise === undefined) return;
    promise.spans = promise.spans?.without(time, node);
    if (promise.hasEnded || !promise.hasBallot(time, node)) return;
    promise.release();
    if (promise.hasEnded) this.#startVoting(promise);
  }

  /** Ends the key's promise if the accepted version is at or above its ballot. */
  onAccepted(key: KeyRef, time: number, node: number): void {
    const promise = this.#find(key);
    if (promise === undefined) return;
    if (compareVersions(time, node, promise.time, promise.node) < 0) return;
    promise.hasEnded = true;
    promise.retainFrom(this.#clock.monotonicMs());
    this.#startVoting(promise);
  }

  /**
   * Called before a placement takes effect. Drops the promises for slots of which this node is no longer a replica; the
   * remaining replicas resolve them.
   */
  onPlacement(placement: Placement): void {
    this.#placement = placement;
    for (const promise of this.#entries)
      if (!isReplicaOf(placement, slotOf(promise.hashHi))) this.#delete(promise);
  }

  /**
   * The gate (`../votes.ts`) lets this replica vote on slots that it has copied. It lacks their recent promise history, and becomes
   * non-voting on keys with an outstanding promise.
   * @param time an upper bound on the version times that this replica has stored.
   */
  onVotingStarted(slots: ReadonlySet<number>, time: number): void {
    const takeover = { time, untilMs: this.#clock.monotonicMs() + REQUEST_TIMEOUT_MS_MAX };
    for (const slot of slots) this.#takeovers.set(slot, takeover);
    for (const promise of this.#entries)
      if (!promise.hasEnded && slots.has(slotOf(promise.hashHi))) this.#nonVoting.add(promise);
  }

  /**
   * Evicts ended promises after their retention time, or earlier if the table or the disk is full.
   * @param keyBytesMax on a full disk, the call ends beyond this many key bytes, because each eviction is a write too.
   */
  evictEnded(keyBytesMax = EVICTED_BYTES_ON_FULL_DISK): void {
    if (this.#storage.isFailed) return;
    let keyBytes = 0;
    const now = this.#clock.monotonicMs();
    const entriesMax = Math.min(this.#sizeMax(), this.isDiskFull() ? ENTRIES_ON_FULL_DISK : Infinity);
    const wasFull = this.#entries.size >= entriesMax;
    this.#skipped = 0;
    for (let next = this.#entries.oldest; next !== undefined;) {
      const promise = next;
      const { hasEnded, retainUntilMs } = promise;
      next = promise.newer;
      const isFull = wasFull && this.#entries.size + this.#skipped >= entriesMax;
      if (retainUntilMs > now && !isFull) return;
      if (!hasEnded) {
        this.#skipped++;
        continue;
      }
      if (retainUntilMs > now) this.#forget(promise);
      keyBytes += promise.id.length;
      this.#delete(promise);
      if (keyBytes > keyBytesMax && this.isDiskFull()) return;
    }
  }

  #forget({ spans }: KeyPromise): void {
    this.#forgottenTime = Math.max(this.#forgottenTime, spans?.ballotTime ?? 0);
  }
}

function keyOf({ id, hashHi, hashLo }: KeyPromise): KeyRef {
  const bytes = latin1Bytes(id);
  const key = new KeyRef();
  key.set(bytes, 0, bytes.length, hashHi, hashLo);
  return key;
}

/** Whether the engine has an intact record of the key at or above this version. */
function holds(engine: EngineReader, key: KeyRef, { time, node }: Version): boolean {
  let record: Uint8Array | undefined;
  try {
    record = engine.getSync(engineKey(slotOf(key.hashHi), key.key()));
  } catch {
    // The record is corrupt. The next request for it starts recovery.
  }
  if (record === undefined || !checkRecord(record, key.hashLo)) return false;
  return compareVersions(recordTime(record), recordNode(record), time, node) >= 0;
}
