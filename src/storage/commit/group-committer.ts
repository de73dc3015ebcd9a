/**
 * Group commit: the only writer of a node's storage engine. One batch is in flight at a time. Writes that arrive in the
 * meantime form the next batch, which is submitted at the end of an event-loop turn. Batches therefore grow with load,
 * and a write costs a position in a batch instead of a promise. See `src/docs/storage.md`.
 *
 * After any error the committer acknowledges nothing until its owner (`../storage.ts`) has reopened the engine, because the kernel
 * reports a failed fsync only once. A failed batch may or may not be in the log. Sequence numbers continue after a failure, so
 * `committedSeq` passes numbers that never committed.
 */
import type { ByteSlice } from '../../base/bytes.ts';
import { assert, definite, type KvError } from '../../base/errors.ts';
import { Histogram } from '../../base/histogram.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import type {
  EngineCallback,
  EngineEntry,
  NamelessEntry,
  StorageEngine,
} from '../../ports/storage-engine.ts';
import { isRecordKey, SYNC_KEY } from '../keyspace.ts';
import { CommitBatch, type CommitListener } from './commit-batch.ts';
import { lastStamp, stampBatch } from './commit-stamp.ts';
import { DiskLatency } from './disk-latency.ts';

export type { CommitListener } from './commit-batch.ts';

/**
 * - `always`: fsync before the acknowledgement.
 * - `everysec`: write to the log before the acknowledgement, and fsync about a second later.
 * - `never`: write to the log before the acknowledgement, and leave flushing to the operating system.
 */
export type FsyncPolicy = 'always' | 'everysec' | 'never';

/** How long a write may stay unsynced under `everysec`. */
export const SYNC_INTERVAL_MS = 1000;
/** How long an idle committer leaves the writes of {@link GroupCommitter.withNextBatch} waiting for others. */
export const UNHURRIED_MS = 100;
/** A larger batch would delay the batches behind it for too long. */
const BATCH_OPS_MAX = 1000;
/** Values can be large, so batches also have a byte limit. */
const BATCH_BYTES_MAX = 4 * 1024 * 1024;
/** About what an engine stores per operation besides the key and the value. */
const OPERATION_BYTES = 32;
const EMPTY = new Uint8Array(0);

/** Supplies the last put of a batch. */
export interface BatchTrailer {
  /** Must not use the committer. The entry is copied at once. */
  takeEntry(): EngineEntry;
}

/** The worst kind of committed batches that a reopened engine lacks. */
export type LostCommits = 'unsynced' | 'synced';

export interface GroupCommitterOptions {
  /** Must be open. From now on only the committer writes to it. */
  readonly engine: StorageEngine;
  readonly clock: Clock;
  readonly fsync: FsyncPolicy;
  /** Maximum operations per batch. Default: 1000. */
  readonly batchOpsMax?: number | undefined;
  /** The committer refuses writes while its owner has failed. */
  readonly owner: { readonly isFailed: boolean };
  /** Must make the owner fail. Called before the waiters of the failed batches are notified. */
  readonly onFailed: (error: Error) => void;
}

type OwnerMethod = 'stampBatches' | 'lostCommits' | 'close';
type RecordMethod = 'putRecord' | 'deleteRecord' | 'removeNameless';
type WriteMethod =
  'put' | 'putWithin' | 'delete' | 'putDurable' | 'deleteDurable' | 'together' | 'endBatchWith';

/** What every part may do with the committer: follow and await its batches. */
export type Commits = Omit<GroupCommitter, OwnerMethod | RecordMethod | WriteMethod>;
/** What a part may do once it has registered with the storage: write anything but records. */
export type CommitWriter = Omit<GroupCommitter, OwnerMethod | RecordMethod>;
/** What the record store may do. */
export type RecordWriter = Omit<GroupCommitter, OwnerMethod | WriteMethod>;

const NO_RECORDS = 'only the record store changes records';

export class GroupCommitter {
  readonly #engine: StorageEngine;
  readonly #clock: Clock;
  readonly #fsync: FsyncPolicy;
  readonly #batchOpsMax: number;
  readonly #owner: GroupCommitterOptions['owner'];
  readonly #reportFailure: (error: Error) => void;
  readonly #onWritten: EngineCallback = (error) =>
    error === undefined ? this.#onCommitted(this.#inFlight!) : this.#onFailed(this.#inFlight!, error);
  readonly #onDeferred = (): void => this.#flush();

  /** Latency from submitting a batch until it is in the engine's log. */
  readonly commitTimes = new Histogram();
  /** The same latency, for fsynced batches only. */
  readonly syncTimes = new Histogram();
  readonly latency = new DiskLatency();
  /** An estimate of the disk space that all operations so far take, and the part of it that is no longer queued. */
  queuedBytes = 0;
  writtenBytes = 0;
  /** {@link onAlarm} is called for every operation while {@link queuedBytes} is above this. It must not write. */
  alarmBytes = Infinity;
  onAlarm: () => void = () => {};
  #report: ((seq: number) => void) | undefined;
  #sentMs = 0;
  #committedSeq = 0;
  #syncedSeq = 0;
  #nextSeq = 1;
  #inFlight: CommitBatch | undefined;
  /** Batches to write, numbered without gaps. The last one still accepts operations. */
  #queue: CommitBatch[] = [];
  readonly #spare: CommitBatch[] = [];
  /** Belongs to the last batch of the queue. */
  #trailer: BatchTrailer | undefined;
  /** Called after each batch that has committed, before its waiters. */
  onCommit: (() => void) | undefined;
  /** Beyond this many {@link queuedBytes}, a full batch still takes operations; see {@link together}. */
  #stretchedFrom = Infinity;
  #isDeferred = false;
  /** Batches above this number wait; see {@link hold}. */
  #heldAfterSeq = Infinity;
  /** Batches have committed since the last fsync. */
  #isUnsynced = false;
  #syncTimer: Timer | undefined;
  readonly #unhurried = new Set<() => void>();
  #unhurriedTimer: Timer | undefined;
  #closing: Promise<void> | undefined;
  #onIdle: (() => void) | undefined;

  constructor(options: GroupCommitterOptions) {
    this.#engine = options.engine;
    this.#clock = options.clock;
    this.#fsync = options.fsync;
    this.#batchOpsMax = options.batchOpsMax ?? BATCH_OPS_MAX;
    this.#owner = options.owner;
    this.#reportFailure = options.onFailed;
  }

  /** Batches are numbered from 1. All batches up to this number are in the engine's log, except those that failed. */
  get committedSeq(): number {
    return this.#committedSeq;
  }

  /** The number of the newest batch, which may still accept operations. */
  get newestSeq(): number {
    return this.#nextSeq - 1;
  }

  get isClosing(): boolean {
    return this.#closing !== undefined;
  }

  /** Operations that are not in the log yet. */
  get queuedOperations(): number {
    const inFlight = this.#inFlight?.operationCount ?? 0;
    return this.#queue.reduce((sum, { operationCount }) => sum + operationCount, inFlight);
  }

  /** How long the oldest operation that is not in the log has been queued; 0 if there is none. */
  get longestWaitMs(): number {
    const oldest = this.#inFlight ?? this.#queue[0];
    return oldest === undefined ? 0 : this.#clock.monotonicMs() - oldest.begunAtMs;
  }

  /** Copies a put into the open batch. Returns the batch number, or 0 if the storage has failed or is closed. */
  put(key: Uint8Array, value: Uint8Array): number {
    if (this.#refusesWrites) return 0;
    return this.#put(key, value).seq;
  }

  /** Like {@link put}, for a value inside a larger buffer. */
  putWithin(key: Uint8Array, value: ByteSlice): number {
    assert(!isRecordKey(key), NO_RECORDS);
    return this.putRecord(key, value);
  }

  /** Like {@link putWithin}, for a record. */
  putRecord(key: Uint8Array, value: ByteSlice): number {
    if (this.#refusesWrites) return 0;
    const batch = this.#openBatch(key.length + value.length);
    batch.operations!.putWithin(key, value);
    return batch.seq;
  }

  /** Queues a delete. Returns the same as {@link put}. */
  delete(key: Uint8Array): number {
    assert(!isRecordKey(key), NO_RECORDS);
    return this.deleteRecord(key);
  }

  deleteRecord(key: Uint8Array): number {
    if (this.#refusesWrites) return 0;
    const batch = this.#openBatch(key.length);
    batch.operations!.delete(key);
    return batch.seq;
  }

  /**
   * Queues the removal of entries whose keys are unreadable, unless an earlier batch replaces them. It takes a batch of its own, because
   * only the engine can tell that, and only once those batches have committed.
   */
  removeNameless(entries: readonly NamelessEntry[]): void {
    if (this.#refusesWrites || entries.length === 0) return;
    assert(this.#stretchedFrom === Infinity, 'a removal by hash shares its batch with no other operation');
    if (this.#inFlight === undefined) this.#deferFlush();
    const open = this.#queue.at(-1);
    if (open !== undefined) this.#putTrailer(open);
    const batch = this.#beginBatch();
    batch.nameless = entries;
    for (const _ of entries) this.#count(batch, 0);
  }

  /** Puts all operations that `queue` queues into one batch. Calls may nest. */
  together(queue: () => void): void {
    const outer = this.#stretchedFrom;
    this.#stretchedFrom = Math.min(outer, this.queuedBytes);
    try {
      queue();
    } finally {
      this.#stretchedFrom = outer;
    }
  }

  /**
   * For periodic writes that no request waits for. Under `always`, a batch of their own would keep the next request waiting for its fsync.
   * So `write` is called when a batch is about to start anyway, on an idle committer within {@link UNHURRIED_MS}, and before it closes.
   * A function that is already waiting is called only once.
   */
  withNextBatch(write: () => void): void {
    if (this.#fsync !== 'always' || this.#closing !== undefined) return write();
    this.#unhurried.add(write);
    this.#unhurriedTimer ??= this.#clock.setTimer(UNHURRIED_MS, () => {
      this.#unhurriedTimer = undefined;
      if (this.#inFlight === undefined) this.#queueUnhurried();
      else this.withNextBatch(write);
    });
  }

  #queueUnhurried(): void {
    if (this.#unhurriedTimer !== undefined) this.#clock.clearTimer(this.#unhurriedTimer);
    this.#unhurriedTimer = undefined;
    const writes = [...this.#unhurried];
    this.#unhurried.clear();
    for (const write of writes) write();
  }

  /** Has the trailer add an entry to the batch of the operation just queued, once that batch takes no more operations. */
  endBatchWith(trailer: BatchTrailer): void {
    assert(this.#queue.length > 0 && this.#trailer === undefined, 'an open batch takes one trailer');
    this.#trailer = trailer;
  }

  /**
   * Calls `listener.onCommit(a, b, ok)` once, when the batch has committed or failed, and never synchronously.
   * @param seq a number returned by {@link put}, above {@link committedSeq}.
   */
  wait(seq: number, listener: CommitListener, a: number, b: number): void {
    // This runs for every write, so build the message only on failure.
    if (seq <= this.#committedSeq || seq >= this.#nextSeq)
      assert(false, `cannot wait for batch ${seq}: the newest batch is ${this.#nextSeq - 1}`);
    const batch = this.#pending(seq);
    if (batch !== undefined) batch.wait(listener, a, b);
    else this.#clock.defer(() => listener.onCommit(a, b, false)); // The batch has already failed.
  }

  /** Writes with an fsync regardless of the policy, for metadata such as the clock bound and the identity. */
  putDurable(key: Uint8Array, value: Uint8Array, done: EngineCallback): void {
    if (this.#refusesWrites) {
      this.#clock.defer(() => done(writesRefused()));
      return;
    }
    const batch = this.#put(key, value);
    batch.sync = true;
    batch.waitCallback(done);
  }

  /**
   * Makes every later batch store its own number (`commit-stamp.ts`).
   * @param report receives the number of each committed batch before its waiters are notified.
   */
  stampBatches(report: (seq: number) => void): void {
    this.#report = report;
  }

  /** Like {@link putDurable}, for a delete. */
  deleteDurable(key: Uint8Array, done: EngineCallback): void {
    if (this.#refusesWrites) {
      this.#clock.defer(() => done(writesRefused()));
      return;
    }
    assert(!isRecordKey(key), NO_RECORDS);
    const batch = this.#openBatch(key.length);
    batch.operations!.delete(key);
    batch.sync = true;
    batch.waitCallback(done);
  }

  /** Resolves to true when everything queued so far has committed, or to false if any of it failed. */
  whenCommitted(): Promise<boolean> {
    const last = this.#queue.at(-1) ?? this.#inFlight;
    if (last === undefined) return Promise.resolve(!this.#owner.isFailed);
    return new Promise((resolve) => last.waitCallback((error) => resolve(error === undefined)));
  }

  /**
   * Commits the batches queued so far, and no others until {@link resume}. Later operations are still queued, and
   * their waiters wait.
   * @returns the same as {@link whenCommitted}. From then on, the engine's content does not change.
   */
  hold(): Promise<boolean> {
    this.#heldAfterSeq = this.#nextSeq - 1;
    return this.whenCommitted();
  }

  resume(): void {
    this.#heldAfterSeq = Infinity;
    if (this.#queue.length > 0) this.#deferFlush();
  }

  /** What the reopened engine lacks, as far as {@link stampBatches} shows it. */
  lostCommits(): LostCommits | undefined {
    const stored = this.#report === undefined ? Infinity : lastStamp(this.#engine);
    return stored < this.#syncedSeq ? 'synced' : stored < this.#committedSeq ? 'unsynced' : undefined;
  }

  /** Commits the queued batches, fsyncs them unless the policy is `never`, and refuses further writes. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  get #refusesWrites(): boolean {
    return this.#owner.isFailed || this.#closing !== undefined;
  }

  #put(key: Uint8Array, value: Uint8Array): CommitBatch {
    assert(!isRecordKey(key), NO_RECORDS);
    const batch = this.#openBatch(key.length + value.length);
    batch.operations!.put(key, value);
    return batch;
  }

  /** Returns the batch for the next operation, and starts a new one if the last is full. */
  #openBatch(bytes: number): CommitBatch {
    const batch = this.#batchWithRoom();
    this.#count(batch, bytes);
    if (this.queuedBytes > this.alarmBytes) this.onAlarm();
    return batch;
  }

  #batchWithRoom(): CommitBatch {
    if (this.#inFlight === undefined) this.#deferFlush();
    const batch = this.#queue.at(-1);
    if (batch === undefined) return this.#beginBatch();
    if (!this.#isFull(batch) || this.queuedBytes > this.#stretchedFrom) return batch;
    this.#putTrailer(batch);
    return this.#beginBatch();
  }

  #count(batch: CommitBatch, bytes: number): void {
    batch.operationCount++;
    batch.operationBytes += bytes;
    this.queuedBytes += bytes + OPERATION_BYTES;
  }

  #putTrailer(batch: CommitBatch): void {
    if (this.#trailer === undefined) return;
    const [key, value] = this.#trailer.takeEntry();
    this.#trailer = undefined;
    this.#count(batch, key.length + value.length);
    batch.operations!.put(key, value);
  }

  #isFull(batch: CommitBatch): boolean {
    if (batch.nameless !== undefined) return true;
    return batch.operationCount >= this.#batchOpsMax || batch.operationBytes >= BATCH_BYTES_MAX;
  }

  #beginBatch(): CommitBatch {
    const batch = this.#spare.pop() ?? new CommitBatch();
    batch.begin(this.#nextSeq++, this.#engine.batch(), this.#clock.monotonicMs());
    this.#queue.push(batch);
    return batch;
  }

  #pending(seq: number): CommitBatch | undefined {
    if (this.#inFlight?.seq === seq) return this.#inFlight;
    const first = this.#queue[0];
    return first === undefined ? undefined : this.#queue[seq - first.seq];
  }

  #deferFlush(): void {
    if (this.#isDeferred) return;
    this.#isDeferred = true;
    this.#clock.defer(this.#onDeferred);
  }

  #flush(): void {
    this.#isDeferred = false;
    if (this.#inFlight === undefined) this.#writeNext();
  }

  #writeNext(): void {
    const batch = this.#queue[0];
    if (batch === undefined || batch.seq > this.#heldAfterSeq) return;
    if (this.#unhurried.size > 0) this.#queueUnhurried();
    this.#queue.shift();
    if (this.#queue.length === 0) this.#putTrailer(batch);
    this.#inFlight = batch;
    if (batch.nameless !== undefined)
      for (const entry of batch.nameless) batch.operations!.deleteNameless(entry);
    if (this.#fsync === 'always') batch.sync = true;
    if (this.#report !== undefined) stampBatch(batch.operations!, batch.seq);
    this.#sentMs = this.#clock.monotonicMs();
    batch.operations!.write(batch.sync, this.#onWritten);
  }

  #onCommitted(batch: CommitBatch): void {
    assert(batch.seq > this.#committedSeq, 'batches commit in order');
    this.#inFlight = undefined;
    this.#committedSeq = batch.seq;
    this.writtenBytes += batch.operationBytes + batch.operationCount * OPERATION_BYTES;
    this.#report?.(batch.seq);
    this.onCommit?.();
    const nowMs = this.#clock.monotonicMs();
    const elapsedMs = nowMs - this.#sentMs;
    this.latency.onBatch(nowMs, elapsedMs, batch.operationBytes, batch.sync);
    this.commitTimes.record(elapsedMs);
    if (batch.sync) {
      this.syncTimes.record(elapsedMs);
      this.#syncedSeq = batch.seq;
    }
    this.#trackSync(batch.sync);
    this.#complete(batch, undefined);
    // Wait for the end of the turn, so that more writes join the batch. Fewer batches cost about 10 % less.
    if (this.#queue.length > 0) this.#deferFlush();
    if (this.#inFlight === undefined && this.#queue.length === 0) this.#onIdle?.();
  }

  #complete(batch: CommitBatch, error: Error | undefined): void {
    batch.complete(error);
    this.#spare.push(batch);
  }

  #trackSync(isSynced: boolean): void {
    this.#isUnsynced = !isSynced;
    if (isSynced || this.#fsync !== 'everysec' || this.#syncTimer !== undefined) return;
    this.#syncTimer = this.#clock.setTimer(SYNC_INTERVAL_MS, () => {
      this.#syncTimer = undefined;
      if (this.#isUnsynced) this.#syncAll();
    });
  }

  /** An fsynced batch makes the whole log durable. A dummy key gives it something to write. */
  #syncAll(): void {
    this.#put(SYNC_KEY, EMPTY).sync = true;
  }

  #onFailed(batch: CommitBatch, error: Error): void {
    const lost = [batch, ...this.#queue];
    for (const queued of this.#queue) queued.operations!.abandon();
    this.#inFlight = undefined;
    this.#queue = [];
    this.#trailer = undefined;
    this.writtenBytes = this.queuedBytes;
    this.#isUnsynced = false;
    this.#stopSyncTimer();
    this.#reportFailure(error);
    for (const each of lost) this.#complete(each, error);
    this.#onIdle?.();
  }

  async #close(): Promise<void> {
    this.#queueUnhurried();
    if (this.#heldAfterSeq !== Infinity) this.resume();
    const isPending = this.#inFlight !== undefined || this.#queue.length > 0;
    const isSyncDue = this.#fsync !== 'never' && (isPending || this.#isUnsynced);
    this.#stopSyncTimer();
    if (isSyncDue) this.#syncAll();
    if (isPending || isSyncDue) await new Promise<void>((resolve) => (this.#onIdle = resolve));
    this.#stopSyncTimer();
  }

  #stopSyncTimer(): void {
    if (this.#syncTimer !== undefined) this.#clock.clearTimer(this.#syncTimer);
    this.#syncTimer = undefined;
  }
}

function writesRefused(): KvError {
  return definite(
    'STORAGE_FAILED',
    'storage is not accepting writes: it is being reopened, or the node is shutting down',
  );
}
