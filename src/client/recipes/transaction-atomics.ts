/**
 * The atomic operations of a transaction. Each builds the same request as the client's method, so that both validate and
 * mean the same. The subclass turns that request into a step.
 */

import type { BytesLike } from '../../base/bytes.ts';
import type { Version } from '../../version/version.ts';
import type { Body } from '../../wire/body.ts';
import { CollectionMethods } from '../collections/collection-methods.ts';
import type { AtMostOneExpiry, OneExpiry } from '../options/expiry-types.ts';
import type {
  ExpireOptions,
  IncrementOptions,
  ReadOptions,
  SetCollectionOptions,
  TransactionSetOptions,
} from '../options/options.ts';
import {
  type AtomicTarget,
  appendRequest,
  conditionOf,
  expireRequest,
  incrementRequest,
  persistRequest,
  readDone,
  readPrevious,
  removeRequest,
  replaceRequest,
  setCollectionRequest,
  sumLike,
} from '../requests/atomic-requests.ts';
import { collectionOf, type GivenCollection } from '../requests/given-collection.ts';
import { textOf } from '../requests/replies.ts';
import type { Request } from '../transport/request.ts';

/** The transaction chooses the timeout, signal and quorum of its commands, and none of them waits or ignores an error. */
export type StepOptions = { readonly [Name in keyof ReadOptions | 'waitMs' | 'ifAbsent']?: never };

/** Null if nothing is stored, as in the client. True stands for the new version, which is assigned after the commit. */
type Stored = true | null;

const NONE = {};

export abstract class TransactionAtomics extends CollectionMethods<StepOptions, StepOptions> {
  /** Adds to an integer, and resolves with the sum. An expiry in the options applies only if the key has none. */
  increment<Ms>(
    key: BytesLike,
    by?: number,
    options?: AtMostOneExpiry<StepOptions & IncrementOptions, Ms>,
  ): Promise<number>;
  increment<Ms>(
    key: BytesLike,
    by: bigint,
    options?: AtMostOneExpiry<StepOptions & IncrementOptions, Ms>,
  ): Promise<bigint>;
  increment(
    key: BytesLike,
    by: number | bigint = 1,
    options: IncrementOptions = NONE,
  ): Promise<number | bigint> {
    return this.runOperation(
      () => incrementRequest(this.targetOf(key, options), by),
      (sum: string) => sumLike(by, BigInt(sum), key),
    );
  }

  /** Appends to a value, keeps its expiry, and resolves with the new length in bytes. */
  append(key: BytesLike, value: BytesLike, options: StepOptions = NONE): Promise<number> {
    return this.runOperation(() => appendRequest(this.targetOf(key, options), value));
  }

  /** Resolves with true, or with null if the key exists. */
  setIfAbsent<Ms>(
    key: BytesLike,
    value: BytesLike,
    options: AtMostOneExpiry<TransactionSetOptions, Ms> = NONE,
  ): Promise<Stored> {
    return this.runOperation(() =>
      replaceRequest(this.targetOf(key, options), value, 'absent', readIsStored),
    );
  }

  /** Resolves with true, or with null if the key is absent. */
  setIfPresent<Ms>(
    key: BytesLike,
    value: BytesLike,
    options: AtMostOneExpiry<TransactionSetOptions, Ms> = NONE,
  ): Promise<Stored> {
    return this.runOperation(() =>
      replaceRequest(this.targetOf(key, options), value, 'present', readIsStored),
    );
  }

  /** Resolves with true, or with null on a mismatch. A value that this transaction wrote matches no version. */
  compareAndSet<Ms>(
    key: BytesLike,
    version: Version | null,
    value: BytesLike,
    options: AtMostOneExpiry<TransactionSetOptions, Ms> = NONE,
  ): Promise<Stored> {
    return this.runOperation(() =>
      replaceRequest(this.targetOf(key, options), value, conditionOf(version), readIsStored),
    );
  }

  /** Resolves with whether the key had this version, and is deleted. */
  compareAndDelete(key: BytesLike, version: Version, options: StepOptions = NONE): Promise<boolean> {
    return this.runOperation(() =>
      removeRequest(this.targetOf(key, options), conditionOf(version), readDone),
    );
  }

  /** Stores a value, and resolves with the previous one. */
  getAndSet<Ms>(
    key: BytesLike,
    value: BytesLike,
    options: AtMostOneExpiry<TransactionSetOptions, Ms> = NONE,
  ): Promise<string | null> {
    return this.runOperation(
      () => replaceRequest(this.targetOf(key, options), value, 'always', readPrevious, true),
      textOf,
    );
  }

  /** Like {@link getAndSet}, but returns bytes. */
  getAndSetBuffer<Ms>(
    key: BytesLike,
    value: BytesLike,
    options: AtMostOneExpiry<TransactionSetOptions, Ms> = NONE,
  ): Promise<Uint8Array | null> {
    return this.runOperation(() =>
      replaceRequest(this.targetOf(key, options), value, 'always', readPrevious, true),
    );
  }

  /** Deletes a key, and resolves with its value. */
  getAndDelete(key: BytesLike, options: StepOptions = NONE): Promise<string | null> {
    return this.runOperation(
      () => removeRequest(this.targetOf(key, options), 'always', readPrevious, true),
      textOf,
    );
  }

  /** Like {@link getAndDelete}, but returns bytes. */
  getAndDeleteBuffer(key: BytesLike, options: StepOptions = NONE): Promise<Uint8Array | null> {
    return this.runOperation(() => removeRequest(this.targetOf(key, options), 'always', readPrevious, true));
  }

  /** Resolves with whether the expiry is set. A TTL counts from the commit. */
  expire<Ms = never, Indexed = never>(
    key: BytesLike,
    options: OneExpiry<StepOptions & ExpireOptions, Ms, Indexed>,
  ): Promise<boolean> {
    return this.runOperation(() => expireRequest(this.targetOf(key, options)));
  }

  /** Removes the expiry, and resolves with whether the key had one. */
  persist(key: BytesLike, options: StepOptions = NONE): Promise<boolean> {
    return this.runOperation(() => persistRequest(this.targetOf(key, options)));
  }

  /** Replaces a value of any type. Resolves with true, or with null if the `if` condition is not met. */
  setCollection<Ms>(
    key: BytesLike,
    collection: GivenCollection,
    options: AtMostOneExpiry<StepOptions & SetCollectionOptions, Ms> = NONE,
  ): Promise<Stored> {
    return this.runOperation(() =>
      setCollectionRequest(this.targetOf(key, options), collectionOf(collection).encode(), readIsStored),
    );
  }

  protected abstract targetOf<O extends object>(
    key: BytesLike,
    options: O,
  ): AtomicTarget & { readonly options: O };

  /** @param convert receives the result of the request's own parser. */
  protected abstract runOperation<T, Parsed = T>(
    build: () => Request,
    convert?: (parsed: Parsed) => T,
  ): Promise<T>;
}

function readIsStored(result: Body): Stored | undefined {
  const done = readDone(result);
  return done === false ? null : done;
}
