/** A lock that renews itself: a tenure of one key, which it creates. The leader of an election holds one too. */
import '../async-dispose.ts';
import { type BytesLike, copyBytes } from '../../base/bytes.ts';
import { asKvError, definite, type KvError } from '../../base/errors.ts';
import { traceMethods } from '../diagnostics/traced-methods.ts';
import { type LeaseSettings, leaseSettingsOf, type RenewingLockOptions } from '../options/lease-options.ts';
import { signalOf, waitOr } from '../options/options.ts';
import { newHolderId } from '../recipes/lock.ts';
import { untilAcquired, type WaitLimits } from '../recipes/lock-wait.ts';
import { keyBytes } from '../requests/operations.ts';
import { showKey } from '../transport/errors.ts';
import type { LeasePorts } from './ports.ts';
import { type OwnedKey, orExpire, Tenure } from './tenure.ts';

/** Returned by `lock` with `renew: true`, and by an election's `campaign`. */
export class RenewingLock {
  /**
   * A fencing token, which increases with every holder of this key, and which renewals do not change. Have the protected
   * resource reject tokens below the highest that it has seen.
   */
  readonly token: number;
  /**
   * Aborts when the lock may be lost. Its reason is a KvError: `TIMEOUT` if the lock was not renewed for four fifths of
   * the TTL, `CONFLICT` if its key was replaced or has vanished, `PROTOCOL` if another cluster has replaced the
   * client's, or `CLOSED`.
   */
  readonly signal: AbortSignal;
  readonly #tenure: Tenure;
  #owned: OwnedKey | undefined;

  static {
    traceMethods(RenewingLock.prototype, {
      prefix: 'lock.',
      names: ['release'],
      diagnosticsOf: (lock) => lock.#tenure.diagnostics,
      keyOf: (lock) => lock.#owned?.key,
      runsCallbacks: true,
    });
  }

  constructor(tenure: Tenure, owned: OwnedKey) {
    this.token = owned.version.time;
    this.signal = tenure.signal;
    this.#tenure = tenure;
    this.#owned = owned;
  }

  /** Aborts the signal, and then releases the lock. Resolves with false if it was already lost or released. */
  async release(): Promise<boolean> {
    if (this.#owned === undefined) return false;
    this.#tenure.end(definite('CLOSED', `${showKey(this.#owned.key)} was released`));
    const wasHeld = await this.#tenure.delete(this.#owned);
    this.#owned = undefined;
    return wasHeld;
  }

  /** Releases the lock at the end of an `await using` block. If that fails, the lock is left to expire. */
  [Symbol.asyncDispose](): Promise<void> {
    return orExpire(this.release());
  }
}

interface Acquisition extends WaitLimits {
  readonly key: Uint8Array;
  readonly value: BytesLike;
  readonly settings: LeaseSettings;
}

export function acquireRenewingLock(
  key: BytesLike,
  options: RenewingLockOptions,
  ports: LeasePorts,
): Promise<RenewingLock | null> {
  const acquisition = {
    key: copyBytes(keyBytes(key)),
    value: newHolderId(ports.random),
    settings: leaseSettingsOf(options),
    waitMs: waitOr(options.waitMs),
    signal: signalOf(options),
  };
  return acquireKey(acquisition, ports);
}

/**
 * Creates a key once it is absent, and waits through outages too. If an attempt takes effect without a reply, its key is
 * never renewed, and the waiter outlasts it like any other.
 *
 * @returns null if the key is still held after `waitMs`.
 * @throws KvError if a retry cannot help, or the last attempt failed.
 */
export async function acquireKey(acquisition: Acquisition, ports: LeasePorts): Promise<RenewingLock | null> {
  let failure: KvError | undefined;
  const lock = await untilAcquired(acquisition.key, acquisition, ports, () => {
    failure = undefined;
    return tryOnce(acquisition, ports).catch((error: unknown) => {
      failure = asKvError(error);
      const final = ports.dispatcher.finalError(failure);
      if (final !== undefined) throw final;
      return null;
    });
  });
  if (failure !== undefined) throw failure;
  return lock;
}

/** The write does not get the signal: without its reply, the key could not be deleted and would block others for a TTL. */
async function tryOnce(
  { key, value, settings, signal }: Acquisition,
  ports: LeasePorts,
): Promise<RenewingLock | null> {
  const requireWanted = (): void => {
    if (signal?.aborted) throw definite('ABORTED', `the wait for ${showKey(key)} was aborted`, signal.reason);
  };
  requireWanted();
  const tenure = new Tenure(settings, ports);
  let lock: RenewingLock | undefined;
  try {
    const owned = await tenure.take(key, value, 'absent');
    if (owned === null) return null;
    if (signal?.aborted || tenure.signal.aborted) await orExpire(tenure.delete(owned));
    requireWanted();
    tenure.signal.throwIfAborted();
    lock = new RenewingLock(tenure, owned);
    return lock;
  } finally {
    if (lock === undefined) tenure.end(definite('CLOSED', 'the lock was not acquired'));
  }
}
