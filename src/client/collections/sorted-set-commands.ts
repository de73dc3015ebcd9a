/** The options of the methods on sorted sets, and the commands that depend on them. */
import type { BytesLike } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { flagOf } from '../options/options.ts';
import { type CommandArgument, type GivenCommand, numberText } from '../requests/command-request.ts';
import { type Pairs, pairsOf } from '../requests/iterables.ts';
import { choiceOf, countOf, EXPIRY, type ExpiryOptions, numberOf, on, onEach } from './arguments.ts';
import { multiPop, timeoutOf, WAIT, type WaitOptions } from './waiting.ts';

/** Members and their scores: an object, a Map, or an array of pairs. */
export type MemberScores = Pairs<CommandArgument, number>;

/** At most one lower bound (`gt`, `gte`) and one upper bound (`lt`, `lte`). `{}` matches all scores. */
export type ScoreRange = { readonly [Bound in 'gt' | 'gte' | 'lt' | 'lte']?: number };

export interface SortedSetAddOptions extends ExpiryOptions {
  /** Only add members (`NX`), only update them (`XX`), or never lower (`GT`) or raise (`LT`) a score. */
  readonly if?: 'NX' | 'XX' | 'GT' | 'LT' | undefined;
}

export interface OrderOptions {
  /** Start from the highest score. Default: false. */
  readonly reverse?: boolean | undefined;
}

export interface SortedSetPopOptions extends OrderOptions, WaitOptions {}

export interface ScoreRangeOptions extends OrderOptions {
  /** Skip this many members. Default: 0. */
  readonly offset?: number | undefined;
  /** Return at most this many members. Default: all. */
  readonly limit?: number | undefined;
}

export const ADD = ['if', ...EXPIRY];
export const ORDER = ['reverse'];
export const POP = [...ORDER, ...WAIT];
export const SCORE_RANGE = [...ORDER, 'offset', 'limit'];

export function isReverse(options?: OrderOptions): boolean {
  return flagOf(options?.reverse, 'reverse') === true;
}

export function addCommand(
  key: BytesLike,
  scores: MemberScores,
  options?: SortedSetAddOptions,
): GivenCommand {
  const flags = options?.if === undefined ? [] : [choiceOf(options.if, ['NX', 'XX', 'GT', 'LT'], 'if')];
  const items = pairsOf(scores, 'member', 'score').flatMap(([member, score]) => [
    numberOf(score, 'a score'),
    member,
  ]);
  return onEach('zadd', key, items, flags);
}

export function popCommand(key: BytesLike, count: number, options?: SortedSetPopOptions): GivenCommand {
  if (timeoutOf(options) !== undefined)
    return multiPop('zmpop', { keys: [key], side: isReverse(options) ? 'MAX' : 'MIN', count }, options);
  return on(isReverse(options) ? 'zpopmax' : 'zpopmin', key, countOf(count));
}

export function rankRangeCommand(
  key: BytesLike,
  ranks: [number, number],
  options?: OrderOptions,
): GivenCommand {
  return on(isReverse(options) ? 'zrevrange' : 'zrange', key, ...ranks, 'WITHSCORES');
}

export function scoreRangeCommand(
  key: BytesLike,
  range: ScoreRange,
  options?: ScoreRangeOptions,
): GivenCommand {
  const [min, max] = boundsOf(range);
  const limit = options?.limit === undefined ? -1 : countOf(options.limit, 'limit');
  const rest = ['WITHSCORES', 'LIMIT', countOf(options?.offset ?? 0, 'offset'), limit];
  return isReverse(options)
    ? on('zrevrangebyscore', key, max, min, ...rest)
    : on('zrangebyscore', key, min, max, ...rest);
}

/** Refuses a misspelled or undefined bound, since ignoring it could delete every member. */
export function boundsOf(range: ScoreRange): [min: string, max: string] {
  if (Object.prototype.toString.call(range) !== '[object Object]')
    throw definite('BAD_REQUEST', 'a range of scores must be an object such as { gte: 1, lt: 5 }');
  const bounds: string[] = [];
  for (const [name, score] of Object.entries(range)) {
    const side = choiceOf(name, ['gt', 'gte', 'lt', 'lte'], 'a bound').startsWith('gt') ? 0 : 1;
    if (side in bounds)
      throw definite('BAD_REQUEST', 'specify at most one of gt and gte, and one of lt and lte');
    bounds[side] = `${name.endsWith('e') ? '' : '('}${numberText(numberOf(score, name))}`;
  }
  return [bounds[0] ?? '-inf', bounds[1] ?? 'inf'];
}
