/**
 * The claims of one connection's optimistic transactions. A reservation keeps other transactions away from a client's keys, but not
 * plain writes. A client that still conflicts therefore adds a claim, which holds those back on all members from its reads until its
 * commit. Claims are advisory, so one that is not allowed is simply left out.
 */
import { latin1Bytes } from '../base/bytes.ts';
import { CLAIMED_KEYS_MAX } from '../base/limits.ts';
import type { Clock } from '../ports/clock.ts';
import type { RoundTrips } from '../replication/round-trips.ts';
import { PATTERNS_MAX, patternsOf, prefixFilter } from '../transactions/contention/patterns.ts';
import type { Precedence } from '../transactions/contention/precedence.ts';
import type { CallerAccess } from './access/caller-access.ts';
import { WRITE } from './access/key-access.ts';
import { SELECT, SET } from './access/permission.ts';

/** Even if the commit is still running, a claim ends before the writes that it holds back time out. */
const TIMEOUT_SHARE = 0.75;
/** Every write is matched against each claimed prefix, so a prefix counts as this many keys. */
const KEYS_PER_PREFIX = 32;

export interface ClientClaim {
  /** Resolves when the responsive members hold back writes. */
  readonly inForce: Promise<void>;
  /** May be called again. */
  end(): void;
}

export interface ClientClaimsParts {
  readonly clock: Clock;
  readonly roundTrips: RoundTrips;
  readonly access: CallerAccess;
  readonly newPrecedence: () => Precedence;
}

export class ClientClaims {
  readonly #parts: ClientClaimsParts;
  readonly #claims = new Set<ClientClaim>();
  /** Over all claims. */
  #keys = 0;
  #isClosed = false;

  constructor(parts: ClientClaimsParts) {
    this.#parts = parts;
  }

  /** Claims those of the stored keys and prefixes (as positions) that the caller may overwrite, so that a reader cannot delay writers. */
  claim(wanted: readonly Uint8Array[], prefixes: readonly string[] = []): ClientClaim | undefined {
    const { clock, roundTrips, access, newPrecedence } = this.#parts;
    const { grants } = access.principal;
    if (this.#isClosed || grants?.allows(SET) !== true) return undefined;
    const keys = wanted.filter((key) => access.mayAccess(WRITE, key));
    const filters = prefixes
      .slice(0, PATTERNS_MAX)
      .map(prefixFilter)
      .filter(({ database }) => database === 0 || grants.allows(SELECT))
      .filter(({ prefix }) => grants.allowsAllKeys(WRITE) || grants.allowsPrefix(WRITE, latin1Bytes(prefix)));
    const count = keys.length + filters.length * KEYS_PER_PREFIX;
    if (count === 0 || this.#keys + count > CLAIMED_KEYS_MAX) return undefined;
    const precedence = newPrecedence();
    const end = (): void => {
      if (!this.#claims.delete(claim)) return;
      this.#keys -= count;
      clock.clearTimer(timer);
      precedence.end();
    };
    const timer = clock.setTimer(roundTrips.requestTimeoutMs * TIMEOUT_SHARE, end);
    const patterns = filters.length === 0 ? undefined : patternsOf(filters);
    const claim = { inForce: precedence.claim(keys, true, patterns), end };
    this.#claims.add(claim);
    this.#keys += count;
    return claim;
  }

  close(): void {
    this.#isClosed = true;
    for (const claim of this.#claims) claim.end();
  }
}
