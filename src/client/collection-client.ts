/** The client's operations on whole collections, and how it sends the commands of `collections/`. */

import type { BytesLike } from '../base/bytes.js';
import { definite } from '../base/errors.js';
import { Collection, VALUE_TYPES, type ValueType } from '../collections/collection.js';
import { type CollectionJson, collectionFromJson } from '../collections/json.js';
import type { Version } from '../version/version.js';
import type { Reply } from '../wire/resp/reply-reader.js';
import { AtomicClient } from './atomic-client.js';
import type { Converter } from './collections/results.js';
import type { ReadOptions, SetCollectionOptions } from './options/options.js';
import { setCollectionRequest } from './requests/atomic-requests.js';
import { type Command, commandRequest, EMPTY_REPLY } from './requests/command-request.js';
import { getRequest } from './requests/operations.js';
import { readAnyEntry, readType } from './requests/replies.js';
import { limitsRequest, type StoreLimits } from './requests/store-limits.js';
import type { AnyEntry } from './requests/typed-value.js';
import type { ReplyReader } from './transport/request.js';

const NONE = {};

export class CollectionClient extends AtomicClient {
  /** The type of the key's value: `string`, `hash`, `set`, `zset` or `list`; null if the key is absent. */
  type(key: BytesLike, options: ReadOptions = NONE): Promise<ValueType | null> {
    return this.#getAny(key, options, readType, true);
  }

  /** Reads a value of any type, with its version and expiry; null if the key is absent. */
  getAny(key: BytesLike, options: ReadOptions = NONE): Promise<AnyEntry | null> {
    return this.#getAny(key, options, readAnyEntry, false);
  }

  /**
   * Stores a whole collection, replacing a value of any type. Resolves with the new version, or null if the `if` condition
   * is not met.
   *
   * `await kv.setCollection('tags', { type: 'set', value: ['a', 'b'] }, { ttlMs: 60_000 })`
   *
   * @param collection the `contents` or the `collection` of an entry. It must have at least one element.
   * @throws KvError `TOO_LARGE` above the nodes' limit on a collection.
   */
  setCollection(
    key: BytesLike,
    collection: CollectionJson | Collection,
    options: SetCollectionOptions = NONE,
  ): Promise<Version | null> {
    return this.runRequest(() =>
      setCollectionRequest(this.targetOf(key, options), collectionOf(collection).encode()),
    );
  }

  protected async runCommand<T>(build: () => Command, convert: Converter<T>): Promise<T> {
    const command = build();
    const request = commandRequest(command, this.targetOf('', command.options).timeoutMs);
    return convert(command.isEmpty ? EMPTY_REPLY : await this.runRequest<Reply>(() => request));
  }

  /** For kvcli. Not for applications: it may change between releases. */
  storeLimits(): Promise<StoreLimits> {
    return this.runRequest(limitsRequest);
  }

  #getAny<T>(key: BytesLike, options: ReadOptions, readReply: ReplyReader<T>, noValue: boolean): Promise<T> {
    return this.runRequest(() => {
      const target = this.targetOf(key, options);
      const request = getRequest(target.key, options, readReply, target.timeoutMs);
      request.anyType = true;
      request.noValue = noValue;
      return request;
    });
  }
}

/** @throws KvError `BAD_REQUEST` */
function collectionOf(given: CollectionJson | Collection): Collection {
  if (given instanceof Collection) return given;
  const { type, value, valueBase64 } = Object(given) as Record<string, unknown>;
  const known = VALUE_TYPES.find((name) => name === type);
  if (known === undefined || known === 'string' || (value === undefined) === (valueBase64 === undefined))
    throw definite(
      'BAD_REQUEST',
      'a collection must be { type, value }, with the type hash, set, zset or list',
    );
  return collectionFromJson(known, value ?? valueBase64, value === undefined);
}
