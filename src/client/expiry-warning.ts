/**
 * Warns of an `expiresAtMs` that was probably given in seconds. It is a valid time in the past, so the write succeeds and
 * the key is gone. It is not an error, because programs may pass such a time to expire a key on purpose.
 */
import { TIMESTAMP_MS_MIN } from '../base/limits.ts';

export class ExpiryWarning {
  /** Cleared by the first warning, so that a loop does not flood the log. */
  #warn: ((message: string) => void) | undefined;

  constructor(warn: ((message: string) => void) | undefined) {
    this.#warn = warn;
  }

  /** @param options not validated yet. */
  check(options: object): void {
    const time = (options as { readonly expiresAtMs?: unknown } | null)?.expiresAtMs;
    if (typeof time !== 'number' || !(time >= 1 && time < TIMESTAMP_MS_MIN)) return;
    this.#warn?.(
      `expiresAtMs is ${time}, which looks like seconds or a duration, so the key expires at once: ` +
        'pass milliseconds since 1970, or use ttlMs',
    );
    this.#warn = undefined;
  }
}
