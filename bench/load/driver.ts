/**
 * Drives load over a set of connections until its source ends or it is stopped.
 *
 * Closed loop: every slot of every connection sends its next request when it has its answer. Open loop: requests leave
 * on a schedule; one that finds all slots taken leaves with the next answer, and its latency counts from the moment
 * that the schedule meant. To keep to the schedule between the ticks of a 1 ms timer, the open loop polls once per turn
 * of the event loop when its next request is near, and so keeps one core busy.
 */
import type { Clock, Timer } from '../../src/ports/clock.js';
import type { ConnectionOwner, DrivenConnection } from '../protocols/connection.js';
import type { RateSchedule } from './rate-schedule.js';
import type { Kind, OperationSource } from './workload.js';

/** Closer than this the open loop polls: timers may be late by more than a millisecond. */
const POLL_WITHIN_MS = 2;
/** Operations that are passed over for one that belongs to a connection. */
const ATTEMPTS_MAX = 100;

/** Who counts. Times are {@link Clock.monotonicMs}. */
export interface Tally {
  success(kind: Kind, startMs: number, nowMs: number): void;
  failure(code: string, key: number, nowMs: number): void;
  /** Open loop only: a request that was meant to leave at `intendedMs` left now. */
  sent(intendedMs: number, nowMs: number): void;
}

export interface DriverOptions {
  readonly clock: Clock;
  readonly connections: readonly DrivenConnection[];
  readonly source: OperationSource;
  readonly tally: Tally;
  /** Present: an open loop. */
  readonly schedule?: RateSchedule;
  /** Whether a connection takes requests for this key; all do unless told. */
  readonly takes?: (connection: DrivenConnection, source: OperationSource) => boolean;
  /** Whether the open loop may be a few milliseconds late, and leaves its core to others meanwhile. */
  readonly isRelaxed?: boolean;
}

export class LoadDriver implements ConnectionOwner {
  readonly #clock: Clock;
  readonly #connections: readonly DrivenConnection[];
  readonly #source: OperationSource;
  readonly #tally: Tally;
  readonly #schedule: RateSchedule | undefined;
  readonly #pollWithinMs: number;
  readonly #takes: DriverOptions['takes'];
  #inFlight = 0;
  #stopped = false;
  #cursor = 0;
  #onIdle: (() => void) | undefined;
  readonly #pace = () => this.#keepPace();

  constructor(options: DriverOptions) {
    this.#clock = options.clock;
    this.#connections = options.connections;
    this.#source = options.source;
    this.#tally = options.tally;
    this.#schedule = options.schedule;
    this.#takes = options.takes;
    this.#pollWithinMs = options.isRelaxed === true ? 0 : POLL_WITHIN_MS;
  }

  /** Requests that have no answer yet. */
  get inFlight(): number {
    return this.#inFlight;
  }

  start(): void {
    for (const connection of this.#connections) connection.owner = this;
    if (this.#schedule !== undefined) {
      this.#keepPace();
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    for (const connection of this.#connections) {
      while (connection.canSend && this.#issue(connection, nowMs));
    }
  }

  /** Sends no more requests. Those in flight are still answered and counted. */
  stop(): void {
    this.#stopped = true;
  }

  /** Waits until nothing is in flight, at most `limitMs`; false when something still is. */
  idle(limitMs: number): Promise<boolean> {
    if (this.#inFlight === 0) return Promise.resolve(true);
    return new Promise((resolve) => {
      const finish = (isIdle: boolean) => {
        this.#onIdle = undefined;
        resolve(isIdle);
      };
      const timer: Timer = this.#clock.setTimer(limitMs, () => finish(false));
      this.#onIdle = () => {
        this.#clock.clearTimer(timer);
        finish(true);
      };
    });
  }

  onSuccess(connection: DrivenConnection, kind: Kind, startMs: number, nowMs: number): void {
    this.#tally.success(kind, startMs, nowMs);
    this.#onAnswer(connection, nowMs);
  }

  onFailure(connection: DrivenConnection, key: number, code: string, nowMs: number): void {
    this.#tally.failure(code, key, nowMs);
    this.#onAnswer(connection, nowMs);
  }

  #onAnswer(connection: DrivenConnection, nowMs: number): void {
    this.#inFlight--;
    const schedule = this.#schedule;
    if (schedule === undefined) {
      if (connection.canSend) this.#issue(connection, nowMs);
    } else {
      // A pipeline that took one request per response could never grow, and a backlog would never shrink.
      while (
        connection.canSend &&
        schedule.nextMs <= nowMs &&
        this.#issueScheduled(connection, schedule, nowMs)
      );
    }
    if (this.#inFlight === 0) this.#onIdle?.();
  }

  #issue(connection: DrivenConnection, startMs: number): boolean {
    const source = this.#source;
    if (this.#stopped || !source.advance()) return false;
    // The keys of a run are spread evenly, so this takes a few attempts; a node that is first for none takes any.
    for (let i = 0; i < ATTEMPTS_MAX && this.#takes?.(connection, source) === false; i++)
      if (!source.advance()) return false;
    this.#inFlight++;
    connection.send(source.kind, source.key, startMs);
    return true;
  }

  #issueScheduled(connection: DrivenConnection, schedule: RateSchedule, nowMs: number): boolean {
    const intendedMs = schedule.nextMs;
    if (!this.#issue(connection, intendedMs)) return false;
    schedule.take();
    this.#tally.sent(intendedMs, nowMs);
    return true;
  }

  #keepPace(): void {
    const schedule = this.#schedule!;
    if (this.#stopped) return;
    const nowMs = this.#clock.monotonicMs();
    this.#sendDue(schedule, nowMs);
    const waitMs = schedule.nextMs - nowMs;
    if (waitMs <= 0)
      this.#clock.setTimer(1, this.#pace); // All slots are taken: the answers send what is due.
    else if (waitMs <= this.#pollWithinMs) this.#clock.defer(this.#pace);
    else this.#clock.setTimer(waitMs - this.#pollWithinMs, this.#pace);
  }

  /** Sends what is due, round the connections, as far as there are free slots. */
  #sendDue(schedule: RateSchedule, nowMs: number): void {
    let full = 0;
    while (schedule.nextMs <= nowMs && full < this.#connections.length) {
      const connection = this.#connections[this.#cursor]!;
      this.#cursor = (this.#cursor + 1) % this.#connections.length;
      if (connection.canSend) {
        this.#issueScheduled(connection, schedule, nowMs);
        full = 0;
      } else {
        full++;
      }
    }
  }
}
