/**
 * The attempts to acquire a held lock. While a watch shows the lock as held, the waiter sends nothing.
 * At all other times it polls: before the first event, after it has lost a race, and where watches are unavailable.
 */

import type { Clock } from '../../ports/clock.ts';
import type { Random } from '../../ports/random.ts';
import type { Diagnostics } from '../diagnostics/diagnostics.ts';
import type { WatchOptions } from '../options/options.ts';
import type { Pauses } from '../timing/pauses.ts';
import { retryDelayMs } from '../transport/retry.ts';
import type { Watch } from '../watch/watch-stream.ts';

/** A waiter makes an attempt this often even if it has seen no release, in case its watch is between nodes. */
const QUIET_MS_MAX = 10_000;

export interface LockWaitPorts {
  readonly client: { watch(key: Uint8Array, options: WatchOptions): Watch };
  readonly clock: Clock;
  readonly diagnostics: Diagnostics | undefined;
  readonly pauses: Pauses;
  readonly random: Random;
}

export interface WaitLimits {
  readonly waitMs: number;
  /** Cuts a pause short. The next attempt must report the abort. */
  readonly signal: AbortSignal | undefined;
}

/** Repeats `attempt` whenever the key may be free. Resolves with its first result, or with null after `waitMs`. */
export async function untilAcquired<T>(
  key: Uint8Array,
  { waitMs, signal }: WaitLimits,
  ports: LockWaitPorts,
  attempt: () => Promise<T | null>,
): Promise<T | null> {
  const { clock, random } = ports;
  const deadlineMs = clock.monotonicMs() + waitMs;
  let wait: LockWait | undefined;
  try {
    for (let attempts = 1; ; attempts++) {
      const acquired = await attempt();
      if (acquired !== null) return acquired;
      const pauseMs = retryDelayMs(attempts, random);
      if (clock.monotonicMs() + pauseMs > deadlineMs) return null;
      wait ??= new LockWait(key, signal, ports);
      await wait.untilFree(pauseMs, deadlineMs);
    }
  } finally {
    wait?.close();
  }
}

class LockWait {
  readonly #watch: Watch;
  readonly #clock: Clock;
  readonly #pauses: Pauses;
  readonly #signal: AbortSignal | undefined;
  #isWatching = true;
  #isHeld = false;
  #interrupt: AbortController | undefined;

  constructor(key: Uint8Array, signal: AbortSignal | undefined, { client, clock, pauses }: LockWaitPorts) {
    this.#watch = client.watch(key, { values: false, signal });
    this.#signal = signal;
    this.#clock = clock;
    this.#pauses = pauses;
    void this.#follow();
  }

  /** Resolves when the lock may be free, at `deadlineMs` (monotonic), or when the signal fires. */
  async untilFree(pollMs: number, deadlineMs: number): Promise<void> {
    if (!this.#isWatching) return this.#pauses.wait(pollMs, this.#signal);
    this.#interrupt = new AbortController();
    const { signal } = this.#interrupt;
    await this.#pauses.wait(pollMs, signal);
    const quietMs = Math.min(QUIET_MS_MAX, deadlineMs - this.#clock.monotonicMs());
    if (this.#isHeld && quietMs > 0) await this.#pauses.wait(quietMs, signal);
  }

  close(): void {
    this.#watch.close();
  }

  async #follow(): Promise<void> {
    try {
      for await (const { type } of this.#watch) this.#onState(type !== null);
    } catch {
      // The waiter polls instead. If the cause also affects its attempts, the next one reports it.
    }
    this.#isWatching = false;
    this.#onState(false);
  }

  #onState(isHeld: boolean): void {
    this.#isHeld = isHeld;
    if (!isHeld) this.#interrupt?.abort();
  }
}
