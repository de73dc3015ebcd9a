/** The methods on sorted sets. Members are ordered by score, and then by their bytes. Scores may be infinite. */
import type { BytesLike } from '../../base/bytes.ts';
import type { CommandArgument } from '../requests/command-request.ts';
import { listOf } from '../requests/iterables.ts';
import {
  type Elements,
  EXPIRY,
  type ExpiryOptions,
  isElement,
  numberOf,
  on,
  onEach,
  oneOrMany,
} from './arguments.ts';
import { arrayOf, asNumber, asScoredBytes, asScoredText, firstOf, orNull } from './results.ts';
import { SetMethods } from './set-methods.ts';
import {
  ADD,
  addCommand,
  boundsOf,
  isReverse,
  type MemberScores,
  ORDER,
  type OrderOptions,
  POP,
  popCommand,
  rankRangeCommand,
  SCORE_RANGE,
  type ScoreRange,
  type ScoreRangeOptions,
  type SortedSetAddOptions,
  type SortedSetPopOptions,
  scoreRangeCommand,
} from './sorted-set-commands.ts';
import { popped } from './waiting.ts';

export type ScoredMember<Member = string> = [member: Member, score: number];

export abstract class SortedSetMethods<Read extends object, Write extends object> extends SetMethods<
  Read,
  Write
> {
  /**
   * Sets the score of one member of a sorted set, or of several in one step. Resolves with the number that are new.
   *
   * `await kv.sortedSetAdd('scores', { ada: 12, grace: 9.5 })`
   */
  sortedSetAdd(
    key: BytesLike,
    member: CommandArgument,
    score: number,
    options?: Write & SortedSetAddOptions,
  ): Promise<number>;
  sortedSetAdd(key: BytesLike, scores: MemberScores, options?: Write & SortedSetAddOptions): Promise<number>;
  sortedSetAdd(key: BytesLike, first: CommandArgument | MemberScores, ...rest: unknown[]): Promise<number> {
    const scores: MemberScores = isElement(first) ? [[first, rest.shift() as number]] : first;
    const [options] = rest as SortedSetAddOptions[];
    return this.call(() => addCommand(key, scores, options), asNumber, options, ADD);
  }

  /** Adds to a member's score, and resolves with the sum. An absent member counts as 0. */
  sortedSetIncrement(
    key: BytesLike,
    member: CommandArgument,
    by = 1,
    options?: Write & ExpiryOptions,
  ): Promise<number> {
    return this.call(
      () => on('zincrby', key, numberOf(by, 'the increment'), member),
      asNumber,
      options,
      EXPIRY,
    );
  }

  /** Deletes one member of a sorted set, or several in one step. Resolves with the number that existed. */
  sortedSetDelete(key: BytesLike, members: Elements, options?: Write): Promise<number> {
    return this.call(() => onEach('zrem', key, oneOrMany(members)), asNumber, options);
  }

  /** Deletes the members that {@link sortedSetRange} would return, and resolves with their number. */
  sortedSetDeleteRange(key: BytesLike, start: number, stop: number, options?: Write): Promise<number> {
    return this.call(() => on('zremrangebyrank', key, start, stop), asNumber, options);
  }

  /** Deletes the members with scores in the range, and resolves with their number. */
  sortedSetDeleteByScore(key: BytesLike, range: ScoreRange, options?: Write): Promise<number> {
    return this.call(() => on('zremrangebyscore', key, ...boundsOf(range)), asNumber, options);
  }

  /** A member's score; null if it is absent. */
  sortedSetScore(key: BytesLike, member: CommandArgument, options?: Read): Promise<number | null> {
    return this.call(() => on('zscore', key, member), orNull(asNumber), options);
  }

  /** Like {@link sortedSetScore} for each member, in one step. */
  sortedSetScoreMany(
    key: BytesLike,
    members: Iterable<CommandArgument>,
    options?: Read,
  ): Promise<(number | null)[]> {
    return this.call(() => onEach('zmscore', key, listOf(members)), arrayOf(orNull(asNumber)), options);
  }

  /** A member's position, from 0 for the lowest score; null if it is absent. */
  sortedSetRank(
    key: BytesLike,
    member: CommandArgument,
    options?: Read & OrderOptions,
  ): Promise<number | null> {
    return this.call(
      () => on(isReverse(options) ? 'zrevrank' : 'zrank', key, member),
      orNull(asNumber),
      options,
      ORDER,
    );
  }

  /** The number of members of a sorted set. */
  sortedSetLength(key: BytesLike, options?: Read): Promise<number> {
    return this.call(() => on('zcard', key), asNumber, options);
  }

  /** The number of members with scores in the range. */
  sortedSetCount(key: BytesLike, range: ScoreRange, options?: Read): Promise<number> {
    return this.call(() => on('zcount', key, ...boundsOf(range)), asNumber, options);
  }

  /**
   * The members from rank `start` to `stop`, inclusive. The last has the rank −1.
   *
   * `const topTen = await kv.sortedSetRange('scores', 0, 9, { reverse: true })`
   */
  sortedSetRange(
    key: BytesLike,
    start: number,
    stop: number,
    options?: Read & OrderOptions,
  ): Promise<ScoredMember[]> {
    return this.call(
      () => rankRangeCommand(key, [start, stop], options),
      arrayOf(asScoredText),
      options,
      ORDER,
    );
  }

  /** Like {@link sortedSetRange}, but returns bytes. */
  sortedSetRangeBuffers(
    key: BytesLike,
    start: number,
    stop: number,
    options?: Read & OrderOptions,
  ): Promise<ScoredMember<Uint8Array>[]> {
    return this.call(
      () => rankRangeCommand(key, [start, stop], options),
      arrayOf(asScoredBytes),
      options,
      ORDER,
    );
  }

  /**
   * The members with scores in the range.
   *
   * `const due = await kv.sortedSetRangeByScore('timers', { lte: now }, { limit: 10 })`
   */
  sortedSetRangeByScore(
    key: BytesLike,
    range: ScoreRange,
    options?: Read & ScoreRangeOptions,
  ): Promise<ScoredMember[]> {
    return this.call(
      () => scoreRangeCommand(key, range, options),
      arrayOf(asScoredText),
      options,
      SCORE_RANGE,
    );
  }

  /** Like {@link sortedSetRangeByScore}, but returns bytes. */
  sortedSetRangeByScoreBuffers(
    key: BytesLike,
    range: ScoreRange,
    options?: Read & ScoreRangeOptions,
  ): Promise<ScoredMember<Uint8Array>[]> {
    return this.call(
      () => scoreRangeCommand(key, range, options),
      arrayOf(asScoredBytes),
      options,
      SCORE_RANGE,
    );
  }

  /** Removes and returns the member with the lowest score; null if the key is absent. */
  sortedSetPop(key: BytesLike, options?: Write & SortedSetPopOptions): Promise<ScoredMember | null> {
    return this.call(() => popCommand(key, 1, options), popped(firstOf(asScoredText), options), options, POP);
  }

  /** Like {@link sortedSetPop}, but returns bytes. */
  sortedSetPopBuffer(
    key: BytesLike,
    options?: Write & SortedSetPopOptions,
  ): Promise<ScoredMember<Uint8Array> | null> {
    return this.call(
      () => popCommand(key, 1, options),
      popped(firstOf(asScoredBytes), options),
      options,
      POP,
    );
  }

  /** Removes and returns up to `count` members, from the lowest score on. */
  sortedSetPopMany(
    key: BytesLike,
    count: number,
    options?: Write & SortedSetPopOptions,
  ): Promise<ScoredMember[]> {
    return this.call(
      () => popCommand(key, count, options),
      popped(arrayOf(asScoredText), options),
      options,
      POP,
    );
  }

  /** Like {@link sortedSetPopMany}, but returns bytes. */
  sortedSetPopManyBuffers(
    key: BytesLike,
    count: number,
    options?: Write & SortedSetPopOptions,
  ): Promise<ScoredMember<Uint8Array>[]> {
    return this.call(
      () => popCommand(key, count, options),
      popped(arrayOf(asScoredBytes), options),
      options,
      POP,
    );
  }
}
