/**
 * Resolves host names so that a slow name does not hold up the others.
 *
 * `dns.lookup` blocks a thread of libuv's pool and cannot be cancelled. libuv gives such calls half of the pool, which
 * is two threads by default, and queues the rest in order (`slow_work_thread_threshold` in its `threadpool.c`). Without
 * the rules below, the retries for one slow name would fill that queue:
 *
 * - A name has at most one lookup, which all callers share, and which outlives those that give up.
 * - Names that are known to be slow leave one of the threads to the others.
 * - Every call asks the system again, but settles for a recent answer if the new one is slow to arrive. A retry
 *   therefore succeeds even if its timeout is shorter than a lookup.
 */
import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import { threadPoolSize } from './thread-pool.ts';

export type LookupCallback = (error: Error | null, addresses: LookupAddress[]) => void;

export interface ResolverLimits {
  /** How many lookups the system runs at once. */
  readonly threads: number;
  /** A lookup that takes longer than this is slow. */
  readonly slowMs: number;
  /** How long the outcome of a lookup is remembered. */
  readonly rememberMs: number;
}

interface Lookup {
  readonly key: string;
  readonly host: string;
  readonly options: LookupOptions;
  readonly callbacks: Set<LookupCallback>;
  /** The previous lookup of the name was slow. */
  readonly wasSlow: boolean;
}

interface Outcome {
  /** Undefined if the lookup failed. */
  readonly addresses: LookupAddress[] | undefined;
  readonly wasSlow: boolean;
  readonly atMs: number;
}

function systemLimits(): ResolverLimits {
  return { threads: Math.ceil(threadPoolSize() / 2), slowMs: 250, rememberMs: 60_000 };
}

export class NameResolver {
  readonly #limits: ResolverLimits;
  /** Queued and running lookups, oldest first. */
  readonly #lookups = new Map<string, Lookup>();
  /** Running lookups, with their start times. */
  readonly #running = new Map<Lookup, number>();
  /** Oldest first. */
  readonly #outcomes = new Map<string, Outcome>();

  constructor(limits = systemLimits()) {
    this.#limits = limits;
  }

  /**
   * Calls `done` once, and never synchronously, with all addresses of the host.
   * @returns a function that withdraws the call.
   */
  resolve(host: string, { family = 0, hints = 0 }: LookupOptions, done: LookupCallback): () => void {
    this.#forgetOldOutcomes();
    const key = `${family} ${hints} ${host}`;
    const { addresses: recent, wasSlow = false } = this.#outcomes.get(key) ?? {};
    const lookup = this.#lookups.get(key) ?? {
      key,
      host,
      options: { family, hints },
      callbacks: new Set(),
      wasSlow,
    };
    const withdraw = (): void => {
      clearTimeout(fallback);
      lookup.callbacks.delete(callback);
    };
    const callback: LookupCallback = (error, addresses) => {
      withdraw();
      done(error, addresses);
    };
    const fallback = recent && setTimeout(() => callback(null, recent), this.#limits.slowMs);
    lookup.callbacks.add(callback);
    this.#lookups.set(key, lookup);
    this.#startQueued();
    return withdraw;
  }

  #forgetOldOutcomes(): void {
    const oldestMs = performance.now() - this.#limits.rememberMs;
    for (const [key, { atMs }] of this.#outcomes) {
      if (atMs > oldestMs) return;
      this.#outcomes.delete(key);
    }
  }

  #startQueued(): void {
    for (const lookup of this.#lookups.values()) {
      if (this.#running.size >= this.#limits.threads) return;
      if (!this.#running.has(lookup) && (!lookup.wasSlow || this.#hasThreadForSlowName()))
        this.#start(lookup);
    }
  }

  #hasThreadForSlowName(): boolean {
    const slow = [...this.#running].filter(([lookup, startMs]) => lookup.wasSlow || this.#isSlow(startMs));
    return slow.length < Math.max(1, this.#limits.threads - 1);
  }

  #isSlow(startMs: number): boolean {
    return performance.now() - startMs > this.#limits.slowMs;
  }

  #start(lookup: Lookup): void {
    const { key, host, options, callbacks } = lookup;
    const startMs = performance.now();
    this.#running.set(lookup, startMs);
    const onEnd: LookupCallback = (error, addresses) => {
      this.#running.delete(lookup);
      this.#lookups.delete(key);
      this.#outcomes.delete(key);
      this.#outcomes.set(key, {
        addresses: error === null ? addresses : undefined,
        wasSlow: this.#isSlow(startMs),
        atMs: performance.now(),
      });
      this.#startQueued();
      for (const callback of callbacks) callback(error, addresses);
    };
    try {
      dns.lookup(host, { ...options, all: true }, onEnd);
    } catch (error) {
      // Node throws for some malformed names.
      process.nextTick(onEnd, error, []);
    }
  }
}
