/**
 * A queue for optimistic transactions that keep conflicting. Without it, every commit makes the reads of its rivals stale, and
 * an unlucky client loses again and again. A client reserves its keys here before it reads them again, and its commit ends
 * the reservation.
 *
 * Reservations are advisory and local to this node. They delay only other reservations, and no guarantee depends on them.
 * The oldest transaction goes first. All keys use that one order, so waiters cannot deadlock.
 */
import { latin1 } from '../base/bytes.js';
import { definite } from '../base/errors.js';
import type { Clock, Timer } from '../ports/clock.js';

/** A waiter is then told to ask again. The client library suspects a node that is silent for twice as long. */
const WAIT_MS_MAX = 250;
/** How long a client may take from the grant to its commit. */
const LEASE_MS = 1000;
const BYTES_MAX = 32 * 1024 * 1024;
/** Estimated memory per reserved key, besides its bytes. */
const KEY_OVERHEAD_BYTES = 256;
/** Bounds the cost of inserting and removing. */
const RIVALS_MAX = 4096;

export type Grant = {
  /** Absent if the keys are still taken. */
  readonly reservation?: number;
  /** Another transaction had some of the keys first. */
  readonly waited: boolean;
};

interface Reservation {
  readonly id: number;
  readonly keys: readonly string[];
  readonly bytes: number;
  /** When its transaction began (monotonic). */
  readonly sinceMs: number;
  readonly resolve: (grant: Grant) => void;
  /** The number of its keys on which it is not first. */
  blockedKeys: number;
  timer: Timer | undefined;
}

export class Reservations {
  readonly #clock: Clock;
  /** By Latin-1 key: the holder, if there is one, and then the waiters from oldest to youngest. */
  readonly #queues = new Map<string, Reservation[]>();
  readonly #granted = new Map<number, Reservation>();
  #bytes = 0;
  #lastId: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    // A commit may reach another node than its reservation did, where its id should match nothing.
    this.#lastId = Math.floor(clock.wallMs()) * 1024;
  }

  /** @param ageMs the time since the transaction began. @throws KvError `BUSY` */
  reserve(keyBytes: readonly Uint8Array[], ageMs: number): Promise<Grant> {
    const keys = [...new Set(keyBytes.map((key) => latin1(key)))];
    const bytes = keys.reduce((sum, key) => sum + key.length + KEY_OVERHEAD_BYTES, KEY_OVERHEAD_BYTES);
    if (this.#bytes + bytes > BYTES_MAX || keys.some((key) => this.#queues.get(key)?.length === RIVALS_MAX))
      throw definite('BUSY', 'too many transactions are waiting for their keys; retry later');
    this.#bytes += bytes;
    return new Promise((resolve) => {
      const [id, sinceMs] = [++this.#lastId, this.#clock.monotonicMs() - ageMs];
      const reservation = { id, keys, bytes, sinceMs, resolve, blockedKeys: 0, timer: undefined };
      for (const key of keys) this.#enqueue(key, reservation);
      if (reservation.blockedKeys === 0) this.#grant(reservation, false);
      else this.#removeAfter(WAIT_MS_MAX, reservation);
    });
  }

  /** Keeps a reservation while `commit` runs, and then ends it. An unknown or expired id is ignored. */
  async use<T>(id: number | undefined, commit: () => Promise<T>): Promise<T> {
    const reservation = id === undefined ? undefined : this.#granted.get(id);
    if (reservation !== undefined) this.#clearTimer(reservation);
    try {
      return await commit();
    } finally {
      if (reservation !== undefined && this.#granted.has(reservation.id)) this.#remove(reservation);
    }
  }

  #enqueue(key: string, reservation: Reservation): void {
    const queue = this.#queues.get(key) ?? [];
    this.#queues.set(key, queue);
    const at =
      1 + queue.findLastIndex(({ id, sinceMs }) => sinceMs <= reservation.sinceMs || this.#granted.has(id));
    if (at > 0) reservation.blockedKeys++;
    else if (queue.length > 0) queue[0]!.blockedKeys++;
    queue.splice(at, 0, reservation);
  }

  #grant(reservation: Reservation, waited: boolean): void {
    this.#granted.set(reservation.id, reservation);
    this.#removeAfter(LEASE_MS, reservation);
    reservation.resolve({ reservation: reservation.id, waited });
  }

  #remove(reservation: Reservation): void {
    if (!this.#granted.delete(reservation.id)) reservation.resolve({ waited: true });
    this.#bytes -= reservation.bytes;
    for (const key of reservation.keys) {
      const queue = this.#queues.get(key)!;
      const at = queue.indexOf(reservation);
      queue.splice(at, 1);
      const [next] = queue;
      if (next === undefined) this.#queues.delete(key);
      else if (at === 0 && --next.blockedKeys === 0) this.#grant(next, true);
    }
  }

  #removeAfter(delayMs: number, reservation: Reservation): void {
    this.#clearTimer(reservation);
    reservation.timer = this.#clock.setTimer(delayMs, () => this.#remove(reservation));
  }

  #clearTimer(reservation: Reservation): void {
    if (reservation.timer !== undefined) this.#clock.clearTimer(reservation.timer);
    reservation.timer = undefined;
  }
}
