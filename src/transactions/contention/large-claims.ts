/**
 * The claims of the members' large attempts (`src/docs/large-transactions.md`), as this node knows them. Such a claim covers every key
 * of its attempt and may last minutes, so it names keys by 53 bits of their hashes: a collision would hold back an unrelated write.
 */
import { u64At } from '../../base/bytes.ts';
import { CLAIMED_KEYS_MAX } from '../../base/limits.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import { type KeyRef, keyNumber } from '../../ring/key-ref.ts';
import { Deferral } from './deferral.ts';
import { KeyNumbers } from './key-numbers.ts';

export const KEY_NUMBER_BYTES = 8;
/** Further keys of a claim are ignored. */
const KEYS_MAX = 2 ** 22;
/** Tombstone GC also waits this long after a lease has run out, because a busy owner will send its claim again. */
const LAPSE_MS = 10_000;

/** One request of a claim's owner. It renews the lease. */
export interface ClaimPart {
  readonly id: string;
  /** The wall time at which the transaction arrived. */
  readonly since: number;
  /** The number of parts before this one. */
  readonly at: number;
  readonly keys?: Uint8Array | undefined;
}

interface Claim {
  readonly id: string;
  readonly since: number;
  readonly keys: KeyNumbers;
  readonly ended: Promise<void>;
  readonly end: () => void;
  parts: number;
  timer?: Timer;
}

export class LargeClaims {
  readonly #clock: Clock;
  /** By member, which runs one large attempt at a time. */
  readonly #claims = new Map<string, Claim>();
  readonly #deferral = new Deferral();
  #lapsedMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#claims.size === 0;
  }

  /** Whether tombstone GC should wait. A new watermark would make an attempt lock the absent keys that it has only read. */
  get defersCollection(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#lapsedMs >= LAPSE_MS && ![...this.#claims.values()].some(hasManyKeys)) return false;
    return this.#deferral.extend(nowMs);
  }

  /** Resolves when a present claim on the key has ended. Undefined if there is none. */
  endOf({ hashHi, hashLo }: KeyRef): Promise<void> | undefined {
    for (const { keys, ended } of this.#claims.values())
      if (keys.has(keyNumber(hashHi, hashLo))) return ended;
    return undefined;
  }

  covers(member: string, { hashHi, hashLo }: KeyRef): boolean {
    return this.#claims.get(member)?.keys.has(keyNumber(hashHi, hashLo)) ?? false;
  }

  /** Undefined if the member has no claim. */
  sinceOf(member: string): number | undefined {
    return this.#claims.get(member)?.since;
  }

  /** Starts or renews a claim, which ends by itself after `leaseMs`. @returns the number of its parts that have arrived. */
  add(member: string, { id, since, at, keys }: ClaimPart, leaseMs: number): number {
    const known = this.#claims.get(member);
    if (known !== undefined && known.id !== id) this.remove(member, known.id);
    const claim = this.#claims.getOrInsertComputed(member, () => newClaim(id, since));
    if (claim.timer !== undefined) this.#clock.clearTimer(claim.timer);
    claim.timer = this.#clock.setTimer(leaseMs, () => {
      if (hasManyKeys(claim)) this.#lapsedMs = this.#clock.monotonicMs();
      this.remove(member, id);
    });
    if (keys === undefined || at !== claim.parts) return claim.parts;
    for (let i = 0; i < keys.length && claim.keys.size < KEYS_MAX; i += KEY_NUMBER_BYTES)
      claim.keys.add(u64At(keys, i));
    return ++claim.parts;
  }

  remove(member: string, id: string): void {
    const claim = this.#claims.get(member);
    if (claim?.id !== id) return;
    this.#claims.delete(member);
    this.#clock.clearTimer(claim.timer!);
    claim.end();
  }
}

function hasManyKeys({ keys }: Claim): boolean {
  return keys.size > CLAIMED_KEYS_MAX;
}

function newClaim(id: string, since: number): Claim {
  let end!: () => void;
  const ended = new Promise<void>((resolve) => {
    end = resolve;
  });
  return { id, since, keys: new KeyNumbers(), parts: 0, ended, end };
}
