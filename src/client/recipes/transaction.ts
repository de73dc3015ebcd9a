/** What the callback of `transaction` can do. */

import type { BytesLike, GivenList } from '../../base/bytes.ts';
import type { ValueType } from '../../collections/collection.ts';
import type { Version } from '../../version/version.ts';
import type { Listing } from '../list.ts';
import type { AtMostOneExpiry } from '../options/expiry-types.ts';
import type { CountOptions, ListOptions } from '../options/list-options.ts';
import type { TransactionSetOptions } from '../options/options.ts';
import type { KeyValues } from '../requests/iterables.ts';
import type { Entry } from '../requests/replies.ts';
import type { AnyEntry, ChosenValue, ValueChoice } from '../requests/typed-value.ts';
import type { Updated } from './pending-update.ts';
import type { TransactionAtomics } from './transaction-atomics.ts';
import type { TransactionListEntry } from './transaction-ranges.ts';
import type { Change } from './update-arguments.ts';

type Public<T> = Pick<T, keyof T>;

/** An {@link Entry} as a transaction sees it. */
export interface TransactionEntry extends Omit<Entry, 'version'> {
  /** Null if this transaction wrote the value: versions are assigned after the commit. */
  readonly version: Version | null;
}

/**
 * The argument of a `transaction` callback. Its reads return what the client's methods of the same names return. Each string
 * is fetched once, so reads are repeatable, and they include the transaction's own writes. Writes are buffered until the
 * callback has returned. After that, every method fails with `BAD_REQUEST`.
 *
 * A node evaluates the atomic operations and the methods on collections, in the order of their calls. Awaiting one takes a round
 * trip, and counts as a read of its keys. A write that is not awaited is only buffered. If one of these methods, `update` or
 * `setMany` fails, so does the transaction, even if the callback catches the error.
 */
export interface Transaction extends Public<TransactionAtomics> {
  get(key: BytesLike): Promise<string | null>;
  getBuffer(key: BytesLike): Promise<Uint8Array | null>;
  getEntry(key: BytesLike): Promise<TransactionEntry | null>;
  /** The version is null if the key is absent, or if this transaction wrote it. */
  getWithVersion(
    key: BytesLike,
  ): Promise<{ readonly value: string | null; readonly version: Version | null }>;
  /** Transfers a whole collection. The version is null if this transaction wrote the key. */
  getAny(key: BytesLike): Promise<AnyEntry<Version | null> | null>;
  type(key: BytesLike): Promise<ValueType | null>;
  /** Reads the keys in parallel. */
  getMany<List extends Iterable<BytesLike>>(keys: GivenList<List>): Promise<(string | null)[]>;
  getManyBuffers<List extends Iterable<BytesLike>>(keys: GivenList<List>): Promise<(Uint8Array | null)[]>;
  exists(key: BytesLike): Promise<boolean>;
  ttl(key: BytesLike): Promise<number | null>;
  /**
   * Lists a range in key order, with the writes that this transaction made before the iteration began. The transaction conflicts with
   * any change to the keys in the range, including new, deleted and expired ones. After a `limit` or a `break`, only the part up to
   * the last key counts.
   *
   * @throws KvError `TOO_LARGE` once the transaction has listed or counted 100,000 keys or 1,000 ranges. Each listed
   *   key, with about 30 bytes for its version, also counts towards the 16 MiB of the commit.
   */
  list<Values extends boolean = false, AnyType extends boolean = false>(
    options?: ListOptions & ValueChoice<Values, AnyType>,
  ): Listing<TransactionListEntry & ChosenValue<Values, AnyType>>;
  list<Values extends boolean = false, AnyType extends boolean = false>(
    options?: ListOptions & ValueChoice<Values, AnyType>,
  ): Listing<TransactionListEntry>;
  /** Counts the keys that {@link list} would return, with the same conflicts and limits. */
  count(options?: CountOptions): Promise<number>;
  /** Buffers a write, and copies its bytes. @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
  set<Ms>(key: BytesLike, value: BytesLike, options?: AtMostOneExpiry<TransactionSetOptions, Ms>): void;
  /** Buffers the writes, and resolves with their number. It must be awaited if the source is async. */
  setMany<Ms>(entries: KeyValues, options?: AtMostOneExpiry<TransactionSetOptions, Ms>): Promise<number>;
  /** Reads a value, and buffers the result of `change`. Await it before the callback returns, or writes the key in another way. */
  update<T extends Updated, Ms = unknown>(
    key: BytesLike,
    change: Change<string, T>,
    options?: AtMostOneExpiry<TransactionSetOptions, Ms>,
  ): Promise<T>;
  /** Like {@link update}, for binary values. */
  updateBuffer<T extends Updated, Ms = unknown>(
    key: BytesLike,
    change: Change<Uint8Array, T>,
    options?: AtMostOneExpiry<TransactionSetOptions, Ms>,
  ): Promise<T>;
  /** Buffers a delete. @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
  delete(key: BytesLike): void;
}
