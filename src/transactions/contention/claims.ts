/**
 * The claims in force on this node. A transaction that keeps losing to other writes *claims* its keys on all members,
 * which then hold back their clients' single-key writes to those keys for a moment.
 */
import type { Clock, Timer } from '../../ports/clock.js';

/** A claim ends by itself after this long, in case its transaction has died. */
const CLAIM_MS = 1000;
/** Beyond this much memory, further writes are not held back. */
const HELD_BYTES_MAX = 32 * 1024 * 1024;
const WRITE_OVERHEAD_BYTES = 1024;

interface Claim {
  readonly hashes: ReadonlySet<number>;
  readonly ended: Promise<void>;
  readonly end: () => void;
  readonly timer: Timer;
}

export class Claims {
  readonly #clock: Clock;
  readonly #byName = new Map<string, Claim>();
  readonly #byHash = new Map<number, Set<Claim>>();
  #heldBytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#byHash.size === 0;
  }

  /** Whether a write of this size must wait for {@link released}. */
  holdsWrite(hashLo: number, bytes: number): boolean {
    return !this.isEmpty && this.#byHash.has(hashLo >>> 0) && this.#heldBytes + bytes < HELD_BYTES_MAX;
  }

  /** Resolves when the key's present claims have ended. Later ones do not count, so that a write cannot starve. */
  async released(hashLo: number, bytes: number): Promise<void> {
    this.#heldBytes += bytes + WRITE_OVERHEAD_BYTES;
    await Promise.all([...(this.#byHash.get(hashLo >>> 0) ?? [])].map(({ ended }) => ended));
    this.#heldBytes -= bytes + WRITE_OVERHEAD_BYTES;
  }

  /** Does nothing while a claim of this name is in force. */
  add(name: string, hashes: readonly number[]): void {
    if (this.#byName.has(name)) return;
    let end = (): void => {};
    const ended = new Promise<void>((resolve) => {
      end = resolve;
    });
    const timer = this.#clock.setTimer(CLAIM_MS, () => this.remove(name));
    const claim = { hashes: new Set(hashes), ended, end, timer };
    this.#byName.set(name, claim);
    for (const hash of claim.hashes) this.#byHash.set(hash, (this.#byHash.get(hash) ?? new Set()).add(claim));
  }

  remove(name: string): void {
    const claim = this.#byName.get(name);
    if (claim === undefined) return;
    this.#byName.delete(name);
    this.#clock.clearTimer(claim.timer);
    for (const hash of claim.hashes) {
      const claims = this.#byHash.get(hash)!;
      claims.delete(claim);
      if (claims.size === 0) this.#byHash.delete(hash);
    }
    claim.end();
  }
}
