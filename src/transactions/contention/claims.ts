/**
 * The claims in force on this node. A transaction that keeps losing to other writes *claims* its keys on all members,
 * which then hold back their clients' single-key writes to those keys for a moment. One that lists keys claims their patterns,
 * which holds back other transactions too.
 */

import { copyBytes } from '../../base/bytes.ts';
import { KEY_HELD } from '../../base/errors.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import type { RoundTrips } from '../../replication/round-trips.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { RequestTerms } from '../../scheduling/request-terms.ts';
import { Deadline } from '../deadline.ts';
import { Deferral } from './deferral.ts';
import type { HolderWaits } from './holder-waits.ts';
import { LargeClaims } from './large-claims.ts';
import { matcherOf, type Pattern } from './patterns.ts';

/** A claim ends by itself this long after its last renewal, in case its transaction has died. */
const CLAIM_MS = 1000;
/** The time between the renewals of a claim or a turn. */
export const RENEW_MS = 300;
/** Beyond this much memory, further writes are not held back. */
const HELD_BYTES_MAX = 32 * 1024 * 1024;
const WRITE_OVERHEAD_BYTES = 1024;

interface Claim {
  readonly hashes: Set<number>;
  readonly ended: Promise<void>;
  readonly end: () => void;
  timer?: Timer;
}

export class Claims {
  readonly large: LargeClaims;
  readonly #clock: Clock;
  readonly #roundTrips: RoundTrips;
  readonly #waits: HolderWaits;
  readonly #byName = new Map<string, Claim>();
  readonly #byHash = new Map<number, Set<Claim>>();
  /** The claims that have patterns. */
  readonly #matchers = new Map<Claim, (key: Uint8Array) => boolean>();
  readonly #deferral = new Deferral();
  #heldBytes = 0;

  constructor({ clock, roundTrips }: { clock: Clock; roundTrips: RoundTrips }, waits: HolderWaits) {
    this.#roundTrips = roundTrips;
    this.#waits = waits;
    this.#clock = clock;
    this.large = new LargeClaims(clock);
  }

  get isEmpty(): boolean {
    return this.#byHash.size === 0 && !this.holdsTransactions;
  }

  /** Whether any claim may hold back a transaction. */
  get holdsTransactions(): boolean {
    return this.#matchers.size > 0 || !this.large.isEmpty;
  }

  /** Whether tombstone GC should wait. It would make the validation of a listing fail. */
  get defersCollection(): boolean {
    return (
      this.large.defersCollection ||
      (this.#matchers.size > 0 && this.#deferral.extend(this.#clock.monotonicMs()))
    );
  }

  /** Resolves when a present claim whose patterns match the key has ended. Undefined if there is none. */
  patternEndOf(key: KeyRef): Promise<void> | undefined {
    for (const [{ ended }, matches] of this.#matchers) if (matches(key.key())) return ended;
    return undefined;
  }

  /**
   * Whether a write of this size must wait for {@link released}.
   * @param isRenewal it changes no listing, and a long one would cost its holder the lease.
   */
  holdsWrite(key: KeyRef, bytes: number, isRenewal = false): boolean {
    if (this.isEmpty || this.#heldBytes + bytes >= HELD_BYTES_MAX) return false;
    if (this.#byHash.has(key.hashLo >>> 0) || this.large.endOf(key) !== undefined) return true;
    return !isRenewal && this.patternEndOf(key) !== undefined;
  }

  /** The ends of the key's present claims. */
  #endsOf(key: KeyRef): Promise<void>[] {
    const ends = [...(this.#byHash.get(key.hashLo >>> 0) ?? [])].map(({ ended }) => ended);
    return [...ends, this.large.endOf(key), this.patternEndOf(key)].filter((end) => end !== undefined);
  }

  /**
   * Resolves when the key's present claims have ended. Later ones do not count, so that a write cannot starve.
   * @param timeoutMs the write's; 0 for the default.
   * @throws KvError, which is definite.
   */
  async released(key: KeyRef, bytes: number, timeoutMs: number, terms: RequestTerms): Promise<void> {
    const ends = this.#endsOf(key);
    const waited = copyBytes(key.key());
    const atMs = this.#clock.monotonicMs() + (timeoutMs || this.#roundTrips.requestTimeoutMs);
    const deadline = new Deadline(this.#clock, atMs, KEY_HELD, this.#roundTrips);
    this.#heldBytes += bytes + WRITE_OVERHEAD_BYTES;
    try {
      for (const ended of ends) await this.#waits.behind(ended, deadline, terms, waited);
    } finally {
      this.#heldBytes -= bytes + WRITE_OVERHEAD_BYTES;
    }
  }

  /** Starts a claim, or renews it and adds these keys. @param patterns replace any earlier ones. */
  add(name: string, hashes: readonly number[], patterns?: readonly Pattern[]): void {
    const claim = this.#byName.getOrInsertComputed(name, () => newClaim());
    if (claim.timer !== undefined) this.#clock.clearTimer(claim.timer);
    claim.timer = this.#clock.setTimer(CLAIM_MS, () => this.remove(name));
    if (patterns !== undefined) this.#matchers.set(claim, matcherOf(patterns));
    for (const hash of hashes) {
      claim.hashes.add(hash);
      this.#byHash.getOrInsertComputed(hash, () => new Set()).add(claim);
    }
  }

  remove(name: string): void {
    const claim = this.#byName.get(name);
    if (claim === undefined) return;
    this.#byName.delete(name);
    this.#matchers.delete(claim);
    this.#clock.clearTimer(claim.timer!);
    for (const hash of claim.hashes) {
      const claims = this.#byHash.get(hash)!;
      claims.delete(claim);
      if (claims.size === 0) this.#byHash.delete(hash);
    }
    claim.end();
  }
}

function newClaim(): Claim {
  let end = (): void => {};
  const ended = new Promise<void>((resolve) => {
    end = resolve;
  });
  return { hashes: new Set(), ended, end };
}
