/** Reports watched keys when they or their fields expire, because no replica stores anything at that moment. A binary heap with one timer. */
import type { Clock, Timer } from '../../../ports/clock.ts';

/** The wall clock may jump, so the timer checks it at least this often. */
const TIMER_MS_MAX = 500;

export interface Expiring {
  readonly key: string;
  /** −1 while it is not in the heap. */
  heapIndex: number;
}

interface Expiry {
  readonly atMs: number;
  readonly entry: Expiring;
  readonly onExpired: (key: string) => void;
}

export class Expiries {
  readonly #clock: Clock;
  readonly #heap: Expiry[] = [];
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Replaces the entry's previous expiry. @param atMs 0 for none. */
  set(entry: Expiring, atMs: number, onExpired: (key: string) => void): void {
    this.delete(entry);
    if (atMs === 0) return;
    this.#settle({ atMs, entry, onExpired }, this.#heap.length);
    if (entry.heapIndex === 0) this.#arm();
  }

  delete(entry: Expiring): void {
    const index = entry.heapIndex;
    if (index < 0) return;
    entry.heapIndex = -1;
    const last = this.#heap.pop()!;
    if (index < this.#heap.length) this.#settle(last, index);
    if (this.#heap.length === 0) this.#arm();
  }

  /** Reports the expiries that have passed, without waiting for the timer. */
  reportDue(): void {
    const nowMs = this.#clock.wallMs();
    while (this.#heap.length > 0 && this.#heap[0]!.atMs <= nowMs) {
      const { entry, onExpired } = this.#heap[0]!;
      this.delete(entry);
      onExpired(entry.key);
    }
    this.#arm();
  }

  #arm(): void {
    const clock = this.#clock;
    if (this.#timer !== undefined) clock.clearTimer(this.#timer);
    this.#timer = undefined;
    if (this.#heap.length === 0) return;
    const delayMs = Math.min(Math.max(1, this.#heap[0]!.atMs - clock.wallMs()), TIMER_MS_MAX);
    this.#timer = clock.setTimer(delayMs, () => this.#onTimer());
  }

  #onTimer(): void {
    this.#timer = undefined;
    this.reportDue();
  }

  /** Puts an expiry into the hole at `index`, and moves it up or down until the heap is in order. */
  #settle(expiry: Expiry, index: number): void {
    const heap = this.#heap;
    let at = index;
    while (at > 0 && heap[(at - 1) >>> 1]!.atMs > expiry.atMs) at = this.#move((at - 1) >>> 1, at);
    for (let child = 2 * at + 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && heap[child + 1]!.atMs < heap[child]!.atMs) child++;
      if (heap[child]!.atMs >= expiry.atMs) break;
      at = this.#move(child, at);
    }
    heap[at] = expiry;
    expiry.entry.heapIndex = at;
  }

  /** @returns the new hole. */
  #move(from: number, to: number): number {
    const expiry = this.#heap[from]!;
    this.#heap[to] = expiry;
    expiry.entry.heapIndex = to;
    return from;
  }
}
