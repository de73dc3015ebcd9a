/**
 * Bounds the pages that requests keep. A request learns of its pages level by level, so it waits for more while it holds
 * some. One request at a time may therefore exceed the limit, which rules out a deadlock.
 */
import { definite } from '../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import { type MemoryBudget, overdueError } from '../../scheduling/memory/budget.ts';

/** Enough for a few paths through a tree. Such requests have a limit of their own, and never wait behind large ones. */
const SMALL_BYTES_MAX = 64 * 1024;
const WAITERS_MAX = 10_000;

/** What one scope has paid for. Only {@link ScopeMemory} changes it. */
export interface Holding {
  bytes: number;
  smallBytes: number;
  isReleased: boolean;
}

interface Waiter {
  readonly holding: Holding;
  readonly bytes: number;
  readonly resume: () => void;
}

export class ScopeMemory {
  readonly #clock: Clock;
  readonly #budget: MemoryBudget;
  readonly #waiters = new Set<Waiter>();
  #smallBytes = 0;
  #largeBytes = 0;
  #overdrawing: Holding | undefined;

  constructor(clock: Clock, budget: MemoryBudget) {
    this.#clock = clock;
    this.#budget = budget;
  }

  tryReserve(holding: Holding, bytes: number): boolean {
    const { limitBytes, requestBytesMax } = this.#budget.ledger;
    if (holding.isReleased || holding.bytes + bytes > requestBytesMax) return false;
    const isSmall = holding.bytes + bytes <= SMALL_BYTES_MAX && this.#smallBytes + bytes <= limitBytes / 8;
    if (!isSmall && holding !== this.#overdrawing && (this.#waiters.size > 0 || !this.#fits(bytes)))
      return false;
    this.#add(holding, bytes, isSmall);
    return true;
  }

  /** Reserves nothing for a holding that is released meanwhile. @throws KvError `TOO_LARGE` or `BUSY`, definite. */
  async reserve(holding: Holding, bytes: number): Promise<void> {
    const { requestBytesMax } = this.#budget.ledger;
    if (holding.bytes + bytes > requestBytesMax) {
      const advice = 'ask for less at a time, or raise --max-memory';
      throw definite(
        'TOO_LARGE',
        `one request may read at most ${requestBytesMax} bytes of collections on this node; ${advice}`,
      );
    }
    if (this.tryReserve(holding, bytes)) return;
    if (this.#waiters.size >= WAITERS_MAX)
      throw definite('BUSY', 'too many requests are waiting for large collections; try again after a pause');
    await this.#wait(holding, bytes);
  }

  release(holding: Holding): void {
    if (holding.isReleased) return;
    holding.isReleased = true;
    if (holding.bytes === 0) return;
    this.#smallBytes -= holding.smallBytes;
    this.#largeBytes -= holding.bytes - holding.smallBytes;
    this.#budget.addKept(-holding.bytes);
    if (this.#overdrawing === holding) this.#overdrawing = undefined;
    this.#serve();
  }

  #wait(holding: Holding, bytes: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.setTimer(REQUEST_TIMEOUT_MS_MAX, () => {
        this.#waiters.delete(waiter);
        reject(overdueError());
        this.#serve();
      });
      const resume = (): void => {
        this.#clock.clearTimer(timer);
        resolve();
      };
      const waiter = { holding, bytes, resume };
      this.#waiters.add(waiter);
      this.#serve();
      if (this.#waiters.has(waiter)) this.#budget.counters.waits++;
    });
  }

  #serve(): void {
    for (const waiter of this.#waiters) {
      if (waiter.holding.isReleased || this.#fits(waiter.bytes)) this.#grant(waiter);
      else if (this.#overdrawing !== undefined) return;
      else {
        this.#overdrawing = waiter.holding;
        // A transaction may wait for the pages of several keys, and ends only once it has them all.
        for (const each of this.#waiters) if (each.holding === waiter.holding) this.#grant(each);
      }
    }
  }

  #grant(waiter: Waiter): void {
    this.#waiters.delete(waiter);
    if (!waiter.holding.isReleased) this.#add(waiter.holding, waiter.bytes, false);
    waiter.resume();
  }

  #fits(bytes: number): boolean {
    return this.#largeBytes + bytes <= this.#budget.ledger.limitBytes / 4;
  }

  #add(holding: Holding, bytes: number, isSmall: boolean): void {
    holding.bytes += bytes;
    if (isSmall) {
      holding.smallBytes += bytes;
      this.#smallBytes += bytes;
    } else this.#largeBytes += bytes;
    this.#budget.addKept(bytes);
  }
}
