/** The public types of views. */
import '../async-dispose.ts';
import type { Version } from '../../version/version.ts';
import type { Listing } from '../list.ts';
import type { AtMostOneExpiry, OneExpiry } from '../options/expiry-types.ts';
import type { ListOptions } from '../options/list-options.ts';
import type {
  ExpireOptions,
  OperationOptions,
  ReadOptions,
  ReplaceOptions,
  SetOptions,
  TransactionSetOptions,
  WatchOptions,
  WriteOptions,
} from '../options/options.ts';
import type { Transaction } from '../recipes/transaction.ts';
import type { StepOptions } from '../recipes/transaction-atomics.ts';
import type { Codec } from './codecs.ts';
import type { Key } from './key-codec.ts';
import type { StandardSchema } from './standard-schema.ts';

/** Options of `view`. */
export interface ViewOptions<Value = unknown, K extends Key = Key, Input = Value> {
  /** The type of each part of a key, such as `[String, Number]`. Default: any strings and integers. */
  readonly key?: { readonly [I in keyof K]: () => K[I] } | undefined;
  /** A Standard Schema, as from Zod or Valibot, that checks every write and read. Writes take its input type. */
  readonly value?: StandardSchema<Input, Value> | undefined;
  /** The stored format. MessagePack also holds dates, bytes and NaN. Default: `json`. */
  readonly codec?: 'json' | 'msgpack' | Codec<Input> | undefined;
}

/** The first parts of a key. */
export type KeyStart<K extends Key> = K extends readonly [...infer Head extends Key, unknown]
  ? Readonly<K> | KeyStart<Head>
  : Readonly<K>;

type KeyPrefix<K extends Key> = KeyStart<K extends readonly [...infer Head extends Key, unknown] ? Head : K>;

/** A range of a view's keys. A key must satisfy all bounds. */
export interface ViewRange<K extends Key = Key> {
  /** Only keys that have these parts and at least one more. */
  readonly prefix?: KeyPrefix<K> | undefined;
  /** The lower bound, inclusive, in either direction. */
  readonly from?: KeyStart<K> | undefined;
  /** The upper bound, exclusive, in either direction. */
  readonly to?: KeyStart<K> | undefined;
}

export interface ViewListOptions<K extends Key = Key>
  extends ViewRange<K>,
    Pick<ListOptions, 'reverse' | 'limit'> {
  /** Start just past this key, in the listing's direction. Pass the last key of a listing to continue it. */
  readonly after?: Readonly<K> | undefined;
}

/** An entry of a listing, or an event of a watch. */
export interface ViewEntry<Value, K extends Key = Key, V = Version> {
  readonly key: K;
  readonly value: Value;
  readonly version: V;
  /** Expiry time in ms since 1970; null if the value does not expire. */
  readonly expiresAtMs: number | null;
}

/** A running watch of a view. An event's value is null if the key is absent. */
export interface ViewWatch<Value, K extends Key = Key>
  extends AsyncIterableIterator<ViewEntry<Value | null, K, Version | null>> {
  /** Ends the watch, and with it a loop that is waiting for an event. Leaving the loop has the same effect. */
  close(): void;
  [Symbol.asyncDispose](): Promise<void>;
}

/** The result of `update`: the new value as a read returns it, or the callback's null or undefined. */
type AfterUpdate<Result, Value> = Result extends null | undefined
  ? Result
  : Result extends void
    ? undefined
    : Value;

/** The methods that a view has both on the client and in a transaction, with the options and results of each. */
interface ViewMethods<Value, K extends Key, Input, Reading, Atomic, Replacing, Stored> {
  /** The stored key, for kvcli or for a method that views lack. */
  keyOf(key: Readonly<K>): string;
  /** Null if the key is absent. */
  get(key: Readonly<K>, options?: Reading): Promise<Value | null>;
  /** The values in the order of `keys`, with null for absent keys. */
  getMany(keys: Iterable<Readonly<K>>, options?: Reading): Promise<(Value | null)[]>;
  /** The value with its version, for {@link compareAndSet}. Both are null if the key is absent. */
  getWithVersion(
    key: Readonly<K>,
    options?: Reading,
  ): Promise<{ readonly value: Value | null; readonly version: Version | null }>;
  /** Resolves with null if the key exists. */
  setIfAbsent<Ms>(
    key: Readonly<K>,
    value: NonNullable<Input>,
    options?: AtMostOneExpiry<Replacing, Ms>,
  ): Promise<Stored | null>;
  /** Resolves with null if the key is absent. */
  setIfPresent<Ms>(
    key: Readonly<K>,
    value: NonNullable<Input>,
    options?: AtMostOneExpiry<Replacing, Ms>,
  ): Promise<Stored | null>;
  /** Resolves with null if the key has another version. A `version` of null requires an absent key. */
  compareAndSet<Ms>(
    key: Readonly<K>,
    version: Version | null,
    value: NonNullable<Input>,
    options?: AtMostOneExpiry<Replacing, Ms>,
  ): Promise<Stored | null>;
  /** Resolves with whether the key had this version, and is deleted. */
  compareAndDelete(key: Readonly<K>, version: Version, options?: Atomic): Promise<boolean>;
  /**
   * Changes a value atomically, and keeps its expiry by default. `change` returns the new value, null to delete the key, or
   * undefined to leave it unchanged. It runs again after a conflict.
   */
  update<Result extends Input | null | undefined, Ms = unknown>(
    key: Readonly<K>,
    change: (value: Value | null) => Result | Promise<Result>,
    options?: AtMostOneExpiry<Replacing, Ms>,
  ): Promise<AfterUpdate<Result, Value>>;
  /** Sets the expiry. Resolves with false if the key is absent or the `if` condition is not met. */
  expire<Ms = never, Indexed = never>(
    key: Readonly<K>,
    options: OneExpiry<Atomic & ExpireOptions, Ms, Indexed>,
  ): Promise<boolean>;
  /** The remaining time to live in ms: null if the key is absent, `Infinity` if it does not expire. */
  ttl(key: Readonly<K>, options?: Reading): Promise<number | null>;
}

/**
 * The keys under one name, as tuples with typed values. Each method has the guarantees of the client's method of the same name.
 *
 * A call fails with `BAD_REQUEST` for an invalid key or value, and with `WRONG_TYPE` if it reads one that another program stored.
 * Null stands for an absent key, so it cannot be a whole value.
 */
export interface View<Value = unknown, K extends Key = Key, Input = Value>
  extends ViewMethods<Value, K, Input, ReadOptions, OperationOptions, ReplaceOptions, Version> {
  /** Stores a value, replacing any previous value and expiry. */
  set<Ms>(
    key: Readonly<K>,
    value: NonNullable<Input>,
    options?: AtMostOneExpiry<SetOptions, Ms>,
  ): Promise<Version>;
  /** Resolves with whether the key existed. */
  delete(key: Readonly<K>, options?: WriteOptions): Promise<boolean>;
  /** The entries in the order of their keys' parts: integers by value, and then strings by code point. */
  list(
    options?: ViewListOptions<K> & OperationOptions & Pick<ListOptions, 'pageSize' | 'retryPage'>,
  ): Listing<ViewEntry<Value, K>>;
  /** Counts the stored keys in a range, without reading or checking them. */
  count(options?: ViewRange<K> & OperationOptions): Promise<number>;
  /** Watches one key, the keys with a prefix, or by default the whole view. */
  watch(
    target?: Readonly<K> | (Pick<ViewRange<K>, 'prefix'> & Omit<WatchOptions, 'values'>),
    options?: Omit<WatchOptions, 'values'>,
  ): ViewWatch<Value, K>;
  /** The same view inside a transaction. */
  in(tx: Transaction): TransactionView<Value, K, Input>;
}

/**
 * A view inside a transaction. A write with an invalid key or value cancels the transaction, even if it is not awaited. With an
 * async schema, every write of a value must be awaited.
 */
export interface TransactionView<Value = unknown, K extends Key = Key, Input = Value>
  extends ViewMethods<Value, K, Input, never, StepOptions, TransactionSetOptions, true> {
  /** Buffers a write. Awaiting it takes no round trip. */
  set<Ms>(
    key: Readonly<K>,
    value: NonNullable<Input>,
    options?: AtMostOneExpiry<TransactionSetOptions, Ms>,
  ): Promise<void>;
  /** Buffers a delete. Awaiting it takes no round trip. */
  delete(key: Readonly<K>): Promise<void>;
  /** Includes the transaction's own writes. Any other change in the range is a conflict. */
  list(options?: ViewListOptions<K>): Listing<ViewEntry<Value, K, Version | null>>;
  /** Includes the transaction's own writes. Any other change in the range is a conflict. */
  count(options?: ViewRange<K>): Promise<number>;
}
