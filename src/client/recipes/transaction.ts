/** What the callback of `transaction` can do. */

import type { BytesLike } from '../../base/bytes.js';
import type { Version } from '../../version/version.js';
import type { CollectionMethods } from '../collections/collection-methods.js';
import type { ReadOptions, TransactionSetOptions } from '../options/options.js';
import type { Entry } from '../requests/replies.js';

/** The transaction chooses the timeout, signal and quorum of its commands, and none of them waits or ignores an error. */
export type StepOptions = { readonly [Name in keyof ReadOptions | 'waitMs' | 'ifAbsent']?: never };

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
 * A node evaluates the methods on collections, in the order of their calls. Awaiting one takes a round trip, and counts as a
 * read of its keys. A write that is not awaited is only buffered. If one of these methods fails, so does the transaction, even if
 * the callback catches the error.
 */
export interface Transaction extends Public<CollectionMethods<StepOptions, StepOptions>> {
  get(key: BytesLike): Promise<string | null>;
  getBuffer(key: BytesLike): Promise<Uint8Array | null>;
  getEntry(key: BytesLike): Promise<TransactionEntry | null>;
  /** Reads the keys in parallel. */
  getMany(keys: Iterable<BytesLike>): Promise<(string | null)[]>;
  getManyBuffers(keys: Iterable<BytesLike>): Promise<(Uint8Array | null)[]>;
  exists(key: BytesLike): Promise<boolean>;
  ttl(key: BytesLike): Promise<number | null>;
  /** Buffers a write, and copies its bytes. @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
  set(key: BytesLike, value: BytesLike, options?: TransactionSetOptions): void;
  /** Buffers a delete. @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
  delete(key: BytesLike): void;
}
