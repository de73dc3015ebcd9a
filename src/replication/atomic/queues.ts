/**
 * Queues atomic operations per key. Those that arrive while a batch is in flight form the next batch, so a hot key costs rounds per
 * batch instead of per operation.
 */
import { copyBytes } from '../../base/bytes.js';
import type { Clock } from '../../ports/clock.js';
import { KeyRef } from '../../ring/key-ref.js';
import { AtomicBatch, OVERDUE, type WaitingOperation } from './batch.js';
import type { AtomicOperation } from './operation.js';

/** Most operations in one batch. */
const BATCH_MAX = 1000;

interface Queue {
  readonly key: KeyRef;
  readonly waiting: WaitingOperation[];
}

export class AtomicQueues {
  readonly #clock: Clock;
  readonly #start: (key: KeyRef, batch: AtomicBatch, budgetMs: number) => void;
  /** One for each key with a batch in flight. */
  readonly #queues = new Map<string, Queue>();
  #waiting = 0;
  /** No operation that waits has an earlier deadline. */
  #dueMs = Number.POSITIVE_INFINITY;

  /** @param start begins a batch, and lets it answer. */
  constructor(clock: Clock, start: (key: KeyRef, batch: AtomicBatch, budgetMs: number) => void) {
    this.#clock = clock;
    this.#start = start;
  }

  /** Operations that have not begun. */
  get waiting(): number {
    return this.#waiting;
  }

  isBusy(key: KeyRef): boolean {
    return this.#queues.has(key.id());
  }

  /** Runs an operation when those before it have ended. The bytes of `key` are copied. */
  add(key: KeyRef, operation: AtomicOperation, budgetMs: number): void {
    const id = key.id();
    const entry = { operation, deadlineMs: this.#clock.monotonicMs() + budgetMs };
    const known = this.#queues.get(id);
    if (known !== undefined) {
      known.waiting.push(entry);
      this.#waiting++;
      this.#dueMs = Math.min(this.#dueMs, entry.deadlineMs);
      return;
    }
    const own = new KeyRef();
    own.set(copyBytes(key.key()), 0, key.length, key.hashHi, key.hashLo);
    const queue = { key: own, waiting: [] };
    this.#queues.set(id, queue);
    this.#run(id, queue, [entry]);
  }

  /** Times out queued operations at their own deadlines, which may be earlier than that of the batch in flight. */
  onSweep(nowMs: number): void {
    if (nowMs < this.#dueMs) return;
    this.#dueMs = Number.POSITIVE_INFINITY;
    const overdue: AtomicOperation[] = [];
    for (const { waiting } of this.#queues.values()) {
      let left = 0;
      for (const entry of waiting) {
        if (entry.deadlineMs <= nowMs) overdue.push(entry.operation);
        else {
          waiting[left++] = entry;
          this.#dueMs = Math.min(this.#dueMs, entry.deadlineMs);
        }
      }
      waiting.length = left;
    }
    this.#waiting -= overdue.length;
    for (const operation of overdue) operation.onError('QUORUM_TIMEOUT', OVERDUE, true);
  }

  #next(id: string, queue: Queue): void {
    const { waiting } = queue;
    if (waiting.length === 0) {
      this.#queues.delete(id);
      return;
    }
    const together = waiting.splice(0, batchLength(waiting));
    this.#waiting -= together.length;
    this.#run(id, queue, together);
  }

  #run(id: string, queue: Queue, together: readonly WaitingOperation[]): void {
    const now = this.#clock.monotonicMs();
    const batch = new AtomicBatch(together, () => this.#next(id, queue));
    batch.expire(now, true);
    if (batch.isEmpty) return batch.end();
    const longest = together.reduce((most, { deadlineMs }) => Math.max(most, deadlineMs - now), 0);
    this.#start(queue.key, batch, longest);
  }
}

/** How many operations from the head of the queue form the next batch. Two attempts with one legacy id cannot share one. */
function batchLength(waiting: readonly WaitingOperation[]): number {
  const ids = new Set<string>();
  for (const [i, { operation }] of waiting.entries()) {
    const { legacyId, wantsVersion } = operation;
    if (legacyId !== undefined) {
      if (ids.has(legacyId.text)) return i;
      ids.add(legacyId.text);
    }
    if (wantsVersion === true || i + 1 === BATCH_MAX) return i + 1;
  }
  return waiting.length;
}
