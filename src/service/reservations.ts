/**
 * A queue for optimistic transactions that keep conflicting. Without it, every commit makes the reads of its rivals stale, and
 * an unlucky client loses again and again. A client reserves its keys here before it reads them again, and its commit ends
 * the reservation.
 *
 * Reservations are advisory and local to this node. They delay only other reservations, unless they have a claim
 * (`client-claims.ts`), and no guarantee depends on them.
 */
import { definite } from '../base/errors.ts';
import type { Clock, Timer } from '../ports/clock.ts';
import { within } from '../ports/pause.ts';
import { RoundTrips } from '../replication/round-trips.ts';
import { type Turn, TurnTable } from '../transactions/contention/turn-table.ts';
import type { ClientClaim, ClientClaims } from './client-claims.ts';

/** A waiter is then told to ask again. The client library suspects a node that is silent for twice as long. */
const WAIT_MS_MAX = 250;
/** How long a client may take from the grant to its commit. */
const LEASE_MS = 1000;
const LEASE_ROUND_TRIPS = 8;
/** Over all reservations. It bounds their memory, and the length of a key's line. */
const KEYS_MAX = 32_768;

export type Grant = {
  /** Absent if the keys are still taken. */
  readonly reservation?: number;
  /** Another transaction had some of the keys first. */
  readonly waited: boolean;
  /** Plain writes to some of the keys are held back. */
  readonly claimed?: true;
};

interface Lease {
  readonly turn: Turn;
  readonly claim: ClientClaim | undefined;
  readonly timer: Timer;
}

export class Reservations {
  readonly #clock: Clock;
  readonly #hashOf: (key: Uint8Array) => number;
  readonly #roundTrips: RoundTrips;
  readonly #table = new TurnTable();
  /** The granted reservations whose commit has not arrived, by id. */
  readonly #leases = new Map<number, Lease>();
  #keys = 0;
  #lastId: number;

  constructor(clock: Clock, hashOf: (key: Uint8Array) => number, roundTrips = new RoundTrips()) {
    this.#roundTrips = roundTrips;
    this.#clock = clock;
    this.#hashOf = hashOf;
    // A commit may reach another node than its reservation did, where its id should match nothing.
    this.#lastId = Math.floor(clock.wallMs()) * 1024;
  }

  /**
   * @param keys at least one.
   * @param ageMs the time since the transaction began. The oldest waiter goes first, so one that asks again keeps its place.
   * @param claims the connection's, if the client asks for a claim.
   * @param prefixes positions, under which the claim covers all keys.
   * @throws KvError `BUSY`
   */
  async reserve(
    keys: readonly Uint8Array[],
    ageMs: number,
    claims?: ClientClaims,
    prefixes?: readonly string[],
  ): Promise<Grant> {
    const clock = this.#clock;
    if (this.#keys + keys.length > KEYS_MAX)
      throw definite('BUSY', 'too many transactions are waiting for their keys; retry later');
    const startMs = clock.monotonicMs();
    const turn = this.#table.request(keys.map(this.#hashOf), false, startMs - ageMs);
    this.#keys += turn.hashes.size;
    if (turn.hasWaited) await within(clock, WAIT_MS_MAX, turn.granted);
    if (turn.state !== 'granted') {
      this.#release(turn);
      return { waited: true };
    }
    const claim = claims?.claim(keys, prefixes);
    if (claim !== undefined) await within(clock, startMs + WAIT_MS_MAX - clock.monotonicMs(), claim.inForce);
    const id = ++this.#lastId;
    const leaseMs = this.#roundTrips.waitMs(LEASE_MS, LEASE_ROUND_TRIPS);
    const timer = clock.setTimer(leaseMs, () => this.#end(this.#takeLease(id)));
    this.#leases.set(id, { turn, claim, timer });
    return { reservation: id, waited: turn.hasWaited, ...(claim && { claimed: true }) };
  }

  /** Keeps a reservation while `commit` runs, and then ends it. An unknown or expired id is ignored. */
  async use<T>(id: number | undefined, commit: () => Promise<T>): Promise<T> {
    const lease = id === undefined ? undefined : this.#takeLease(id);
    try {
      return await commit();
    } finally {
      this.#end(lease);
    }
  }

  #takeLease(id: number): Lease | undefined {
    const lease = this.#leases.get(id);
    if (lease !== undefined) this.#clock.clearTimer(lease.timer);
    this.#leases.delete(id);
    return lease;
  }

  #end(lease: Lease | undefined): void {
    if (lease === undefined) return;
    lease.claim?.end();
    this.#release(lease.turn);
  }

  #release(turn: Turn): void {
    this.#keys -= turn.hashes.size;
    this.#table.release(turn);
  }
}
