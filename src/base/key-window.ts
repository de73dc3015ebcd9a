/**
 * Runs the requests of one multi-key command, a bounded number at a time. It needs no promise per request.
 *
 * The window narrows under load: a request rejected with BUSY is retried when another one ends, and fails only if no
 * other is running.
 */
import { KvError } from './errors.ts';

/** The usual number of concurrent requests for one command. */
export const PARALLEL = 64;

export interface KeyWindowOptions {
  readonly count: number;
  /** The maximum number of concurrent requests. */
  readonly width: number;
  /** Whether no further requests start after one has failed. */
  readonly stopsOnError: boolean;
  /** Starts a request, which must lead to one call of `onDone` or `onFailed`, possibly at once. */
  readonly start: (index: number) => void;
}

export interface KeyFailure {
  readonly index: number;
  readonly error: unknown;
}

export class KeyWindow {
  readonly failures: KeyFailure[] = [];
  readonly #options: KeyWindowOptions;
  readonly #refused: number[] = [];
  #width: number;
  #next = 0;
  #running = 0;
  /** `#startMore` is running or about to run. */
  #isStarting = false;
  #resolve: (errors: unknown[]) => void = () => {};

  constructor(options: KeyWindowOptions) {
    this.#options = options;
    this.#width = Math.min(options.width, options.count);
  }

  /** Resolves when all started requests have ended, with the errors in index order. */
  run(): Promise<unknown[]> {
    return new Promise((resolve) => {
      this.#resolve = resolve;
      this.#startMore();
    });
  }

  onDone(): void {
    this.#running--;
    if (this.#isStarting) return;
    // The coordinator counts a request as in flight until its callback has returned.
    this.#isStarting = true;
    void Promise.resolve().then(() => this.#startMore());
  }

  onFailed(index: number, error: unknown): void {
    if (this.#width > 1 && error instanceof KvError && error.code === 'BUSY' && error.definite) {
      this.#width--;
      this.#refused.push(index);
    } else this.failures.push({ index, error });
    this.onDone();
  }

  #startMore(): void {
    this.#isStarting = true;
    while (this.#running < this.#width && this.#hasMore()) {
      const index = this.#refused.pop() ?? this.#next++;
      this.#running++;
      try {
        this.#options.start(index);
      } catch (error) {
        this.onFailed(index, error);
      }
    }
    this.#isStarting = false;
    if (this.#running === 0)
      this.#resolve(this.failures.sort((a, b) => a.index - b.index).map(({ error }) => error));
  }

  #hasMore(): boolean {
    const { count, stopsOnError } = this.#options;
    if (stopsOnError && this.failures.length > 0) return false;
    return this.#refused.length > 0 || this.#next < count;
  }
}

/** @returns the results of the items that succeeded, at their indexes, and the errors of the others. */
export async function forEachKey<T, R>(
  items: readonly T[],
  run: (item: T) => Promise<R>,
  width: number,
  stopsOnError: boolean,
): Promise<{ results: R[]; errors: unknown[]; failures: readonly KeyFailure[] }> {
  const results: R[] = new Array(items.length);
  const start = (i: number): void =>
    void run(items[i]!).then(
      (result) => {
        results[i] = result;
        window.onDone();
      },
      (error: unknown) => window.onFailed(i, error),
    );
  const window = new KeyWindow({ count: items.length, width, stopsOnError, start });
  return { results, errors: await window.run(), failures: window.failures };
}

/** Returns all results, or throws the first error. No further items start after an error. */
export async function allOf<T, R>(items: readonly T[], run: (item: T) => Promise<R>): Promise<R[]> {
  const { results, errors } = await forEachKey(items, run, PARALLEL, true);
  if (errors.length > 0) throw errors[0];
  return results;
}
