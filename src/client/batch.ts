/**
 * Runs many single-key requests under one promise. They are pipelined in a bounded window, which applies backpressure
 * to the source, so the source may be larger than memory. Nothing is atomic across keys.
 */
import { userKey } from '../base/databases.ts';
import { definite, KvError } from '../base/errors.ts';
import { inCallersContext } from './context.ts';
import type { Dispatcher } from './dispatcher.ts';
import { showKey } from './transport/errors.ts';
import type { Request, RequestSink } from './transport/request.ts';

/** After this many failures the rest of the source is not read. */
export const FAILURES_MAX = 1000;

const FAILURES_SHOWN = 3;
const NO_KEY = new Uint8Array(0);

/** A failed key of a batch. */
export interface KeyFailure {
  /** Empty if the caller passed an invalid key. */
  readonly key: Uint8Array;
  readonly error: KvError;
}

/**
 * Reports the failed keys of a batch. `code` is that of the first failure. `definite` is true if none of the failed
 * keys was changed.
 */
export class KvBatchError extends KvError {
  /** Every failed key, in order of failure. */
  readonly failures: readonly KeyFailure[];
  /** The number of keys that succeeded. */
  readonly succeeded: number;

  constructor(failures: readonly KeyFailure[], succeeded: number) {
    const first = failures[0]!.error;
    const isDefinite = failures.every((failure) => failure.error.definite);
    super(first.code, batchMessage(failures, succeeded), { definite: isDefinite, cause: first });
    this.name = 'KvBatchError';
    this.failures = failures;
    this.succeeded = succeeded;
  }
}

export class Batch implements RequestSink {
  readonly #dispatcher: Dispatcher;
  readonly #windowMax: number;
  readonly #onResult: ((index: number, result: unknown) => void) | undefined;
  readonly #failures: KeyFailure[] = [];
  #started = 0;
  #succeeded = 0;
  #outstanding = 0;
  #isStopped = false;
  /** Cancels the wait for the source's next item. */
  #cancelNext: (() => void) | undefined;
  /** Resumes `run` once at most `#wakeAt` requests are outstanding. */
  #wake: (() => void) | undefined;
  #wakeAt = 0;

  /**
   * @param windowMax the maximum number of outstanding requests.
   * @param onResult receives each result with the index of its key in the source.
   */
  constructor(
    dispatcher: Dispatcher,
    windowMax: number,
    onResult?: (index: number, result: unknown) => void,
  ) {
    this.#dispatcher = dispatcher;
    this.#windowMax = windowMax;
    this.#onResult = onResult;
  }

  /**
   * Runs one request per item and returns the number of items.
   *
   * @param toRequest builds an item's request. If it throws a KvError, that key counts as failed.
   * @throws KvBatchError if any key failed, after all started requests have completed.
   */
  async run<T>(
    items: Iterable<T> | AsyncIterable<T>,
    toRequest: (item: T) => Request,
    keyOf: (item: T) => Uint8Array,
  ): Promise<number> {
    try {
      if (Symbol.asyncIterator in items) {
        const source = items[Symbol.asyncIterator]();
        for (let next = await this.#next(source); next !== undefined; next = await this.#next(source)) {
          await this.#waitForRoom();
          if (this.#isStopped) break;
          this.#start(next.value, toRequest, keyOf);
        }
        // Not awaited, because the source may be stalled.
        if (this.#isStopped) source.return?.().then(undefined, () => {});
      } else if (sizeOf(items) > this.#windowMax) {
        await this.#runCollection(items, toRequest, keyOf);
      } else {
        for (const item of items) {
          if (this.#outstanding >= this.#windowMax) await this.#waitForRoom();
          if (this.#isStopped) break;
          this.#start(item, toRequest, keyOf);
        }
      }
    } finally {
      await this.#drainTo(0);
    }
    if (this.#failures.length > 0) throw new KvBatchError(this.#failures, this.#succeeded);
    return this.#started;
  }

  /**
   * The items beyond the window start later, but keep their place in the order of calls. They enter it only if another call is made
   * meanwhile, because that takes memory for each.
   */
  async #runCollection<T>(
    items: Iterable<T>,
    toRequest: (item: T) => Request,
    keyOf: (item: T) => Uint8Array,
  ): Promise<void> {
    const { order } = this.#dispatcher;
    const all = [...items];
    const entered: (Request | undefined)[] = [];
    let next = 0;
    const enterRest = inCallersContext(() => {
      for (let i = next; i < all.length; i++) {
        try {
          entered.push(toRequest(all[i]!));
          order.reserve(entered.at(-1)!);
        } catch {
          entered.push(undefined); // The item fails again when it starts.
        }
      }
      entered.reverse();
    });
    const requestOf = (item: T) => entered.pop() ?? toRequest(item);
    try {
      while (next < all.length) {
        if (this.#outstanding >= this.#windowMax) {
          if (entered.length === 0) order.beforeNextCall = enterRest;
          await this.#waitForRoom();
          if (order.beforeNextCall === enterRest) order.beforeNextCall = undefined;
        }
        if (this.#isStopped) break;
        this.#start(all[next++]!, requestOf, keyOf);
      }
    } finally {
      for (const request of entered) if (request !== undefined) order.leave(request);
    }
  }

  /**
   * Stops a batch that is waiting for its source. Otherwise it would notice only at the next item, which may never
   * arrive.
   */
  onCancelled(code: 'ABORTED' | 'CLOSED'): void {
    if (this.#cancelNext !== undefined)
      this.#fail(NO_KEY, definite(code, 'the batch was stopped while waiting for the next key'));
  }

  /** The next item; undefined at the end of the source or once the batch is stopped. */
  #next<T>(source: AsyncIterator<T>): Promise<IteratorYieldResult<T> | undefined> {
    return new Promise((resolve, reject) => {
      if (this.#isStopped) return resolve(undefined);
      this.#cancelNext = () => resolve(undefined);
      const settle = (end: () => void): void => {
        this.#cancelNext = undefined;
        end();
      };
      source.next().then(
        (result) => settle(() => resolve(result.done === true ? undefined : result)),
        (error) => settle(() => reject(error)),
      );
    });
  }

  onDone(request: Request, result: unknown): void {
    this.#succeeded++;
    this.#onResult?.(request.sinkIndex, result);
    this.#onEnd();
  }

  onFailed(request: Request, error: KvError): void {
    this.#fail(userKey(request.key), error);
    this.#onEnd();
  }

  #start<T>(item: T, toRequest: (item: T) => Request, keyOf: (item: T) => Uint8Array): void {
    const index = this.#started++;
    let request: Request;
    try {
      request = toRequest(item);
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      this.#fail(keyOf(item), error);
      return;
    }
    request.receiver = this;
    request.sinkIndex = index;
    this.#outstanding++;
    this.#dispatcher.start(request);
  }

  #fail(key: Uint8Array, error: KvError): void {
    this.#failures.push({ key, error });
    // All later keys would fail in the same way.
    const isCancelled = error.code === 'ABORTED' || error.code === 'CLOSED';
    if (!isCancelled && this.#failures.length < FAILURES_MAX) return;
    this.#isStopped = true;
    this.#cancelNext?.();
  }

  #onEnd(): void {
    this.#outstanding--;
    if (this.#outstanding > this.#wakeAt || this.#wake === undefined) return;
    this.#wake();
    this.#wake = undefined;
  }

  /** If the window is full, waits until it is half empty, so that not every item has to await a promise. */
  #waitForRoom(): Promise<void> | undefined {
    return this.#outstanding < this.#windowMax ? undefined : this.#drainTo(Math.floor(this.#windowMax / 2));
  }

  #drainTo(outstanding: number): Promise<void> | undefined {
    if (this.#outstanding <= outstanding) return undefined;
    this.#wakeAt = outstanding;
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}

/** 0 for a source such as a generator, which may be larger than memory. */
function sizeOf(items: Iterable<unknown>): number {
  if (Array.isArray(items)) return items.length;
  return items instanceof Map || items instanceof Set ? items.size : 0;
}

function batchMessage(failures: readonly KeyFailure[], succeeded: number): string {
  const shown = failures.slice(0, FAILURES_SHOWN).map(({ key, error }) => `${showKey(key)} (${error.code})`);
  const more = failures.length - shown.length;
  const names = more > 0 ? `${shown.join(', ')} and ${more} more` : shown.join(', ');
  const counts = `${failures.length} of ${failures.length + succeeded} keys failed`;
  return `${counts}, see failures: ${names}; first error: ${failures[0]!.error.message}`;
}
