/** The outcomes of operations that check their own results with `node:assert`. */
import { AssertionError } from 'node:assert';
import { messageOf } from '../../src/base/errors.ts';
import type { Clock } from '../../src/ports/clock.ts';
import { median } from '../harness/statistics.ts';

export interface OutcomeSummary {
  /** Successful operations, and their latencies. */
  readonly operations: number;
  readonly p50Ms: number | null;
  readonly maxMs: number | null;
  /** By message, with N for each number. */
  readonly errors: Readonly<Record<string, number>>;
}

export class Outcomes {
  /** The times of the successful responses, in order. */
  readonly successesMs: number[] = [];
  readonly #latenciesMs: number[] = [];
  readonly #errors: Record<string, number> = {};
  readonly #clock: Clock;
  #wrongResult: AssertionError | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Never rejects. */
  async record(operation: () => Promise<void>, startMs = this.#clock.monotonicMs()): Promise<void> {
    try {
      await operation();
      const endMs = this.#clock.monotonicMs();
      this.successesMs.push(endMs);
      this.#latenciesMs.push(endMs - startMs);
    } catch (error) {
      if (error instanceof AssertionError) this.#wrongResult ??= error;
      const message = messageOf(error).replace(/\d+/g, 'N');
      this.#errors[message] = (this.#errors[message] ?? 0) + 1;
    }
  }

  /** @throws AssertionError if an operation had a wrong result. */
  summary(): OutcomeSummary {
    if (this.#wrongResult !== undefined) throw this.#wrongResult;
    const operations = this.#latenciesMs.length;
    return {
      operations,
      p50Ms: median(this.#latenciesMs),
      maxMs: operations === 0 ? null : this.#latenciesMs.reduce((a, b) => Math.max(a, b)),
      errors: this.#errors,
    };
  }
}

export function errorLines(title: string, { errors }: Pick<OutcomeSummary, 'errors'>): string[] {
  return Object.entries(errors).map(([message, count]) => `! ${title}: ${count} × ${message}`);
}
