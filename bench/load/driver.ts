/**
 * Sends load over a set of connections until the source ends or the driver is stopped.
 *
 * In a closed loop, each response triggers the next request. In an open loop, requests follow a schedule: one that finds every
 * pipeline full is sent after the next response, and its latency counts from its scheduled start. Timers are too coarse for the
 * schedule, so the open loop polls when the next request is near, which keeps one core busy.
 */
import type { Clock, Timer } from '../../src/ports/clock.ts';
import type { ConnectionOwner, DrivenConnection } from '../protocols/connection.ts';
import type { RateSchedule } from './rate-schedule.ts';
import type { Kind, OperationSource } from './workload.ts';

/** Closer than this the open loop polls: timers may be late by more than a millisecond. */
const POLL_WITHIN_MS = 2;
/** How many operations may be skipped to find one that a connection accepts. */
const ATTEMPTS_MAX = 100;

/** Counts outcomes. Times are {@link Clock.monotonicMs}. */
export interface Tally {
  success(kind: Kind, startMs: number, nowMs: number): void;
  failure(code: string, key: number, nowMs: number): void;
  /** Open loop only: a request scheduled for `intendedMs` was sent. */
  sent(intendedMs: number, nowMs: number): void;
}

export interface DriverOptions {
  readonly clock: Clock;
  readonly connections: readonly DrivenConnection[];
  readonly source: OperationSource;
  readonly tally: Tally;
  /** Makes the loop open. */
  readonly schedule?: RateSchedule;
  /** Whether a connection accepts the source's current key. By default, all do. */
  readonly accepts?: (connection: DrivenConnection, source: OperationSource) => boolean;
  /** Turns off polling, so the open loop may be a few milliseconds late. */
  readonly isRelaxed?: boolean;
}

export class LoadDriver implements ConnectionOwner {
  readonly #clock: Clock;
  readonly #connections: readonly DrivenConnection[];
  readonly #source: OperationSource;
  readonly #tally: Tally;
  readonly #schedule: RateSchedule | undefined;
  readonly #pollWithinMs: number;
  readonly #accepts: DriverOptions['accepts'];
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
    this.#accepts = options.accepts;
    this.#pollWithinMs = options.isRelaxed === true ? 0 : POLL_WITHIN_MS;
  }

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

  /** Waits until no request is in flight. Returns false if `limitMs` passes first. */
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
    this.#onResponse(connection, nowMs);
  }

  onFailure(connection: DrivenConnection, key: number, code: string, nowMs: number): void {
    this.#tally.failure(code, key, nowMs);
    this.#onResponse(connection, nowMs);
  }

  #onResponse(connection: DrivenConnection, nowMs: number): void {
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
    // Keys are spread evenly, so this takes a few attempts. A node that is the first replica of no key gets any key.
    for (let i = 0; i < ATTEMPTS_MAX && this.#accepts?.(connection, source) === false; i++)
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
      this.#clock.setTimer(1, this.#pace); // All pipelines are full, so responses trigger the overdue requests.
    else if (waitMs <= this.#pollWithinMs) this.#clock.defer(this.#pace);
    else this.#clock.setTimer(waitMs - this.#pollWithinMs, this.#pace);
  }

  /** Sends the due requests round-robin, until all pipelines are full. */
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
