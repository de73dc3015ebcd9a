/**
 * Restores a failed storage engine: closes it, opens it and writes an fsynced probe, and retries until all three
 * succeed.
 *
 * The kernel reports a failed fsync only once, so later writes may seem to succeed. Only a new handle can be trusted, and only after a
 * successful fsync. Each attempt replays the log, so attempts back off. If the engine fails again soon after reopening,
 * as on a nearly full disk, the back-off continues where it left off.
 *
 * A removed directory or an unmounted disk looks like an empty store, so the owner checks the files before the open, and the content after it.
 */
import { messageOf } from '../../base/errors.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import { crashOnAssertion } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import type { StorageEngine } from '../../ports/storage-engine.ts';
import { SYNC_KEY } from '../keyspace.ts';

/** Delay before the first attempt, in milliseconds. It doubles after each failed attempt. */
export const REOPEN_DELAY_MS = 250;
/** The longest delay. An engine that works for this long also resets the back-off. */
export const REOPEN_DELAY_MS_MAX = 10_000;

export interface EngineReopenerOptions {
  readonly engine: StorageEngine;
  readonly clock: Clock;
  readonly log: Log;
  /** Rejects if the closed engine must not be opened. */
  readonly checkFiles: () => Promise<void>;
  /** Reads the store, before the probe. Rejects if it is not the expected one. */
  readonly load: () => Promise<void>;
  readonly onAttempt: () => void;
  readonly onAttemptFailed: () => void;
  /** The longest pause between two attempts. Default: {@link REOPEN_DELAY_MS_MAX}. */
  readonly delayMsMax?: number | undefined;
  /** Called when the engine works again. */
  readonly onReopen: () => void;
}

export class EngineReopener {
  readonly #options: EngineReopenerOptions;
  #timer: Timer | undefined;
  #attempt: Promise<void> | undefined;
  #isStopped = false;
  #delayMs = REOPEN_DELAY_MS;
  #reopenedAtMs = -Infinity;

  constructor(options: EngineReopenerOptions) {
    this.#options = options;
  }

  /** Schedules the first attempt after a failure. */
  start(): void {
    if (this.#isStopped) return;
    const workedForMs = this.#options.clock.monotonicMs() - this.#reopenedAtMs;
    if (workedForMs >= REOPEN_DELAY_MS_MAX) this.#delayMs = REOPEN_DELAY_MS;
    this.#schedule();
  }

  /** Stops retrying and waits for an attempt in flight. The engine may be left open or closed. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    if (this.#timer !== undefined) this.#options.clock.clearTimer(this.#timer);
    this.#timer = undefined;
    await this.#attempt;
  }

  #schedule(): void {
    this.#timer = this.#options.clock.setTimer(this.#delayMs, () => {
      this.#timer = undefined;
      this.#attempt = this.#try();
    });
    this.#delayMs = Math.min(this.#delayMs * 2, this.#options.delayMsMax ?? REOPEN_DELAY_MS_MAX);
  }

  async #try(): Promise<void> {
    const { engine, clock, log, checkFiles, load, onAttempt, onAttemptFailed, onReopen } = this.#options;
    onAttempt();
    try {
      await engine.close();
      await checkFiles();
      await engine.open();
      await load();
      await this.#probe();
    } catch (error) {
      crashOnAssertion(clock, error);
      onAttemptFailed();
      log.debug('the storage cannot be reopened yet', { error: messageOf(error) });
      if (!this.#isStopped) this.#schedule();
      return;
    }
    this.#reopenedAtMs = clock.monotonicMs();
    if (!this.#isStopped) onReopen();
  }

  #probe(): Promise<void> {
    return new Promise((resolve, reject) => {
      const batch = this.#options.engine.batch();
      batch.put(SYNC_KEY, new Uint8Array(0));
      batch.write(true, (error) => (error === undefined ? resolve() : reject(error)));
    });
  }
}
