/**
 * Which requests of this node wait for keys, and which of its transactions hold keys, for `kvcli top --by transaction`. It decides
 * nothing. Keys are stored keys in Latin-1.
 */
import { latin1 } from '../../base/bytes.ts';
import { spend } from '../../base/work-meter.ts';
import type { Clock } from '../../ports/clock.ts';
import type { JobKeys } from '../job-keys.ts';

export const WAITED_KEYS_MAX = 64;
/** These bound the work of one report. */
const WAITERS_MAX = 2000;
const KEYS_PER_WAITER_MAX = 16;
const KEY_STEPS = 10;
/** A shorter attempt is ordinary, and may itself be about to find its keys locked. */
const HELD_MS_MIN = 20;

export interface TransactionClient {
  label(): { readonly address: string; readonly name: string; readonly user: string };
}

export interface WaitingJob {
  readonly keys: Pick<JobKeys, 'size' | 'has' | 'keys'>;
  readonly client: TransactionClient | undefined;
  readonly script: string | undefined;
}

export interface RunningBatch {
  participants(): readonly { readonly job: WaitingJob }[];
}

export class WaitGraph {
  /** The transactions that need locks from this node. Those outside an attempt are waiting. */
  readonly jobs = new Set<WaitingJob>();
  /** The other requests that wait for a holder. */
  readonly requests = new Set<{ readonly key: Uint8Array | undefined }>();
  readonly #clock: Clock;
  /** With the monotonic time at which each began. */
  readonly #attempts = new Map<RunningBatch, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The batch holds its keys until `ended` settles. */
  addAttempt(batch: RunningBatch, ended: Promise<unknown>): void {
    const remove = () => this.#attempts.delete(batch);
    this.#attempts.set(batch, this.#clock.monotonicMs());
    ended.then(remove, remove);
  }

  /** The keys that most requests wait for, with their numbers. */
  waited(): [string, number][] {
    const running = new Set(
      [...this.#attempts.keys()].flatMap((batch) => batch.participants().map(({ job }) => job)),
    );
    const keys = [
      ...firstOf(this.requests, WAITERS_MAX).flatMap(({ key }) => (key === undefined ? [] : latin1(key))),
      ...firstOf(this.jobs, WAITERS_MAX).flatMap((job) =>
        running.has(job) ? [] : firstOf(job.keys.keys(), KEYS_PER_WAITER_MAX),
      ),
    ];
    spend(keys.length * KEY_STEPS);
    return mostWaited(keys.map((key) => [key, 1]));
  }

  /** For each of the keys, the oldest running transaction that uses it. */
  holdersOf(wanted: readonly string[]) {
    const nowMs = this.#clock.monotonicMs();
    let left = wanted;
    return [...this.#attempts].flatMap(([batch, sinceMs]) => {
      const heldMs = nowMs - sinceMs;
      if (heldMs < HELD_MS_MIN) return [];
      return batch.participants().flatMap(({ job }) => {
        spend(left.length);
        const keys = left.filter((key) => job.keys.has(key));
        if (keys.length === 0) return [];
        left = left.filter((key) => !job.keys.has(key));
        return { client: job.client?.label(), script: job.script, heldMs, keyCount: job.keys.size, keys };
      });
    });
  }
}

/** Adds up the counts of each key, and returns the largest sums first. */
export function mostWaited(counts: readonly (readonly [string, number])[]): [string, number][] {
  const sums = new Map<string, number>();
  for (const [key, count] of counts) sums.set(key, (sums.get(key) ?? 0) + count);
  return [...sums].sort((a, b) => b[1] - a[1]).slice(0, WAITED_KEYS_MAX);
}

function firstOf<T>(items: Iterable<T>, countMax: number): T[] {
  const first: T[] = [];
  for (const item of items) if (first.push(item) === countMax) break;
  return first;
}
