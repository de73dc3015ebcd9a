/** Keeps the calls on one key in order, although an async schema delays some of them. */
import { toBytes } from '../../base/bytes.ts';
import type { CallOrder } from '../order/call-order.ts';
import type { MaybePromise } from './value-codec.ts';

/** The result of a call that has started. The array keeps a promise from being awaited, which in a transaction is a read. */
export type Started<T> = readonly [result: MaybePromise<T>];

export interface StartOrder {
  /** Calls `start` once `argument` is ready; usually at once. It takes effect after the earlier calls on `keys`. */
  run<A, T>(
    keys: readonly string[],
    argument: MaybePromise<A>,
    start: (argument: A) => MaybePromise<T>,
  ): MaybePromise<Started<T>>;
  /** Resolves when a listing may start; undefined if it may at once. */
  beforeListing(): Promise<unknown> | undefined;
}

/** A delayed write, which has one key, keeps its place among all calls of the client. */
export function clientOrder(order: CallOrder): StartOrder {
  return {
    run: (keys, argument, start) => [
      argument instanceof Promise
        ? order.keepPlace(toBytes(keys[0]!), async () => start(await argument))
        : start(argument),
    ],
    beforeListing: () => undefined,
  };
}

const orders = new WeakMap<object, StepOrder>();

/** The steps of a transaction are not requests, so they are ordered by when they start. */
export class StepOrder implements StartOrder {
  /** For each key with a delayed call: settles when its last call has started or failed. */
  readonly #last = new Map<string, Promise<unknown>>();

  /** All views of a transaction share one order. */
  static of(target: object): StepOrder {
    return orders.getOrInsertComputed(target, () => new StepOrder());
  }

  run<A, T>(
    keys: readonly string[],
    argument: MaybePromise<A>,
    start: (argument: A) => MaybePromise<T>,
  ): MaybePromise<Started<T>> {
    const earlier = this.#last.size === 0 ? [] : keys.flatMap((key) => this.#last.get(key) ?? []);
    if (earlier.length === 0 && !(argument instanceof Promise)) return [start(argument)];
    // A failed call also waits for its turn, or the next call would overtake the earlier ones.
    const started = Promise.allSettled([argument, ...earlier]).then(
      async (): Promise<Started<T>> => [start(await argument)],
    );
    const forget = (): void => {
      for (const key of keys) if (this.#last.get(key) === last) this.#last.delete(key);
    };
    const last = started.then(forget, forget);
    for (const key of keys) this.#last.set(key, last);
    return started;
  }

  beforeListing(): Promise<unknown> | undefined {
    return this.#last.size === 0 ? undefined : Promise.all(this.#last.values());
  }
}
