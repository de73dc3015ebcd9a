/** A view on a client or a transaction. Each method converts the key and value, and calls the plain method of the same name. */
import type { BytesLike } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import type { Version } from '../../version/version.ts';
import { toArray } from '../finite-iterator.ts';
import type { Listing } from '../list.ts';
import { checkNames } from '../options/option-names.ts';
import { kindOf } from '../options/shown.ts';
import type { CallOrder } from '../order/call-order.ts';
import { LazyPromise } from '../recipes/lazy-promise.ts';
import type { Updated } from '../recipes/pending-update.ts';
import { TransactionAttempt } from '../recipes/transaction-attempt.ts';
import { type Change, requireChange } from '../recipes/update-arguments.ts';
import { listOf } from '../requests/iterables.ts';
import { showKey } from '../transport/errors.ts';
import type { Watch } from '../watch/watch-stream.ts';
import { codecOf } from './codecs.ts';
import { type Key, KeyCodec } from './key-codec.ts';
import { clientOrder, type Started, type StartOrder, StepOrder } from './start-order.ts';
import { type MaybePromise, ValueCodec } from './value-codec.ts';
import type { View, ViewEntry, ViewListOptions, ViewOptions, ViewRange, ViewWatch } from './view.ts';

/** An entry of a plain listing, or an event of a plain watch. */
interface PlainEntry {
  readonly key: Uint8Array;
  readonly type: string | null;
  readonly value?: Uint8Array | null | undefined;
  readonly version: Version | null;
  readonly expiresAtMs: number | null;
}

/** The plain methods. They check their own options, and `view.ts` states their results. */
interface Target {
  getBuffer(key: string, options?: object): Promise<Uint8Array | null>;
  getManyBuffers(keys: string[], options?: object): Promise<(Uint8Array | null)[]>;
  getEntry(key: string, options?: object): Promise<{ value: Uint8Array; version: Version | null } | null>;
  set(key: string, value: BytesLike, options?: object): unknown;
  setIfAbsent(key: string, value: BytesLike, options?: object): unknown;
  setIfPresent(key: string, value: BytesLike, options?: object): unknown;
  compareAndSet(key: string, version: Version | null, value: BytesLike, options?: object): unknown;
  compareAndDelete(key: string, version: Version, options?: object): unknown;
  delete(key: string, options?: object): unknown;
  updateBuffer(key: string, change: Change<Uint8Array, Updated>, options?: object): Promise<unknown>;
  expire(key: string, options: object): unknown;
  ttl(key: string, options?: object): unknown;
  list(options: object): AsyncIterable<PlainEntry>;
  count(options: object): Promise<number>;
  watch?(target: string | { readonly prefix: string }, options: object): Watch;
}

type Entry = ViewEntry<unknown, Key, Version | null>;

/** @throws KvError `BAD_REQUEST` for an invalid name or option. */
export function openView(client: Target, order: CallOrder, name: string, options: ViewOptions): View {
  checkNames(options, 'view');
  const keys = new KeyCodec(name, options.key);
  const view = new BoundView(
    client,
    clientOrder(order),
    keys,
    new ValueCodec(codecOf(options.codec), options.value),
  );
  return view satisfies Record<keyof View, unknown> as unknown as View;
}

class BoundView {
  readonly #target: Target;
  readonly #keys: KeyCodec;
  readonly #values: ValueCodec;
  readonly #order: StartOrder;

  constructor(target: Target, order: StartOrder, keys: KeyCodec, values: ValueCodec) {
    this.#target = target;
    this.#keys = keys;
    this.#values = values;
    this.#order = order;
  }

  in(tx: unknown): BoundView {
    if (tx instanceof TransactionAttempt)
      return new BoundView(tx, StepOrder.of(tx), this.#keys, this.#values);
    throw definite('BAD_REQUEST', `in requires the argument of a transaction's callback, not ${kindOf(tx)}`);
  }

  keyOf(key: Key): string {
    return this.#keys.encode(key);
  }

  async get(key: Key, options?: object) {
    const text = this.keyOf(key);
    return this.#decode(await this.#read([text], () => this.#target.getBuffer(text, options)), text);
  }

  async getMany(keys: Iterable<Key>, options?: object) {
    const texts = listOf(keys, 'keys').map((key) => this.keyOf(key));
    const values = await this.#read(texts, () => this.#target.getManyBuffers(texts, options));
    return Promise.all(values.map(async (bytes, i) => this.#decode(bytes, texts[i]!)));
  }

  async getWithVersion(key: Key, options?: object) {
    const text = this.keyOf(key);
    const entry = await this.#read([text], () => this.#target.getEntry(text, options));
    return { value: await this.#decode(entry?.value ?? null, text), version: entry?.version ?? null };
  }

  async ttl(key: Key, options?: object) {
    const text = this.keyOf(key);
    return this.#read([text], () => this.#target.ttl(text, options));
  }

  set(key: Key, value: unknown, options?: object) {
    return this.#store(key, value, (text, stored) => this.#target.set(text, stored, options));
  }

  setIfAbsent(key: Key, value: unknown, options?: object) {
    return this.#store(key, value, (text, stored) => this.#target.setIfAbsent(text, stored, options));
  }

  setIfPresent(key: Key, value: unknown, options?: object) {
    return this.#store(key, value, (text, stored) => this.#target.setIfPresent(text, stored, options));
  }

  compareAndSet(key: Key, version: Version | null, value: unknown, options?: object) {
    return this.#store(key, value, (text, stored) =>
      this.#target.compareAndSet(text, version, stored, options),
    );
  }

  compareAndDelete(key: Key, version: Version, options?: object) {
    return this.#change(key, (text) => this.#target.compareAndDelete(text, version, options));
  }

  delete(key: Key, options?: object) {
    return this.#change(key, (text) => this.#target.delete(text, options));
  }

  expire(key: Key, options: object) {
    return this.#change(key, (text) => this.#target.expire(text, options));
  }

  update(key: Key, change: Change<unknown, unknown>, options?: object) {
    return this.#change(key, (text) => {
      requireChange(change);
      let result: unknown;
      const changeBytes = async (bytes: Uint8Array | null): Promise<Updated> => {
        result = await change(await this.#decode(bytes, text));
        if (result === null || result === undefined) return result;
        const { stored, output } = await this.#values.encode(result, text);
        result = output;
        return stored;
      };
      const updated = this.#target.updateBuffer(text, changeBytes, options);
      return this.#after(updated, () => result);
    });
  }

  list(options: ViewListOptions = {}): Listing<Entry> {
    return {
      [Symbol.asyncIterator]: () => this.#entries(options),
      toArray: () => toArray(this.#entries(options)),
    };
  }

  async count(options: ViewRange = {}): Promise<number> {
    checkNames(options, 'count');
    const delayed = this.#order.beforeListing();
    if (delayed !== undefined) await delayed;
    return this.#target.count({ ...options, ...this.#rangeOf(options) });
  }

  watch(target: Key | ViewRange = {}, options: object = {}): ViewWatch<unknown> {
    if (this.#target.watch === undefined) throw definite('BAD_REQUEST', 'a transaction cannot watch');
    checkNames(options, 'watch');
    const isRange = (given: Key | ViewRange): given is ViewRange => kindOf(given) === 'object';
    const plain = isRange(target)
      ? { ...target, prefix: this.#keys.prefix(target.prefix) }
      : this.keyOf(target);
    const watch = this.#target.watch(plain, { ...options, values: true });
    return {
      next: async () => {
        const step = await watch.next();
        try {
          return step.done ? step : { done: false, value: await this.#entryOf(step.value) };
        } catch (error) {
          // A loop does not close an iterator that throws.
          watch.close();
          throw error;
        }
      },
      return: async () => {
        watch.close();
        return { done: true, value: undefined };
      },
      close: () => watch.close(),
      [Symbol.asyncDispose]: () => watch[Symbol.asyncDispose](),
      [Symbol.asyncIterator]() {
        return this;
      },
    };
  }

  async *#entries(options: ViewListOptions): AsyncGenerator<Entry> {
    checkNames(options, 'list');
    const [range, after] = [this.#rangeOf(options), this.#boundOf(options.after)];
    const delayed = this.#order.beforeListing();
    if (delayed !== undefined) await delayed;
    for await (const entry of this.#target.list({ ...options, ...range, after, values: true, anyType: true }))
      yield this.#entryOf(entry);
  }

  async #entryOf({ key, type, value, version, expiresAtMs }: PlainEntry): Promise<Entry> {
    const parts = this.#keys.decode(key);
    if (value === undefined) throw definite('WRONG_TYPE', `${showKey(key)} holds a ${type}, not a string`);
    return { key: parts, value: await this.#decode(value, key), version, expiresAtMs };
  }

  #rangeOf({ prefix, from, to }: ViewRange): object {
    return { prefix: this.#keys.prefix(prefix), from: this.#boundOf(from), to: this.#boundOf(to) };
  }

  #boundOf(parts: Key | undefined): string | undefined {
    return parts === undefined ? undefined : this.#keys.bound(parts);
  }

  #decode(bytes: Uint8Array | null, key: BytesLike): MaybePromise<unknown> {
    return bytes === null ? null : this.#values.decode(bytes, key);
  }

  #read<T>(keys: readonly string[], start: () => MaybePromise<T>): MaybePromise<T> {
    return resultOf(this.#order.run(keys, undefined, start));
  }

  #store(key: Key, value: unknown, start: (key: string, stored: BytesLike) => unknown): Promise<unknown> {
    return this.#write(() => {
      const text = this.keyOf(key);
      return this.#order.run([text], this.#values.encode(value, text), ({ stored }) => start(text, stored));
    });
  }

  #change(key: Key, start: (key: string) => unknown): Promise<unknown> {
    return this.#write(() => {
      const text = this.keyOf(key);
      return this.#order.run([text], text, start);
    });
  }

  /** A transaction must not commit without a write that was refused, or that is still waiting for its schema. */
  #write(begin: () => MaybePromise<Started<unknown>>): Promise<unknown> {
    if (this.#target instanceof TransactionAttempt)
      return this.#after(this.#target.writeWhole(begin), resultOf);
    try {
      return Promise.resolve(resultOf(begin()));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Like `then`, but a step of a transaction is awaited only if the result is. */
  #after<A>(promise: Promise<A>, next: (result: A) => unknown): Promise<unknown> {
    return promise instanceof LazyPromise ? new LazyPromise(() => promise.then(next)) : promise.then(next);
  }
}

function resultOf<T>(started: MaybePromise<Started<T>>): MaybePromise<T> {
  return started instanceof Promise ? started.then(([result]) => result) : started[0];
}
