/** Gets and sets that run beside a measurement, counted in consecutive windows. */
import type { Clock } from '../../src/ports/clock.ts';
import type { DrivenConnection } from '../protocols/connection.ts';
import { LoadDriver, type Tally } from './driver.ts';
import { LatencyHistogram } from './histogram.ts';
import { RateSchedule } from './rate-schedule.ts';
import type { Kind, OperationSource } from './workload.ts';

const DRAIN_MS = 10_000;
/** The load generator's codes for a response that arrived but is not right. */
const WRONG_RESPONSES = new Set(['ABSENT', 'WRONG_SIZE', 'WRONG_VALUE', 'PROTOCOL']);

export interface LoadWindow {
  readonly seconds: number;
  /** Verified responses. */
  readonly operations: number;
  readonly rate: number;
  readonly p99Us: number;
  readonly errors: number;
}

export class RunningLoad implements Tally {
  /** Verified responses since the start. */
  operations = 0;
  /** The code of the latest error since the start. */
  lastError: string | undefined;
  /** The code of a wrong response, if there was one. */
  wrongResponse: string | undefined;
  readonly #clock: Clock;
  readonly #connections: readonly DrivenConnection[];
  readonly #driver: LoadDriver;
  #latencies = new LatencyHistogram();
  #errors = 0;
  #windowStartMs: number;

  /** Starts at once. @param rate operations per second; undefined for a closed loop. */
  constructor(
    clock: Clock,
    connections: readonly DrivenConnection[],
    source: OperationSource,
    rate?: number,
  ) {
    this.#clock = clock;
    this.#connections = connections;
    this.#windowStartMs = clock.monotonicMs();
    const pace =
      rate === undefined ? {} : { schedule: new RateSchedule(rate, this.#windowStartMs), isRelaxed: true };
    this.#driver = new LoadDriver({ clock, connections, source, tally: this, ...pace });
    this.#driver.start();
  }

  /** Ends the current window and begins the next. */
  takeWindow(): LoadWindow {
    const nowMs = this.#clock.monotonicMs();
    const seconds = (nowMs - this.#windowStartMs) / 1000;
    const operations = this.#latencies.count;
    const p99Us = this.#latencies.percentileUs(99);
    const window = { seconds, operations, rate: operations / seconds, p99Us, errors: this.#errors };
    this.#latencies = new LatencyHistogram();
    this.#errors = 0;
    this.#windowStartMs = nowMs;
    return window;
  }

  /** Waits for the requests in flight, and closes the connections. */
  async stop(): Promise<void> {
    this.#driver.stop();
    await this.#driver.idle(DRAIN_MS);
    for (const connection of this.#connections) connection.close();
  }

  success(_kind: Kind, startMs: number, nowMs: number): void {
    this.operations++;
    this.#latencies.record(nowMs - startMs);
  }

  failure(code: string): void {
    this.#errors++;
    this.lastError = code;
    if (WRONG_RESPONSES.has(code)) this.wrongResponse = code;
  }

  sent(): void {}
}
