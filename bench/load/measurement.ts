/**
 * The counters of one run. Before {@link Measurement.begin}, only the warm-up's operations and errors are counted.
 *
 * Throughput counts the operations that finish within the window. Latencies cover every operation that overlaps the window,
 * however late it finishes, so that a stall at either end is included.
 */
import type { Tally } from './driver.ts';
import { LatencyHistogram } from './histogram.ts';
import { type Kind, READ } from './workload.ts';

export class Measurement implements Tally {
  readonly reads = new LatencyHistogram();
  readonly writes = new LatencyHistogram();
  /** Open loop: the delay from each request's scheduled start until it was sent. */
  readonly sendDelays = new LatencyHistogram();
  /** By code, from the beginning of the window on. */
  readonly errors = new Map<string, number>();
  warmupErrors = 0;
  warmupOperations = 0;
  /** Operations that finished within the window. */
  operations = 0;
  #fromMs = Number.POSITIVE_INFINITY;
  #toMs = Number.POSITIVE_INFINITY;

  begin(nowMs: number): void {
    this.#fromMs = nowMs;
  }

  end(nowMs: number): void {
    this.#toMs = nowMs;
  }

  /** Length of the window. */
  get seconds(): number {
    return (this.#toMs - this.#fromMs) / 1000;
  }

  allLatencies(): LatencyHistogram {
    const all = new LatencyHistogram();
    all.add(this.reads);
    all.add(this.writes);
    return all;
  }

  success(kind: Kind, startMs: number, nowMs: number): void {
    if (this.#isWithin(nowMs)) this.operations++;
    else if (nowMs < this.#fromMs) this.warmupOperations++;
    if (nowMs >= this.#fromMs && startMs < this.#toMs)
      (kind === READ ? this.reads : this.writes).record(nowMs - startMs);
  }

  failure(code: string, _key: number, nowMs: number): void {
    if (nowMs >= this.#fromMs) this.errors.set(code, (this.errors.get(code) ?? 0) + 1);
    else this.warmupErrors++;
  }

  sent(intendedMs: number, nowMs: number): void {
    if (this.#isWithin(nowMs)) this.sendDelays.record(nowMs - intendedMs);
  }

  /** Counts requests without a response as timeouts. */
  unanswered(count: number): void {
    if (count > 0) this.errors.set('TIMEOUT', (this.errors.get('TIMEOUT') ?? 0) + count);
  }

  #isWithin(ms: number): boolean {
    return ms >= this.#fromMs && ms < this.#toMs;
  }
}
