/** The methods on hashes. */

import type { BytesLike, GivenList } from '../../base/bytes.ts';
import type { AtMostOneExpiry, OneExpiry } from '../options/expiry-types.ts';
import { incrementText, sumLike } from '../requests/atomic-requests.ts';
import { textReply } from '../requests/command-reply.ts';
import type { CommandArgument } from '../requests/command-request.ts';
import { listOf, type Pairs, pairsOf } from '../requests/iterables.ts';
import { isBytesLike } from '../requests/operations.ts';
import { EXPIRY, type ExpiryOptions, numberOf, on, onEach, oneOrMany } from './arguments.ts';
import { CommandMethods } from './command-methods.ts';
import {
  expireCommand,
  expiryFlags,
  type FieldExpiryOptions,
  type HashExpireOptions,
  type HashSetExpiringOptions,
  onFields,
  setExpiringCommand,
} from './field-commands.ts';
import {
  arrayOf,
  asBoolean,
  asBytes,
  asBytesPairs,
  asNumber,
  asRecord,
  asText,
  type Converter,
  firstOf,
  orNull,
} from './results.ts';

/** Fields and their values: an object, a Map, or an array of pairs. */
export type HashFields = Pairs<BytesLike, CommandArgument>;

const NO_FIELD = -2;
const NO_TTL = -1;

const asChangedCount: Converter<number> = (reply) => arrayOf(asBoolean)(reply).filter(Boolean).length;
const asTtl: Converter<number | null> = (reply) => {
  const ttlMs = asNumber(reply);
  return ttlMs === NO_FIELD ? null : ttlMs === NO_TTL ? Number.POSITIVE_INFINITY : ttlMs;
};

export abstract class HashMethods<Read extends object, Write extends object> extends CommandMethods<Read> {
  /** Reads a field of a hash as text; null if it is absent. */
  hashGet(key: BytesLike, field: BytesLike, options?: Read): Promise<string | null> {
    return this.call(() => on('hget', key, field), orNull(asText), options);
  }

  /** Like {@link hashGet}, but returns bytes. */
  hashGetBuffer(key: BytesLike, field: BytesLike, options?: Read): Promise<Uint8Array | null> {
    return this.call(() => on('hget', key, field), orNull(asBytes), options);
  }

  /** Reads fields of a hash as text, in one step and in the order of `fields`, with null for absent ones. */
  hashGetMany<List extends Iterable<BytesLike>>(
    key: BytesLike,
    fields: GivenList<List>,
    options?: Read,
  ): Promise<(string | null)[]> {
    return this.call(() => onEach('hmget', key, listOf(fields)), arrayOf(orNull(asText)), options);
  }

  /** Like {@link hashGetMany}, but returns bytes. */
  hashGetManyBuffers<List extends Iterable<BytesLike>>(
    key: BytesLike,
    fields: GivenList<List>,
    options?: Read,
  ): Promise<(Uint8Array | null)[]> {
    return this.call(() => onEach('hmget', key, listOf(fields)), arrayOf(orNull(asBytes)), options);
  }

  /** Reads a whole hash as text; `{}` if the key is absent. */
  hashGetAll(key: BytesLike, options?: Read): Promise<Record<string, string>> {
    return this.call(() => on('hgetall', key), asRecord, options);
  }

  /** Reads a whole hash as bytes. */
  hashGetAllBuffers(key: BytesLike, options?: Read): Promise<[field: Uint8Array, value: Uint8Array][]> {
    return this.call(() => on('hgetall', key), asBytesPairs, options);
  }

  /** The fields of a hash, sorted by their bytes. */
  hashFields(key: BytesLike, options?: Read): Promise<string[]> {
    return this.call(() => on('hkeys', key), arrayOf(asText), options);
  }

  /** Like {@link hashFields}, but returns bytes. */
  hashFieldsBuffers(key: BytesLike, options?: Read): Promise<Uint8Array[]> {
    return this.call(() => on('hkeys', key), arrayOf(asBytes), options);
  }

  /** The values of a hash, in the order of {@link hashFields}. */
  hashValues(key: BytesLike, options?: Read): Promise<string[]> {
    return this.call(() => on('hvals', key), arrayOf(asText), options);
  }

  /** Like {@link hashValues}, but returns bytes. */
  hashValuesBuffers(key: BytesLike, options?: Read): Promise<Uint8Array[]> {
    return this.call(() => on('hvals', key), arrayOf(asBytes), options);
  }

  /** Checks whether a hash has the field. */
  hashExists(key: BytesLike, field: BytesLike, options?: Read): Promise<boolean> {
    return this.call(() => on('hexists', key, field), asBoolean, options);
  }

  /** The number of fields of a hash. */
  hashLength(key: BytesLike, options?: Read): Promise<number> {
    return this.call(() => on('hlen', key), asNumber, options);
  }

  /**
   * Sets one field of a hash or several, and optionally the key's expiry, in one step. Resolves with the number of fields
   * that are new. The fields lose their own TTLs; see {@link hashSetExpiring}.
   *
   * `await kv.hashSet('session:7', { name: 'Ada', visits: 1 }, { ttlMs: 60_000 })`
   */
  hashSet(
    key: BytesLike,
    field: BytesLike,
    value: CommandArgument,
    options?: Write & ExpiryOptions,
  ): Promise<number>;
  hashSet(key: BytesLike, fields: HashFields, options?: Write & ExpiryOptions): Promise<number>;
  hashSet(key: BytesLike, first: BytesLike | HashFields, ...rest: unknown[]): Promise<number> {
    const fields: HashFields = isBytesLike(first) ? [[first, rest.shift() as CommandArgument]] : first;
    const build = () => onEach('hset', key, pairsOf(fields, 'field', 'value').flat());
    return this.call(build, asNumber, rest[0] as Write, EXPIRY);
  }

  /** Sets a field of a hash unless it exists, and resolves with whether it did. */
  hashSetIfAbsent(
    key: BytesLike,
    field: BytesLike,
    value: CommandArgument,
    options?: Write,
  ): Promise<boolean> {
    return this.call(() => on('hsetnx', key, field, value), asBoolean, options);
  }

  /** Deletes one field of a hash, or several in one step. Resolves with the number that existed. */
  hashDelete(key: BytesLike, fields: BytesLike | Iterable<BytesLike>, options?: Write): Promise<number> {
    return this.call(() => onEach('hdel', key, oneOrMany(fields)), asNumber, options);
  }

  /** Adds to the integer in a field of a hash, as `increment` does to a key, and resolves with the sum. */
  hashIncrement(
    key: BytesLike,
    field: BytesLike,
    by?: number,
    options?: Write & ExpiryOptions,
  ): Promise<number>;
  hashIncrement(
    key: BytesLike,
    field: BytesLike,
    by: bigint,
    options?: Write & ExpiryOptions,
  ): Promise<bigint>;
  hashIncrement(
    key: BytesLike,
    field: BytesLike,
    by: number | bigint = 1,
    options?: Write,
  ): Promise<number | bigint> {
    return this.call(
      () => on('hincrby', key, field, incrementText(by)),
      (reply) => sumLike(by, BigInt(textReply(reply) as number | bigint), key),
      options,
      EXPIRY,
    );
  }

  /** Adds a finite number to the decimal in a field of a hash, and resolves with the sum. */
  hashIncrementFloat(
    key: BytesLike,
    field: BytesLike,
    by: number,
    options?: Write & ExpiryOptions,
  ): Promise<number> {
    return this.call(
      () => on('hincrbyfloat', key, field, numberOf(by, 'the increment')),
      asNumber,
      options,
      EXPIRY,
    );
  }

  /** Deletes a field of a hash, and resolves with its value as text; null if it was absent. */
  hashGetAndDelete(key: BytesLike, field: BytesLike, options?: Write): Promise<string | null> {
    return this.call(() => onFields('hgetdel', key, [field]), firstOf(orNull(asText)), options);
  }

  /** Like {@link hashGetAndDelete}, but returns bytes. */
  hashGetAndDeleteBuffer(key: BytesLike, field: BytesLike, options?: Write): Promise<Uint8Array | null> {
    return this.call(() => onFields('hgetdel', key, [field]), firstOf(orNull(asBytes)), options);
  }

  /**
   * Sets fields of a hash and their own TTLs, in one step. Resolves with false if there are none, or the `if` condition is not met.
   *
   * `await kv.hashSetExpiring('online', { ada: 'desk' }, { ttlMs: 30_000 })`
   */
  hashSetExpiring<Ms>(
    key: BytesLike,
    fields: HashFields,
    options: AtMostOneExpiry<Write & HashSetExpiringOptions, Ms>,
  ): Promise<boolean> {
    const build = () => setExpiringCommand(key, pairsOf(fields, 'field', 'value'), options);
    return this.call(build, asBoolean, options, [...EXPIRY, 'keepExpiry', 'if']);
  }

  /** Sets the TTL of one field of a hash, or of several. Resolves with the number that exist and meet the `if` condition. */
  hashExpire<Ms = never, Indexed = never>(
    key: BytesLike,
    fields: BytesLike | Iterable<BytesLike>,
    options: OneExpiry<Write & HashExpireOptions, Ms, Indexed>,
  ): Promise<number> {
    const build = () => expireCommand(key, oneOrMany(fields), options);
    return this.call(build, asChangedCount, options, [...EXPIRY, 'if']);
  }

  /** Removes the TTL of one field of a hash, or of several. Resolves with the number that had one. */
  hashPersist(key: BytesLike, fields: BytesLike | Iterable<BytesLike>, options?: Write): Promise<number> {
    return this.call(() => onFields('hpersist', key, oneOrMany(fields)), asChangedCount, options);
  }

  /** Reads a field of a hash as text and sets its TTL, in one step; null if it is absent. */
  hashGetAndExpire<Ms = never, Indexed = never>(
    key: BytesLike,
    field: BytesLike,
    options: OneExpiry<Write & FieldExpiryOptions, Ms, Indexed>,
  ): Promise<string | null> {
    const build = () => onFields('hgetex', key, [field], expiryFlags(options));
    return this.call(build, firstOf(orNull(asText)), options, EXPIRY);
  }

  /** Like {@link hashGetAndExpire}, but returns bytes. */
  hashGetAndExpireBuffer<Ms = never, Indexed = never>(
    key: BytesLike,
    field: BytesLike,
    options: OneExpiry<Write & FieldExpiryOptions, Ms, Indexed>,
  ): Promise<Uint8Array | null> {
    const build = () => onFields('hgetex', key, [field], expiryFlags(options));
    return this.call(build, firstOf(orNull(asBytes)), options, EXPIRY);
  }

  /** The time until a field of a hash expires, in ms; Infinity if it has no TTL of its own, and null if it is absent. */
  hashTtl(key: BytesLike, field: BytesLike, options?: Read): Promise<number | null> {
    return this.call(() => onFields('hpttl', key, [field]), firstOf(asTtl), options);
  }

  /** Like {@link hashTtl}, for several fields in one step. */
  hashTtlMany<List extends Iterable<BytesLike>>(
    key: BytesLike,
    fields: GivenList<List>,
    options?: Read,
  ): Promise<(number | null)[]> {
    return this.call(() => onFields('hpttl', key, listOf(fields)), arrayOf(asTtl), options);
  }
}
