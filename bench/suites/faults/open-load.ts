/**
 * An open loop of gets and sets through the client library, whose reconnects, routing and retries decide what users notice of a
 * fault.
 *
 * A 1 ms timer sends the due operations, because polling would take a core from the nodes. The load generator therefore adds up to
 * about 1 ms to each latency; the quiet phase shows how much.
 */
import { KvError } from '../../../src/base/errors.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import { poll } from '../../harness/shell.ts';
import type { Payload } from '../../load/payload.ts';
import { RateSchedule } from '../../load/rate-schedule.ts';
import { type OperationSource, READ } from '../../load/workload.ts';
import type { PhaseTally } from './phase-tally.ts';

const TICK_MS = 1;
const POLL_MS = 50;

/** The part of the client library that is used. */
export interface LoadClient {
  getBuffer(key: Uint8Array): Promise<Uint8Array | null>;
  set(key: Uint8Array, value: Uint8Array): Promise<unknown>;
}

export interface OpenLoadOptions {
  readonly clock: Clock;
  readonly client: LoadClient;
  readonly source: OperationSource;
  readonly payload: Payload;
  /** Operations per second. */
  readonly rate: number;
  /** The initial tally. */
  readonly tally: PhaseTally;
}

export class OpenLoad {
  readonly #options: OpenLoadOptions;
  readonly #schedule: RateSchedule;
  readonly #tick = () => this.#keepPace();
  #tally: PhaseTally;
  #isStopped = false;

  /** Starts the load. */
  constructor(options: OpenLoadOptions) {
    this.#options = options;
    this.#tally = options.tally;
    this.#schedule = new RateSchedule(options.rate, options.clock.monotonicMs());
    this.#keepPace();
  }

  /** Counts the operations that start from now on in `tally`. */
  countWith(tally: PhaseTally): void {
    this.#sendDue(); // Overdue operations belong to the previous phase.
    this.#tally = tally;
  }

  stop(): void {
    this.#isStopped = true;
  }

  #keepPace(): void {
    if (this.#isStopped) return;
    this.#sendDue();
    this.#options.clock.setTimer(TICK_MS, this.#tick);
  }

  #sendDue(): void {
    const { clock, source } = this.#options;
    const nowMs = clock.monotonicMs();
    while (this.#schedule.nextMs <= nowMs && source.advance()) {
      void this.#send(source.kind === READ, source.key, this.#schedule.take());
    }
  }

  async #send(isRead: boolean, key: number, intendedMs: number): Promise<void> {
    const { client, payload, clock } = this.#options;
    const tally = this.#tally;
    const sinceIntended = () => clock.monotonicMs() - intendedMs;
    tally.begin(sinceIntended());
    // The library does not copy, and the payload's buffers are used again.
    const keyBytes = payload.key(key).slice();
    try {
      let problem: string | undefined;
      if (isRead) problem = payload.problemOfValue(await client.getBuffer(keyBytes), key);
      else await client.set(keyBytes, payload.value(key).slice());
      if (problem === undefined) tally.success(sinceIntended());
      else tally.failure(problem, true, sinceIntended());
    } catch (error) {
      const isKnown = error instanceof KvError;
      tally.failure(isKnown ? error.code : 'INTERNAL', isKnown && error.definite, sinceIntended());
    }
  }
}

/** Waits until the tallies have no operation in flight, for at most `limitMs`. */
export async function drained(tallies: readonly PhaseTally[], clock: Clock, limitMs: number): Promise<void> {
  await poll(clock, { intervalMs: POLL_MS, limitMs }, () => tallies.every(({ inFlight }) => inFlight === 0));
}
