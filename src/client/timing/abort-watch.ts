/**
 * Watches abort signals with one listener per signal, however many operations share it. Node warns of a leak when a
 * signal has more than ten listeners.
 */

interface Watched<T> {
  readonly items: Set<T>;
  readonly listener: () => void;
}

export class AbortWatch<T> {
  readonly #watched = new Map<AbortSignal, Watched<T>>();
  readonly #onAbort: (item: T) => void;

  constructor(onAbort: (item: T) => void) {
    this.#onAbort = onAbort;
  }

  /**
   * Reports `item` when `signal` fires. The signal must not have fired yet, and the caller removes the item when it
   * completes.
   */
  add(signal: AbortSignal, item: T): void {
    let watched = this.#watched.get(signal);
    if (watched === undefined) {
      watched = { items: new Set(), listener: () => this.#fire(signal) };
      this.#watched.set(signal, watched);
      signal.addEventListener('abort', watched.listener);
    }
    watched.items.add(item);
  }

  remove(signal: AbortSignal, item: T): void {
    const watched = this.#watched.get(signal);
    if (watched === undefined) return;
    watched.items.delete(item);
    if (watched.items.size > 0) return;
    this.#watched.delete(signal);
    signal.removeEventListener('abort', watched.listener);
  }

  #fire(signal: AbortSignal): void {
    const items = this.#watched.get(signal)?.items ?? new Set<T>();
    // Aborting one item may complete others and remove them from the set.
    for (const item of [...items]) if (items.has(item)) this.#onAbort(item);
  }
}
