/** Runs tasks on many keys at once, and in order on each. A problem with one key stops no other, but any other failure does. */
import { formatCount } from '../../../src/base/quantity.ts';
import { UsageError } from '../../usage-error.ts';
import { InFlight } from '../in-flight.ts';
import { CONSECUTIVE_FAILURES_MAX } from '../retry.ts';
import { KeyProblem } from './findings.ts';
import { idOf, type StoreKey } from './store.ts';

/** May throw, to stop the run. */
export type OnProblem = (key: StoreKey, problem: KeyProblem) => void | Promise<void>;

export class KeyTasks {
  readonly #inFlight: InFlight;
  readonly #concurrency: number;
  readonly #onProblem: OnProblem;
  #failure: { readonly error: unknown } | undefined;
  #consecutiveFailures = 0;

  constructor(concurrency: number, onProblem: OnProblem) {
    // The stores bound the bytes.
    this.#inFlight = new InFlight({ tasksMax: concurrency, bytesMax: 0 });
    this.#concurrency = concurrency;
    this.#onProblem = onProblem;
  }

  /** Resolves once the task has started. Supports one caller at a time. @throws the failure of an earlier task. */
  async start(key: StoreKey, task: (key: StoreKey) => Promise<void>): Promise<void> {
    // Tasks that start together share their system calls, on all sides.
    if (this.#inFlight.tasks >= this.#concurrency) await this.#inFlight.idle(this.#concurrency / 2);
    if (this.#failure !== undefined) throw this.#failure.error;
    this.#inFlight.start(idOf(key), 0, () => this.#run(key, task));
  }

  /** Resolves when no task is in flight. @throws the first failure. */
  async finish(): Promise<void> {
    await this.#inFlight.idle();
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  async runAll(keys: Iterable<StoreKey>, task: (key: StoreKey) => Promise<void>): Promise<void> {
    for (const key of keys) await this.start(key, task);
    await this.finish();
  }

  async #run(key: StoreKey, task: (key: StoreKey) => Promise<void>): Promise<void> {
    try {
      await task(key);
      this.#consecutiveFailures = 0;
    } catch (error) {
      await this.#onError(key, error).catch((failure: unknown) => {
        this.#failure ??= { error: failure };
      });
    }
  }

  async #onError(key: StoreKey, error: unknown): Promise<void> {
    if (!(error instanceof KeyProblem)) throw error;
    const isFailure = error.reason === 'cluster' || error.reason === 'target';
    const isLast = isFailure && ++this.#consecutiveFailures === CONSECUTIVE_FAILURES_MAX;
    await this.#onProblem(key, error);
    if (isLast)
      throw new UsageError(
        `the ${error.reason} failed ${formatCount(CONSECUTIVE_FAILURES_MAX)} requests in a row`,
      );
  }
}
