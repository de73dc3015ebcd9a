/** A table that forgets its entries after a fixed time, or earlier when it is full. */
import { RecencyMap } from '../../../base/recency-map.ts';
import type { Clock } from '../../../ports/clock.ts';

/** About the memory of a report, or of an entry that describes one. */
export function entryBytes(key: string): number {
  return 400 + key.length;
}

export class RecentTable<V> {
  readonly #entries = new RecencyMap<string, { readonly value: V; readonly untilMs: number }>();
  readonly #clock: Clock;
  readonly #lifetimeMs: number;
  readonly #bytesMax: number;
  readonly #onForgotten: ((value: V) => void) | undefined;
  #bytes = 0;

  constructor(clock: Clock, lifetimeMs: number, bytesMax: number, onForgotten?: (value: V) => void) {
    this.#clock = clock;
    this.#lifetimeMs = lifetimeMs;
    this.#bytesMax = bytesMax;
    this.#onForgotten = onForgotten;
  }

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  get(key: string): V | undefined {
    return this.#entries.get(key)?.value;
  }

  set(key: string, value: V): void {
    if (!this.#entries.has(key)) this.#bytes += entryBytes(key);
    this.#entries.set(key, { value, untilMs: this.#clock.monotonicMs() + this.#lifetimeMs });
    while (this.#bytes > this.#bytesMax) this.#forgetOldest();
  }

  delete(key: string): void {
    if (this.#entries.has(key)) this.#bytes -= entryBytes(key);
    this.#entries.delete(key);
  }

  *values(): Generator<V> {
    for (const { value } of this.#entries.values()) yield value;
  }

  onTick(nowMs: number): void {
    while ((this.#entries.oldest?.value.untilMs ?? Infinity) <= nowMs) this.#forgetOldest();
  }

  #forgetOldest(): void {
    const { key, value } = this.#entries.oldest!;
    this.delete(key);
    this.#onForgotten?.(value.value);
  }
}
