/** The client's operations on hashes, sets, sorted sets and lists. */

import type { BytesLike } from '../base/bytes.js';
import { definite } from '../base/errors.js';
import { Collection, VALUE_TYPES, type ValueType } from '../collections/collection.js';
import { type CollectionJson, collectionFromJson } from '../collections/json.js';
import type { Version } from '../version/version.js';
import type { Reply } from '../wire/resp/reply-reader.js';
import { AtomicClient } from './atomic-client.js';
import type { OperationOptions, ReadOptions, SetCollectionOptions } from './options/options.js';
import { incrementText, setCollectionRequest, sumLike } from './requests/atomic-requests.js';
import {
  bufferReply,
  type CommandBufferReply,
  type CommandReply,
  textReply,
} from './requests/command-reply.js';
import { type CommandArgument, commandRequest } from './requests/command-request.js';
import { getRequest, isBytesLike, keyBytes } from './requests/operations.js';
import { readAnyEntry, readType } from './requests/replies.js';
import { limitsRequest, type StoreLimits } from './requests/store-limits.js';
import type { AnyEntry } from './requests/typed-value.js';
import type { ReplyReader } from './transport/request.js';

/** The arguments of a command after its name, and then optionally its options. */
export type CommandArguments = readonly CommandArgument[] | readonly [...CommandArgument[], ReadOptions];

/** Fields and their values: an object, a Map, or an array of pairs. */
export type HashFields =
  | Readonly<Record<string, CommandArgument>>
  | Iterable<readonly [field: BytesLike, value: CommandArgument]>;

const NONE = {};

/**
 * An absent key counts as an empty collection, and a collection that becomes empty is deleted. A key of another type fails
 * with `WRONG_TYPE`. Writes to one key are atomic operations, and keep the key's expiry.
 */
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

  /** Reads a field of a hash as text; null if it is absent. */
  async hashGet(key: BytesLike, field: BytesLike, options: ReadOptions = NONE): Promise<string | null> {
    return textReply(await this.#onKey('hget', key, [field], options)) as string | null;
  }

  /** Like {@link hashGet}, but returns bytes. */
  async hashGetBuffer(
    key: BytesLike,
    field: BytesLike,
    options: ReadOptions = NONE,
  ): Promise<Uint8Array | null> {
    return bufferReply(await this.#onKey('hget', key, [field], options)) as Uint8Array | null;
  }

  /** Reads fields of a hash as text, in one step and in the order of `fields`, with null for absent ones. */
  async hashGetMany(
    key: BytesLike,
    fields: Iterable<BytesLike>,
    options: ReadOptions = NONE,
  ): Promise<(string | null)[]> {
    return textReply(await this.#getFields(key, fields, options)) as (string | null)[];
  }

  /** Like {@link hashGetMany}, but returns bytes. */
  async hashGetManyBuffers(
    key: BytesLike,
    fields: Iterable<BytesLike>,
    options: ReadOptions = NONE,
  ): Promise<(Uint8Array | null)[]> {
    return bufferReply(await this.#getFields(key, fields, options)) as (Uint8Array | null)[];
  }

  /** Reads a whole hash as text; `{}` if the key is absent. */
  async hashGetAll(key: BytesLike, options: ReadOptions = NONE): Promise<Record<string, string>> {
    return textReply(await this.#onKey('hgetall', key, [], options)) as Record<string, string>;
  }

  /** Reads a whole hash as bytes. */
  async hashGetAllBuffers(
    key: BytesLike,
    options: ReadOptions = NONE,
  ): Promise<[field: Uint8Array, value: Uint8Array][]> {
    return bufferReply(await this.#onKey('hgetall', key, [], options)) as [Uint8Array, Uint8Array][];
  }

  /** Checks whether a hash has the field. */
  async hashExists(key: BytesLike, field: BytesLike, options: ReadOptions = NONE): Promise<boolean> {
    return textReply(await this.#onKey('hexists', key, [field], options)) === 1;
  }

  /** The number of fields of a hash. */
  async hashLength(key: BytesLike, options: ReadOptions = NONE): Promise<number> {
    return textReply(await this.#onKey('hlen', key, [], options)) as number;
  }

  /**
   * Sets one field of a hash, or several in one step. Resolves with the number of fields that are new.
   *
   * `await kv.hashSet('user:7', { name: 'Ada', visits: 1 })`
   */
  hashSet(
    key: BytesLike,
    field: BytesLike,
    value: CommandArgument,
    options?: OperationOptions,
  ): Promise<number>;
  hashSet(key: BytesLike, fields: HashFields, options?: OperationOptions): Promise<number>;
  async hashSet(key: BytesLike, first: BytesLike | HashFields, ...rest: unknown[]): Promise<number> {
    const args = isBytesLike(first) ? [first, rest.shift() as CommandArgument] : flatFields(first);
    const [options = NONE] = rest as OperationOptions[];
    return args.length === 0 ? 0 : (textReply(await this.#onKey('hset', key, args, options)) as number);
  }

  /** Deletes one field of a hash, or several in one step. Resolves with the number that existed. */
  async hashDelete(
    key: BytesLike,
    fields: BytesLike | Iterable<BytesLike>,
    options: OperationOptions = NONE,
  ): Promise<number> {
    const args = isBytesLike(fields) ? [fields] : listOf(fields);
    return args.length === 0 ? 0 : (textReply(await this.#onKey('hdel', key, args, options)) as number);
  }

  /** Adds to the integer in a field of a hash, as {@link increment} does to a key, and resolves with the sum. */
  hashIncrement(key: BytesLike, field: BytesLike, by?: number, options?: OperationOptions): Promise<number>;
  hashIncrement(key: BytesLike, field: BytesLike, by: bigint, options?: OperationOptions): Promise<bigint>;
  async hashIncrement(
    key: BytesLike,
    field: BytesLike,
    by: number | bigint = 1,
    options: OperationOptions = NONE,
  ): Promise<number | bigint> {
    const sum = textReply(await this.#onKey('hincrby', key, [field, incrementText(by)], options));
    return sumLike(by, BigInt(sum as number | bigint), key);
  }

  /**
   * Runs any of Redis's non-blocking commands on hashes, sets, sorted sets and lists. The last argument may be options.
   *
   * `await kv.command('ZADD', 'scores', 12, 'ada')`
   *
   * A write to one key takes effect at most once, although it is retried. A command that can have several keys is a
   * transaction, which is not sent again after an error that is not `definite`.
   *
   * @typeParam T the expected result, which is not checked.
   * @throws KvError `BAD_REQUEST` with Redis's message; `TOO_LARGE` if the reply exceeds 16 MiB, and then nothing is changed.
   */
  async command<T extends CommandReply = CommandReply>(name: string, ...args: CommandArguments): Promise<T> {
    return textReply(await this.#send(name, ...withoutOptions(args))) as T;
  }

  /** Like {@link command}, but returns elements as bytes. */
  async commandBuffer<T extends CommandBufferReply = CommandBufferReply>(
    name: string,
    ...args: CommandArguments
  ): Promise<T> {
    return bufferReply(await this.#send(name, ...withoutOptions(args))) as T;
  }

  async #getFields(key: BytesLike, fields: Iterable<BytesLike>, options: ReadOptions): Promise<Reply> {
    const args = listOf(fields);
    return args.length === 0 ? { type: 'array', items: [] } : this.#onKey('hmget', key, args, options);
  }

  #onKey(
    name: string,
    key: BytesLike,
    args: readonly CommandArgument[],
    options: ReadOptions,
  ): Promise<Reply> {
    return this.#send(name, [keyBytes(key), ...args], options);
  }

  #send(name: string, args: readonly CommandArgument[], options: ReadOptions): Promise<Reply> {
    return this.runRequest(() => commandRequest(name, args, this.targetOf('', options)));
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

function withoutOptions(args: CommandArguments): [readonly CommandArgument[], ReadOptions] {
  const last = args.at(-1);
  // Any other object, such as a Date, is a mistaken argument.
  if (Object.prototype.toString.call(last) !== '[object Object]')
    return [args as readonly CommandArgument[], NONE];
  return [args.slice(0, -1) as CommandArgument[], last as ReadOptions];
}

function listOf(fields: Iterable<BytesLike>): BytesLike[] {
  if (!isBytesLike(fields) && Symbol.iterator in Object(fields)) return [...fields];
  throw definite('BAD_REQUEST', 'expected an array of fields');
}

function flatFields(fields: HashFields): CommandArgument[] {
  const isObject = typeof fields === 'object' && fields !== null;
  const pairs = !isObject ? undefined : Symbol.iterator in fields ? [...fields] : Object.entries(fields);
  if (pairs?.every((pair) => Array.isArray(pair) && pair.length === 2)) return pairs.flat();
  throw definite(
    'BAD_REQUEST',
    'expected a field and a value, an object, a Map, or an array of [field, value] pairs',
  );
}
