/**
 * The {@link Reservation}s of one group. They start together, and the group needs only the leading ones, so one that is refused also
 * ends those behind it.
 *
 * Two groups can each have what the other waits for. So a group that keeps others waiting waits only briefly itself.
 */
import type { Timer } from '../../ports/clock.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { OwnRecord } from '../coordinator/own-record.ts';
import { POOL_MAX, type RequestContext } from '../coordinator/request.ts';
import { Reservation, type ReservationContext, type ReservationListener } from './reservation.ts';

/** Less than a prepare request waits for a rival's promise. */
const PATIENCE_MS = 75;
const PATIENCE_ROUND_TRIPS = 2;

/** What the groups of one coordinator share. */
export interface ReservationPool extends ReservationContext {
  readonly context: RequestContext;
  readonly idle: Reservation[];
  /** For building records. */
  readonly record: OwnRecord;
}

export class Reservations implements ReservationListener {
  readonly #pool: ReservationPool;
  readonly #onSettled: () => void;
  readonly #all: Reservation[] = [];
  /** The number of leading ones that are ready. */
  #ready = 0;
  /** The number of leading ones that are not refused. */
  #wanted = Number.POSITIVE_INFINITY;
  #phase: 'adding' | 'waiting' | 'settled' = 'adding';
  #timer: Timer | undefined;
  /** One of them has its promises, so the disks are not what the others wait for. */
  #hasPromises = false;

  /** @param onSettled called after {@link wait} has returned true, in a turn of its own. */
  constructor(pool: ReservationPool, onSettled: () => void) {
    this.#pool = pool;
    this.#onSettled = onSettled;
  }

  /** The key is copied. @returns undefined if this or an earlier one is refused already. */
  add(key: KeyRef): Reservation | undefined {
    const { idle, context } = this.#pool;
    if (this.#wanted <= this.#all.length) return undefined;
    const reservation = idle.pop() ?? new Reservation(context, this.#pool);
    reservation.position = this.#all.length;
    this.#all.push(reservation);
    reservation.start(key, this);
    if (reservation.state === 'queued') this.#startTimer();
    return reservation.state === 'refused' ? undefined : reservation;
  }

  /** Call it after the last {@link add}. @returns false if there is nothing to wait for. */
  wait(): boolean {
    this.#phase = 'waiting';
    return !this.#settle();
  }

  onChange(reservation: Reservation): void {
    if (reservation.state === 'refused') this.#endFrom(reservation.position);
    else if (reservation.state === 'prepared') {
      this.#hasPromises = true;
      this.#startTimer();
    }
    if (this.#phase === 'waiting' && this.#settle()) this.#pool.context.clock.defer(this.#onSettled);
  }

  /** Releases those that the group has not ended. None may be used afterwards. */
  close(): void {
    const { idle } = this.#pool;
    this.#phase = 'settled';
    this.#stopTimer();
    for (const reservation of this.#all) reservation.release();
    for (const reservation of this.#all.splice(0)) if (idle.length < POOL_MAX) idle.push(reservation);
  }

  #settle(): boolean {
    const wanted = Math.min(this.#wanted, this.#all.length);
    while (this.#ready < wanted && this.#all[this.#ready]!.isReady) this.#ready++;
    if (this.#ready < wanted) return false;
    this.#phase = 'settled';
    this.#stopTimer();
    return true;
  }

  /** A staged one belongs to the group until that has ended. */
  #endFrom(position: number): void {
    const end = Math.min(this.#wanted, this.#all.length);
    this.#wanted = Math.min(this.#wanted, position);
    for (let i = position; i < end; i++) if (this.#all[i]!.state !== 'staged') this.#all[i]!.release();
  }

  #startTimer(): void {
    if (this.#timer !== undefined || this.#phase === 'settled') return;
    const { clock, roundTrips } = this.#pool.context;
    const waitMs = roundTrips.waitMs(PATIENCE_MS, PATIENCE_ROUND_TRIPS);
    this.#timer = clock.setTimer(waitMs, () => this.#onTimer());
  }

  #stopTimer(): void {
    if (this.#timer !== undefined) this.#pool.context.clock.clearTimer(this.#timer);
    this.#timer = undefined;
  }

  #onTimer(): void {
    this.#timer = undefined;
    const late = this.#all.find(
      ({ state }) => state === 'queued' || (state === 'preparing' && this.#hasPromises),
    );
    if (late === undefined) return;
    late.release();
    this.onChange(late);
  }
}
