/** The methods of all types of collection, and the scans of their elements. */

import type { BytesLike } from '../../base/bytes.ts';
import { type FiniteIterator, withToArray } from '../finite-iterator.ts';
import type { ReadOptions } from '../options/options.ts';
import type { CommandArgument } from '../requests/command-request.ts';
import { on } from './arguments.ts';
import {
  asScore,
  type ElementScanOptions,
  inPairs,
  type PageConverter,
  scanElements,
  singly,
} from './element-scan.ts';
import { asBytes, asText } from './results.ts';
import { StreamMethods } from './stream-methods.ts';

const SCAN_METHODS = { hscan: 'hashScan', sscan: 'setScan', zscan: 'sortedSetScan' };

/**
 * An absent key counts as an empty collection, and a collection that becomes empty is deleted, except a stream. A key of
 * another type fails with `WRONG_TYPE`.
 */
export abstract class CollectionMethods<Read extends object, Write extends object> extends StreamMethods<
  Read,
  Write
> {
  /**
   * Iterates over a hash of any size, a page at a time. A field that exists throughout is returned at least once; one that
   * is added or deleted meanwhile may or may not be. `timeoutMs` applies to each page.
   *
   * `for await (const [field, value] of kv.hashScan('users', { match: 'a*' })) …`
   */
  hashScan(
    key: BytesLike,
    options?: Read & ElementScanOptions,
  ): FiniteIterator<[field: string, value: string]> {
    return this.#scan('hscan', key, inPairs(asText, asText), options);
  }

  /** Like {@link hashScan}, but returns bytes. */
  hashScanBuffers(
    key: BytesLike,
    options?: Read & ElementScanOptions,
  ): FiniteIterator<[field: Uint8Array, value: Uint8Array]> {
    return this.#scan('hscan', key, inPairs(asBytes, asBytes), options);
  }

  /** Iterates over a set, as {@link hashScan} does over a hash. */
  setScan(key: BytesLike, options?: Read & ElementScanOptions): FiniteIterator<string> {
    return this.#scan('sscan', key, singly(asText), options);
  }

  /** Like {@link setScan}, but returns bytes. */
  setScanBuffers(key: BytesLike, options?: Read & ElementScanOptions): FiniteIterator<Uint8Array> {
    return this.#scan('sscan', key, singly(asBytes), options);
  }

  /** Iterates over a sorted set in no particular order, as {@link hashScan} does over a hash. */
  sortedSetScan(
    key: BytesLike,
    options?: Read & ElementScanOptions,
  ): FiniteIterator<[member: string, score: number]> {
    return this.#scan('zscan', key, inPairs(asText, asScore), options);
  }

  /** Like {@link sortedSetScan}, but returns bytes. */
  sortedSetScanBuffers(
    key: BytesLike,
    options?: Read & ElementScanOptions,
  ): FiniteIterator<[member: Uint8Array, score: number]> {
    return this.#scan('zscan', key, inPairs(asBytes, asScore), options);
  }

  /** Fetches a page of a scan or listing. In a transaction, a page has no trace of its own. */
  protected tracePage<T>(_method: string, _key: BytesLike | undefined, fetch: () => Promise<T>): Promise<T> {
    return fetch();
  }

  #scan<T>(
    name: keyof typeof SCAN_METHODS,
    key: BytesLike,
    convert: PageConverter<T>,
    options: ElementScanOptions = {},
  ): FiniteIterator<T> {
    const send = (args: CommandArgument[], read: ReadOptions) =>
      this.tracePage(SCAN_METHODS[name], key, () =>
        this.call(
          () => on(name, key, ...args),
          (reply) => reply,
          read,
        ),
      );
    return withToArray(scanElements(send, convert, options));
  }
}
