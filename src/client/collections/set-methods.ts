/** The methods on sets. */

import type { BytesLike, GivenList } from '../../base/bytes.ts';
import type { CommandArgument } from '../requests/command-request.ts';
import { listOf } from '../requests/iterables.ts';
import { keyBytes } from '../requests/operations.ts';
import {
  countOf,
  type Elements,
  EXPIRY,
  type ExpiryOptions,
  on,
  onEach,
  oneOrMany,
  onKeys,
} from './arguments.ts';
import { HashMethods } from './hash-methods.ts';
import { arrayOf, asBoolean, asBytes, asNumber, asText, orNull } from './results.ts';

export abstract class SetMethods<Read extends object, Write extends object> extends HashMethods<Read, Write> {
  /** Adds one member to a set, or several in one step. Resolves with the number that are new. */
  setAdd(key: BytesLike, members: Elements, options?: Write & ExpiryOptions): Promise<number> {
    return this.call(() => onEach('sadd', key, oneOrMany(members)), asNumber, options, EXPIRY);
  }

  /** Deletes one member of a set, or several in one step. Resolves with the number that existed. */
  setDelete(key: BytesLike, members: Elements, options?: Write): Promise<number> {
    return this.call(() => onEach('srem', key, oneOrMany(members)), asNumber, options);
  }

  /** Checks whether a set has the member. */
  setHas(key: BytesLike, member: CommandArgument, options?: Read): Promise<boolean> {
    return this.call(() => on('sismember', key, member), asBoolean, options);
  }

  /** Like {@link setHas} for each member, in one step. */
  setHasMany(key: BytesLike, members: Iterable<CommandArgument>, options?: Read): Promise<boolean[]> {
    return this.call(() => onEach('smismember', key, listOf(members)), arrayOf(asBoolean), options);
  }

  /** The number of members of a set. */
  setLength(key: BytesLike, options?: Read): Promise<number> {
    return this.call(() => on('scard', key), asNumber, options);
  }

  /** All members of a set, sorted by their bytes. */
  setMembers(key: BytesLike, options?: Read): Promise<string[]> {
    return this.call(() => on('smembers', key), arrayOf(asText), options);
  }

  /** Like {@link setMembers}, but returns bytes. */
  setMembersBuffers(key: BytesLike, options?: Read): Promise<Uint8Array[]> {
    return this.call(() => on('smembers', key), arrayOf(asBytes), options);
  }

  /** Up to `count` distinct members of a set, chosen at random. */
  setSample(key: BytesLike, count: number, options?: Read): Promise<string[]> {
    return this.call(() => on('srandmember', key, countOf(count)), arrayOf(asText), options);
  }

  /** Like {@link setSample}, but returns bytes. */
  setSampleBuffers(key: BytesLike, count: number, options?: Read): Promise<Uint8Array[]> {
    return this.call(() => on('srandmember', key, countOf(count)), arrayOf(asBytes), options);
  }

  /** Removes and returns a random member of a set; null if the key is absent. */
  setPop(key: BytesLike, options?: Write): Promise<string | null> {
    return this.call(() => on('spop', key), orNull(asText), options);
  }

  /** Like {@link setPop}, but returns bytes. */
  setPopBuffer(key: BytesLike, options?: Write): Promise<Uint8Array | null> {
    return this.call(() => on('spop', key), orNull(asBytes), options);
  }

  /** Removes and returns up to `count` random members of a set. */
  setPopMany(key: BytesLike, count: number, options?: Write): Promise<string[]> {
    return this.call(() => on('spop', key, countOf(count)), arrayOf(asText), options);
  }

  /** Like {@link setPopMany}, but returns bytes. */
  setPopManyBuffers(key: BytesLike, count: number, options?: Write): Promise<Uint8Array[]> {
    return this.call(() => on('spop', key, countOf(count)), arrayOf(asBytes), options);
  }

  /** Moves a member between sets, as a transaction. Resolves with whether the source had it. */
  setMove(
    source: BytesLike,
    destination: BytesLike,
    member: CommandArgument,
    options?: Write,
  ): Promise<boolean> {
    return this.call(() => on('smove', source, keyBytes(destination), member), asBoolean, options);
  }

  /** The members that are in any of the sets. */
  setUnion<List extends Iterable<BytesLike>>(keys: GivenList<List>, options?: Read): Promise<string[]> {
    return this.call(() => onKeys('sunion', keys), arrayOf(asText), options);
  }

  /** Like {@link setUnion}, but returns bytes. */
  setUnionBuffers<List extends Iterable<BytesLike>>(
    keys: GivenList<List>,
    options?: Read,
  ): Promise<Uint8Array[]> {
    return this.call(() => onKeys('sunion', keys), arrayOf(asBytes), options);
  }

  /** The members that are in all of the sets. */
  setIntersection<List extends Iterable<BytesLike>>(
    keys: GivenList<List>,
    options?: Read,
  ): Promise<string[]> {
    return this.call(() => onKeys('sinter', keys), arrayOf(asText), options);
  }

  /** Like {@link setIntersection}, but returns bytes. */
  setIntersectionBuffers<List extends Iterable<BytesLike>>(
    keys: GivenList<List>,
    options?: Read,
  ): Promise<Uint8Array[]> {
    return this.call(() => onKeys('sinter', keys), arrayOf(asBytes), options);
  }

  /** The members of the first set that are in none of the others. */
  setDifference<List extends Iterable<BytesLike>>(keys: GivenList<List>, options?: Read): Promise<string[]> {
    return this.call(() => onKeys('sdiff', keys), arrayOf(asText), options);
  }

  /** Like {@link setDifference}, but returns bytes. */
  setDifferenceBuffers<List extends Iterable<BytesLike>>(
    keys: GivenList<List>,
    options?: Read,
  ): Promise<Uint8Array[]> {
    return this.call(() => onKeys('sdiff', keys), arrayOf(asBytes), options);
  }
}
