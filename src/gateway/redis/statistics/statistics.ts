/** Per-node statistics of Redis commands, for INFO and LATENCY HISTOGRAM. */
import { errorCodeOf } from '../errors.ts';
import { LatencyHistogram } from './latency-histogram.ts';
import { Rate } from './rate.ts';

export type CommandOutcome = 'done' | 'failed' | 'rejected';

/** Counters for one command, since startup or CONFIG RESETSTAT. */
export interface CommandCounts {
  calls: number;
  /** Total time from the start of each call until its reply was written. */
  elapsedMs: number;
  /** Calls that started and returned an error. */
  failed: number;
  /** Requests rejected before they started, for invalid arguments. */
  rejected: number;
  readonly latency: LatencyHistogram;
}

/** Bounds the number of distinct error codes, so that scripts cannot exhaust memory. */
const ERROR_CODES_MAX = 128;

export type Counters = Pick<Statistics, 'onLookUp' | 'onError'>;

export class Statistics {
  commandsProcessed = 0;
  inputBytes = 0;
  errorReplies = 0;
  /** Reads of existing and of missing keys. */
  hits = 0;
  misses = 0;
  /** By full name, such as `client|list`. */
  readonly commands = new Map<string, CommandCounts>();
  /** Error replies by code, such as `ERR`. */
  readonly errors = new Map<string, number>();
  readonly commandRate = new Rate();
  readonly inputRate = new Rate();
  readonly outputRate = new Rate();
  /** Caches the last lookup, because consecutive commands are usually the same. */
  #lastName = '';
  #lastCounts: CommandCounts | undefined;

  /** Records a completed command. Allocates only the first time that a name is seen. */
  onCommand(fullName: string, elapsedMs: number, outcome: CommandOutcome): void {
    this.commandsProcessed++;
    let counts = fullName === this.#lastName ? this.#lastCounts : this.commands.get(fullName);
    if (counts === undefined) {
      counts = { calls: 0, elapsedMs: 0, failed: 0, rejected: 0, latency: new LatencyHistogram() };
      this.commands.set(fullName, counts);
    }
    this.#lastName = fullName;
    this.#lastCounts = counts;
    if (outcome === 'rejected') {
      counts.rejected++;
      return;
    }
    counts.calls++;
    counts.elapsedMs += elapsedMs;
    counts.latency.record(elapsedMs);
    if (outcome === 'failed') counts.failed++;
  }

  onLookUp(isAbsent: boolean): void {
    if (isAbsent) this.misses++;
    else this.hits++;
  }

  /** Records an error reply. `text` starts with the code. */
  onError(text: string): void {
    this.errorReplies++;
    const code = errorCodeOf(text);
    const count = this.errors.get(code);
    if (count !== undefined || this.errors.size < ERROR_CODES_MAX) this.errors.set(code, (count ?? 0) + 1);
  }

  reset(): void {
    this.commandsProcessed = 0;
    this.inputBytes = 0;
    this.errorReplies = 0;
    this.hits = 0;
    this.misses = 0;
    this.commands.clear();
    this.#lastCounts = undefined;
    this.#lastName = '';
    this.errors.clear();
  }
}
