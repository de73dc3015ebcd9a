/**
 * A queue for optimistic transactions that keep conflicting. Without it, every commit makes the reads of its rivals stale, and
 * an unlucky client loses again and again. A client reserves its keys here before it reads them again, and its commit ends
 * the reservation.
 *
 * Reservations are advisory and local to this node. They delay only other reservations, and no guarantee depends on them.
 */
import { definite } from '../base/errors.js';
import type { Clock, Timer } from '../ports/clock.js';
import { RoundTrips } from '../replication/round-trips.js';
import { type Turn, TurnTable } from '../transactions/contention/turn-table.js';
import { endsWithin } from '../transactions/deadline.js';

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
};

export class Reservations {
  readonly #clock: Clock;
  readonly #hashOf: (key: Uint8Array) => number;
  readonly #roundTrips: RoundTrips;
  readonly #table = new TurnTable();
  /** The granted reservations whose commit has not arrived, by id. */
  readonly #leases = new Map<number, { readonly turn: Turn; readonly timer: Timer }>();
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
   * @throws KvError `BUSY`
   */
  async reserve(keys: readonly Uint8Array[], ageMs: number): Promise<Grant> {
    const clock = this.#clock;
    if (this.#keys + keys.length > KEYS_MAX)
      throw definite('BUSY', 'too many transactions are waiting for their keys; retry later');
    const turn = this.#table.request(keys.map(this.#hashOf), false, clock.monotonicMs() - ageMs);
    this.#keys += turn.hashes.size;
    if (turn.hasWaited) await endsWithin(clock, WAIT_MS_MAX, turn.granted);
    if (turn.state !== 'granted') {
      this.#release(turn);
      return { waited: true };
    }
    const id = ++this.#lastId;
    const leaseMs = this.#roundTrips.waitMs(LEASE_MS, LEASE_ROUND_TRIPS);
    this.#leases.set(id, { turn, timer: clock.setTimer(leaseMs, () => this.#release(this.#endLease(id))) });
    return { reservation: id, waited: turn.hasWaited };
  }

  /** Keeps a reservation while `commit` runs, and then ends it. An unknown or expired id is ignored. */
  async use<T>(id: number | undefined, commit: () => Promise<T>): Promise<T> {
    const turn = id === undefined ? undefined : this.#endLease(id);
    try {
      return await commit();
    } finally {
      this.#release(turn);
    }
  }

  #endLease(id: number): Turn | undefined {
    const lease = this.#leases.get(id);
    if (lease !== undefined) this.#clock.clearTimer(lease.timer);
    this.#leases.delete(id);
    return lease?.turn;
  }

  #release(turn: Turn | undefined): void {
    if (turn === undefined) return;
    this.#keys -= turn.hashes.size;
    this.#table.release(turn);
  }
}
