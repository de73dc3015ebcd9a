/**
 * Queues atomic operations per key. Operations that arrive while a batch is in flight form the next batch, so a hot key
 * costs rounds per batch instead of per operation.
 *
 * Keys take turns to start a batch, as far as the {@link BatchWindow} allows. An operation without an explicit timeout
 * keeps waiting for its turn as long as other batches succeed, or its key waits for the work budget.
 *
 * A group can *borrow* a key in place of a batch (`reservation.ts`). Borrowers and batches alternate.
 */
import { stoppingError } from '../../base/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { Ticket, type WorkBudget } from '../../scheduling/work-budget.ts';
import { KeyEntry, RecentKeys } from '../recent-keys.ts';
import { RoundTrips } from '../round-trips.ts';
import { AtomicBatch, type BatchOwner, OVERDUE, type WaitingOperation } from './batch.ts';
import { BatchWindow } from './batch-window.ts';
import type { AtomicOperation } from './operation.ts';

/** Most operations in one batch. */
const BATCH_MAX = 1000;
/** Most batches that start in one turn of the event loop, so that replies and heartbeats are handled in between. */
const STARTS_PER_TURN = 128;

interface Entry extends WaitingOperation {
  deadlineMs: number;
  /** Its deadline moves while it waits for its turn, as long as other batches succeed. */
  readonly followsProgress: boolean;
}

/** It has the key to itself from the call of `onLent` until it calls `onEnd` of the loan. */
export interface Borrower {
  onLent(loan: Loan): void;
}

export type Loan = Pick<BatchOwner, 'onResize' | 'onEnd'>;

/** The operations of one key. It is in use while one of them waits or is in flight. */
class Queue extends KeyEntry implements BatchOwner {
  readonly key = new KeyRef();
  waiting: Entry[] = [];
  /** The operations that the batch in flight has handed back. */
  readonly postponed: Entry[] = [];
  readonly work: WorkBudget;
  /** That of the next or current batch. */
  ticket = new Ticket('write');
  isRunning = false;
  /** What runs is a borrower, and not a batch. */
  isLent = false;
  /** The one that waits. */
  borrower: Borrower | undefined;
  /** It waits for the work budget, and is not in line. */
  isPaused = false;
  /** Its last batch has failed. */
  isFailing = false;
  /** The latest success of any batch while the key was in line (monotonic). */
  progressMs = Number.NEGATIVE_INFINITY;
  /** The size charged to the batch in flight. */
  bytes = 0;
  startedAtMs = 0;
  /** The next key in line to start a batch. */
  next: Queue | undefined;
  readonly #queues: AtomicQueues;

  constructor(queues: AtomicQueues) {
    super();
    this.#queues = queues;
    this.work = queues.work;
  }

  /** Assigns an idle queue to a key. */
  open(key: KeyRef): void {
    this.key.copyFrom(key);
    this.isFailing = false;
    this.progressMs = Number.NEGATIVE_INFINITY;
  }

  /** Removes the operations of the next batch. */
  takeBatch(): Entry[] {
    const { waiting } = this;
    const length = batchLength(waiting);
    if (length < waiting.length) return waiting.splice(0, length);
    this.waiting = [];
    return waiting;
  }

  onResize(bytes: number): void {
    this.#queues.onResize(this, bytes);
  }

  onIntent(waiting: WaitingOperation, intent: Uint8Array): void {
    this.#queues.onIntent(this.key, waiting, intent);
  }

  onPostponed(waiting: WaitingOperation): void {
    this.postponed.push(waiting as Entry);
  }

  extend(waiting: readonly WaitingOperation[], untilMs: number): boolean {
    const running = (waiting as readonly Entry[]).filter(outlastsSlowReplicas);
    if (running.length === 0) return false;
    for (const entry of [...running, ...this.waiting.filter(outlastsSlowReplicas)])
      entry.deadlineMs = Math.max(entry.deadlineMs, untilMs);
    return true;
  }

  onEnd(hasSucceeded: boolean): void {
    this.#queues.onEnd(this, hasSucceeded);
  }
}

interface AtomicQueuesOptions {
  readonly clock: Clock;
  readonly work: WorkBudget;
  readonly roundTrips?: RoundTrips;
}

export class AtomicQueues {
  readonly work: WorkBudget;
  readonly #clock: Clock;
  readonly #start: (key: KeyRef, batch: AtomicBatch, timeoutMs: number) => void;
  /** Takes over an operation that met an intent. */
  readonly onIntent: (key: KeyRef, waiting: WaitingOperation, intent: Uint8Array) => void;
  readonly #queues = new RecentKeys<Queue>(() => new Queue(this));
  readonly #roundTrips: RoundTrips;
  readonly #window: BatchWindow;
  /** The keys in line to start a batch. */
  #first: Queue | undefined;
  #last: Queue | undefined;
  #waiting = 0;
  /** No operation that waits has an earlier deadline. */
  #dueMs = Number.POSITIVE_INFINITY;
  #succeededAtMs = Number.NEGATIVE_INFINITY;
  /** The clock does not advance within a turn, so its reading identifies the turn. */
  #turnMs = 0;
  #startsInTurn = 0;
  #state: 'idle' | 'starting' | 'deferred' = 'idle';
  readonly #onNextTurn = (): void => {
    this.#state = 'idle';
    this.#startsInTurn = 0;
    this.#startBatches();
  };

  /** @param start begins a batch, which then answers its own operations. */
  constructor(
    { clock, work, roundTrips = new RoundTrips() }: AtomicQueuesOptions,
    start: (key: KeyRef, batch: AtomicBatch, timeoutMs: number) => void,
    onIntent: AtomicQueues['onIntent'],
  ) {
    this.#clock = clock;
    this.work = work;
    this.#roundTrips = roundTrips;
    this.#window = new BatchWindow(roundTrips);
    this.onIntent = onIntent;
    this.#start = start;
  }

  /** Operations that have not begun. */
  get waiting(): number {
    return this.#waiting;
  }

  isBusy(key: KeyRef): boolean {
    return this.#queueOf(key) !== undefined;
  }

  #queueOf(key: KeyRef): Queue | undefined {
    return this.#queues.get(key.hashHi, key.hashLo, (queue) => queue.key.equals(key));
  }

  /**
   * Runs an operation after the earlier ones on its key. The key is copied.
   * @param timeoutMs 0 for the default.
   */
  add(key: KeyRef, operation: AtomicOperation, timeoutMs: number): void {
    let queue = this.#queueOf(key);
    if (queue === undefined) {
      queue = this.#queues.add(key.hashHi, key.hashLo);
      queue.open(key);
      this.#lineUp(queue);
    }
    const arrivedMs = this.#clock.monotonicMs() - operation.terms.waitedMs;
    const deadlineMs = arrivedMs + (timeoutMs || this.#roundTrips.requestTimeoutMs);
    const entry = {
      operation,
      deadlineMs,
      followsProgress: timeoutMs === 0 || !operation.terms.counts('slow replicas'),
    };
    // Most keys have one operation, and the first push would reserve room for 17.
    if (queue.waiting.length === 0) queue.waiting = [entry];
    else queue.waiting.push(entry);
    this.#waiting++;
    this.#dueMs = Math.min(this.#dueMs, deadlineMs);
    this.#startBatches();
  }

  /**
   * Lends the key now, or after the batch in flight. Only one borrower may wait, because each takes rounds of its own, while the
   * operations of any number of clients can share a batch.
   * @returns false if another borrower waits, or the window is full.
   */
  lend(key: KeyRef, borrower: Borrower): boolean {
    if (this.#window.isFull) return false;
    let queue = this.#queueOf(key);
    if (queue !== undefined) {
      queue.borrower ??= borrower;
      return queue.borrower === borrower;
    }
    queue = this.#queues.add(key.hashHi, key.hashLo);
    queue.open(key);
    this.#lend(queue, borrower);
    return true;
  }

  /** The borrower that waits for the key no longer wants it. */
  withdraw(key: KeyRef): void {
    this.#queueOf(key)!.borrower = undefined;
  }

  #lend(queue: Queue, borrower: Borrower): void {
    queue.borrower = undefined;
    queue.isLent = true;
    this.#begin(queue, this.#clock.monotonicMs());
    borrower.onLent(queue);
  }

  /** Times out queued operations at their own deadlines, which may be earlier than that of the batch in flight. */
  onSweep(nowMs: number): void {
    if (nowMs < this.#dueMs) return;
    this.#dueMs = Number.POSITIVE_INFINITY;
    const overdue: AtomicOperation[] = [];
    for (const queue of this.#queues) {
      const { waiting } = queue;
      if (queue.isPaused) queue.progressMs = nowMs;
      else if (!queue.isRunning) this.#noteProgress(queue);
      let kept = 0;
      for (const entry of waiting) {
        extendDeadline(entry, queue, this.#roundTrips);
        if (entry.deadlineMs <= nowMs) overdue.push(entry.operation);
        else {
          waiting[kept++] = entry;
          this.#dueMs = Math.min(this.#dueMs, entry.deadlineMs);
        }
      }
      waiting.length = kept;
    }
    this.#waiting -= overdue.length;
    for (const operation of overdue) operation.onError('QUORUM_TIMEOUT', OVERDUE, true);
  }

  /** Fails the operations that have not begun. */
  close(): void {
    const { code, message } = stoppingError();
    const entries = [...this.#queues].flatMap(({ waiting }) => waiting.splice(0));
    this.#waiting = 0;
    for (const { operation } of entries) operation.onError(code, message, true);
  }

  /** For {@link Queue}. */
  onResize(queue: Queue, bytes: number): void {
    this.#window.onResize(queue.bytes, bytes);
    queue.bytes = bytes;
  }

  /** For {@link Queue}. */
  onEnd(queue: Queue, hasSucceeded: boolean): void {
    const nowMs = this.#clock.monotonicMs();
    this.#window.onEnd(queue.bytes, nowMs - queue.startedAtMs);
    queue.isRunning = false;
    queue.isFailing = !hasSucceeded;
    if (hasSucceeded) this.#succeededAtMs = nowMs;
    if (queue.postponed.length > 0) this.#pause(queue);
    else this.#continue(queue);
    this.#startBatches();
  }

  #continue(queue: Queue): void {
    this.work.cancel(queue.ticket);
    queue.ticket = new Ticket('write');
    const { borrower, isLent, waiting } = queue;
    queue.isLent = false;
    if (borrower !== undefined && (!isLent || waiting.length === 0)) this.#lend(queue, borrower);
    else if (waiting.length > 0) this.#lineUp(queue);
    else this.#queues.delete(queue);
  }

  /** The postponed operations keep their place, so the key's later operations wait with them. */
  #pause(queue: Queue): void {
    const entries = queue.postponed.splice(0);
    queue.waiting.unshift(...entries);
    this.#waiting += entries.length;
    for (const { deadlineMs } of entries) this.#dueMs = Math.min(this.#dueMs, deadlineMs);
    queue.isPaused = true;
    const pausedMs = this.#clock.monotonicMs();
    this.work.wait(queue.ticket, () => {
      queue.isPaused = false;
      queue.progressMs = this.#clock.monotonicMs();
      this.#dropAbandoned(queue, entries, queue.progressMs - pausedMs);
      this.#lineUp(queue);
      this.#startBatches();
    });
  }

  #dropAbandoned(queue: Queue, entries: readonly Entry[], waitedMs: number): void {
    for (const entry of entries) {
      const error = entry.operation.terms.account?.presence.problemAfter(waitedMs);
      const at = error === undefined ? -1 : queue.waiting.indexOf(entry);
      if (at < 0) continue;
      queue.waiting.splice(at, 1);
      this.#waiting--;
      entry.operation.onError(error!.code, error!.message, true);
    }
  }

  #noteProgress(queue: Queue): void {
    if (!queue.isFailing) queue.progressMs = Math.max(queue.progressMs, this.#succeededAtMs);
  }

  #lineUp(queue: Queue): void {
    queue.next = undefined;
    if (this.#first === undefined) this.#first = queue;
    else this.#last!.next = queue;
    this.#last = queue;
  }

  /** A batch can end while it starts, so this is a loop and ignores nested calls. */
  #startBatches(): void {
    if (this.#state !== 'idle' || this.#first === undefined) return;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs !== this.#turnMs) this.#startsInTurn = 0;
    this.#turnMs = nowMs;
    this.#state = 'starting';
    while (this.#first !== undefined && !this.#window.isFull) {
      if (this.#startsInTurn++ === STARTS_PER_TURN) {
        this.#state = 'deferred';
        return this.#clock.defer(this.#onNextTurn);
      }
      const queue: Queue = this.#first;
      this.#first = queue.next;
      this.#run(queue, nowMs);
    }
    this.#state = 'idle';
  }

  #begin(queue: Queue, nowMs: number): void {
    queue.isRunning = true;
    queue.startedAtMs = nowMs;
    queue.bytes = this.#window.onStart(nowMs);
  }

  #run(queue: Queue, nowMs: number): void {
    const entries = queue.takeBatch();
    this.#waiting -= entries.length;
    this.#begin(queue, nowMs);
    this.#noteProgress(queue);
    let longestMs = 0;
    for (const entry of entries) {
      extendDeadline(entry, queue, this.#roundTrips);
      longestMs = Math.max(longestMs, entry.deadlineMs - nowMs);
    }
    const batch = new AtomicBatch(entries, queue);
    batch.expire(nowMs, true);
    if (batch.isEmpty) batch.end();
    else this.#start(queue.key, batch, longestMs);
  }
}

function outlastsSlowReplicas({ operation }: Entry): boolean {
  return !operation.terms.counts('slow replicas');
}

function extendDeadline(entry: Entry, { progressMs }: Queue, { requestTimeoutMs }: RoundTrips): void {
  if (entry.followsProgress) entry.deadlineMs = Math.max(entry.deadlineMs, progressMs + requestTimeoutMs);
}

/** How many operations from the head of the queue form the next batch. */
function batchLength(waiting: readonly WaitingOperation[]): number {
  if (waiting.length <= 1) return waiting.length;
  for (const [i, { operation }] of waiting.entries()) {
    const { wantsVersion, wantsFoundVersion } = operation;
    if (wantsFoundVersion === true && i > 0) return i;
    if (wantsVersion === true || i + 1 === BATCH_MAX) return i + 1;
  }
  return waiting.length;
}
