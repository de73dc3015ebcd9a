/**
 * Time in an exploration. Nothing happens by itself: a timer runs when the exploration chooses it, at the earliest when
 * it is due, and all nodes share one monotonic time, which only that moves. Within one node timers run in order.
 */
import type { Clock, Timer } from '../../src/ports/clock.ts';
import { VIRTUAL_START_MS } from '../support/virtual-clock.ts';

/** The time of all nodes together, in milliseconds. */
export interface SharedTime {
  nowMs: number;
}

interface PendingTimer {
  readonly dueMs: number;
  readonly callback: () => void;
}

export class ExploredClock implements Clock {
  readonly #time: SharedTime;
  /** By due time, equal ones in the order in which they were set. */
  #timers: PendingTimer[] = [];
  #deferred: (() => void)[] = [];
  /** How far the wall clock is ahead of the true time. */
  skewMs = 0;

  constructor(time: SharedTime) {
    this.#time = time;
  }

  wallMs(): number {
    return Math.floor(VIRTUAL_START_MS + this.#time.nowMs + this.skewMs);
  }

  monotonicMs(): number {
    return this.#time.nowMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const pending = { dueMs: this.#time.nowMs + Math.max(0, delayMs), callback };
    let at = this.#timers.length;
    while (at > 0 && this.#timers[at - 1]!.dueMs > pending.dueMs) at--;
    this.#timers.splice(at, 0, pending);
    return { timer: pending };
  }

  clearTimer({ timer }: Timer): void {
    const at = this.#timers.indexOf(timer as PendingTimer);
    if (at >= 0) this.#timers.splice(at, 1);
  }

  defer(callback: () => void): void {
    this.#deferred.push(callback);
  }

  /** When the next timer is due; Infinity when there is none. */
  get nextDueMs(): number {
    return this.#timers[0]?.dueMs ?? Infinity;
  }

  /** Runs the next timer. Time passes until it is due, if it is not yet. */
  runTimer(): void {
    const next = this.#timers.shift()!;
    this.#time.nowMs = Math.max(this.#time.nowMs, next.dueMs);
    next.callback();
  }

  /** Whether something waits for the end of the turn of the event loop. */
  get isWithinTurn(): boolean {
    return this.#deferred.length > 0;
  }

  /** Ends the turn: runs what was deferred. What that defers belongs to the next one. */
  endTurn(): void {
    const deferred = this.#deferred;
    this.#deferred = [];
    for (const callback of deferred) callback();
  }

  /** The program is gone: nothing that it had planned happens any more. */
  kill(): void {
    this.#timers = [];
    this.#deferred = [];
  }
}
