/**
 * Locks, implemented as keys with a TTL. The value is a random holder id. It prevents one holder from releasing
 * another's lock, and lets a client check whether it acquired the lock after a lost reply.
 *
 * A holder can keep running after its lock expires, because of a stall or clock skew between nodes. Each lock therefore
 * has a fencing token, which increases with every holder, for the protected resource to check.
 */
import '../async-dispose.ts';
import { type BytesLike, copyBytes, equalBytes, toBytes } from '../../base/bytes.ts';
import { definite, KvError } from '../../base/errors.ts';
import type { Random } from '../../ports/random.ts';
import type { Version } from '../../version/version.ts';
import { traceMethods } from '../diagnostics/traced-methods.ts';
import {
  expiryOf,
  type LockOptions,
  type OperationOptions,
  type ReplaceOptions,
  waitOr,
} from '../options/options.ts';
import type { CallOrder } from '../order/call-order.ts';
import { keyBytes } from '../requests/operations.ts';
import type { Entry } from '../requests/replies.ts';
import { type LockWaitPorts, untilAcquired } from './lock-wait.ts';

/** The client functions that locks use. */
export interface LockPorts extends LockWaitPorts {
  readonly client: LockWaitPorts['client'] & {
    setIfAbsent(key: BytesLike, value: BytesLike, options: ReplaceOptions): Promise<Version | null>;
    updateBuffer(
      key: BytesLike,
      change: (value: Uint8Array | null) => Uint8Array | null | undefined,
      options: ReplaceOptions,
    ): Promise<unknown>;
  };
  readonly order: Pick<CallOrder, 'asRenewal'>;
  readonly entryOf: (key: BytesLike, options: OperationOptions) => Promise<Entry | null>;
}

const ENDED = Number.NEGATIVE_INFINITY;

/** An acquired lock, returned by the client's `lock` method. */
export class Lock {
  /**
   * A fencing token, which increases with every holder of this key. Send it with each write to the protected resource,
   * and have the resource reject tokens below the highest it has seen. A holder whose lock has expired then cannot
   * overwrite its successor's work.
   */
  readonly token: number;
  readonly #key: Uint8Array;
  readonly #holder: Uint8Array;
  readonly #options: LockOptions;
  readonly #ports: LockPorts;
  #endsAtMs: number;
  /** A reply has confirmed that this holder no longer has the lock. */
  #isGone = false;
  /** Writes that have no reply yet. Each may already have taken effect. */
  readonly #inFlight = new Set<{ readonly endsAtMs: number }>();
  /** Those writes began with an `extend`, which must not wait for other calls. They share one line, to keep their own order. */
  #isRenewing = false;

  static {
    traceMethods(Lock.prototype, {
      prefix: 'lock.',
      names: ['extend', 'release'],
      diagnosticsOf: (lock) => lock.#ports.diagnostics,
      keyOf: (lock) => lock.#key,
    });
  }

  /** @param held `endsAtMs` is on the monotonic clock. */
  constructor(
    key: Uint8Array,
    holder: Uint8Array,
    held: { readonly token: number; readonly endsAtMs: number },
    options: LockOptions,
    ports: LockPorts,
  ) {
    this.token = held.token;
    this.#endsAtMs = held.endsAtMs;
    this.#key = key;
    this.#holder = holder;
    this.#options = options;
    this.#ports = ports;
  }

  /**
   * A lower bound on the remaining TTL in ms, by this process's clock; 0 once the lock may be lost. A `release` or a
   * shorter `extend` counts from the moment of the call, unless it fails definitely.
   */
  get leftMs(): number {
    let endsAtMs = this.#endsAtMs;
    for (const request of this.#inFlight) endsAtMs = Math.min(endsAtMs, request.endsAtMs);
    return Math.max(0, endsAtMs - this.#ports.clock.monotonicMs());
  }

  /**
   * Resets the TTL to `ttlMs` (by default, the original TTL), counted from the moment of the call. Resolves with false
   * if the lock may be lost: it had expired or was released, or the reply arrived after the new TTL had run out.
   */
  async extend(ttlMs: number = this.#options.ttlMs): Promise<boolean> {
    const endsAtMs = this.#ports.clock.monotonicMs() + expiryOf({ ttlMs });
    return (await this.#replace(this.#holder, { ttlMs }, endsAtMs)) && this.leftMs > 0;
  }

  /** Releases the lock. Resolves with false if it was already lost. */
  release(): Promise<boolean> {
    return this.#replace(null, {}, ENDED);
  }

  /**
   * Releases the lock at the end of an `await using` block, unless it is already released. It ignores the lock's
   * `signal`, because an abort is a common reason to leave the block.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#isGone) return;
    const release = () => this.#replace(null, { signal: undefined }, ENDED);
    await (this.#ports.diagnostics?.trace('lock.release', this.#key, release) ?? release());
  }

  /**
   * Replaces the value if this holder still owns the lock.
   * @param endsAtMs the earliest expiry of the lock if the write takes effect (monotonic).
   */
  async #replace(
    value: Uint8Array | null,
    overrides: Pick<ReplaceOptions, 'ttlMs' | 'signal'>,
    endsAtMs: number,
  ): Promise<boolean> {
    const { timeoutMs, signal } = this.#options;
    const change = (found: Uint8Array | null) =>
      found !== null && equalBytes(found, this.#holder) ? value : undefined;
    const options = { timeoutMs, signal, ...overrides };
    const request = { endsAtMs };
    const { client, order } = this.#ports;
    const update = () => client.updateBuffer(this.#key, change, options);
    if (this.#inFlight.size === 0) this.#isRenewing = value !== null;
    this.#inFlight.add(request);
    try {
      const wasHeld = (await (this.#isRenewing ? order.asRenewal(update) : update())) !== undefined;
      this.#endsAtMs = wasHeld ? endsAtMs : ENDED;
      this.#isGone ||= !wasHeld || value === null;
      return wasHeld;
    } catch (error) {
      if (!(error instanceof KvError && error.definite)) this.#endsAtMs = Math.min(this.#endsAtMs, endsAtMs);
      throw error;
    } finally {
      this.#inFlight.delete(request);
    }
  }
}

/** Acquires a lock, or returns null if it is still held after `waitMs`. @throws KvError */
export async function acquireLock(
  givenKey: BytesLike,
  options: LockOptions,
  ports: LockPorts,
): Promise<Lock | null> {
  const key = copyBytes(keyBytes(givenKey));
  const { clock, random } = ports;
  const ttlMs = expiryOf({ ttlMs: options.ttlMs });
  if (ttlMs === 0) throw definite('BAD_REQUEST', 'lock requires ttlMs, the time until the lock expires');
  const limits = { waitMs: waitOr(options.waitMs), signal: options.signal };
  const holder = newHolderId(random);
  return untilAcquired(key, limits, ports, async () => {
    const endsAtMs = clock.monotonicMs() + ttlMs;
    const version = await tryOnce(key, holder, options, ports);
    if (version === null || clock.monotonicMs() >= endsAtMs) return null;
    return new Lock(key, holder, { token: version.time, endsAtMs }, options, ports);
  });
}

export function newHolderId(random: Random): Uint8Array {
  return toBytes([0, 0, 0, 0].map(() => random.u32().toString(16).padStart(8, '0')).join(''));
}

async function tryOnce(
  key: Uint8Array,
  holder: Uint8Array,
  { ttlMs, timeoutMs, signal }: LockOptions,
  { client, entryOf }: LockPorts,
): Promise<Version | null> {
  try {
    return await client.setIfAbsent(key, holder, { ttlMs, timeoutMs, signal });
  } catch (error) {
    if (!(error instanceof KvError) || error.definite || signal?.aborted) throw error;
    // The write may have taken effect. The holder id is unique, so reading it back proves that it did.
    const entry = await entryOf(key, { timeoutMs, signal }).catch(() => null);
    if (entry === null || !equalBytes(entry.value, holder)) throw error;
    return entry.version;
  }
}
