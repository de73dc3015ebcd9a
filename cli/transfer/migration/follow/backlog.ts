/**
 * The keys that have to be copied again. A key is copied whole, so a large one waits until it has stopped changing, or until the
 * cut-over. Otherwise one busy list would keep the source and the copier occupied, and still be stale.
 */
import type { Clock } from '../../../../src/ports/clock.ts';
import { idOf, type StoreKey } from '../store.ts';

const LARGE_BYTES_MIN = 64 * 1024;
/** A large key must stay unchanged for a second per megabyte. */
const BYTES_PER_QUIET_MS = 1000;

export class Backlog {
  readonly #clock: Clock;
  readonly #keys = new Map<string, { readonly key: StoreKey; readonly dueMs: number }>();
  readonly #largeSizes = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The large keys that wait. */
  get large(): { readonly keys: number; readonly bytes: number } {
    const sizes = [...this.#largeSizes].flatMap(([id, bytes]) => (this.#keys.has(id) ? [bytes] : []));
    return { keys: sizes.length, bytes: sizes.reduce((sum, bytes) => sum + bytes, 0) };
  }

  add(key: StoreKey, delayMs = 0): void {
    const id = idOf(key);
    const quietMs = (this.#largeSizes.get(id) ?? 0) / BYTES_PER_QUIET_MS;
    this.#keys.set(id, { key, dueMs: this.#clock.monotonicMs() + Math.max(delayMs, quietMs) });
  }

  setSize(key: StoreKey, bytes: number): void {
    if (bytes >= LARGE_BYTES_MIN) this.#largeSizes.set(idOf(key), bytes);
    else if (this.#largeSizes.size > 0) this.#largeSizes.delete(idOf(key));
  }

  /** Removes the keys that are due, or all. */
  take(isAll: boolean): StoreKey[] {
    const nowMs = this.#clock.monotonicMs();
    const due = [...this.#keys].filter(([, { dueMs }]) => isAll || dueMs <= nowMs);
    for (const [id] of due) this.#keys.delete(id);
    return due.map(([, { key }]) => key);
  }
}
