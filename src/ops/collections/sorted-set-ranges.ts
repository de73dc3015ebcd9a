/** The commands on a range of a sorted set: by rank, by score, or by member if all scores are equal. */
import { AFTER_ALL } from '../../collections/editor.ts';
import type { SortedSetEditor } from '../../collections/editors.ts';
import { badArgument, integer, keyword, type Ranks, ranksWithin, syntaxError } from './arguments.ts';
import { inGroup } from './command.ts';
import { rangeReply } from './long-replies.ts';
import type { Reply } from './reply.ts';
import { memberRows, parseDouble } from './scores.ts';
import type { Workspace } from './workspace.ts';

type By = 'rank' | 'score' | 'member';

/** Finds a parsed range in a set. */
type Range = (set: SortedSetEditor) => Ranks;

/** What the command's name determines. Its options may choose the rest. */
interface Form {
  readonly by?: By;
  readonly isReversed?: boolean;
  readonly isStore?: boolean;
}

export const SORTED_SET_RANGE_COMMANDS = inGroup('sorted-set', [
  {
    name: 'zrange',
    syntax: 'key start stop [BYSCORE|BYLEX] [REV] [LIMIT offset count] [WITHSCORES]',
    access: 'read',
    since: '1.2.0',
    summary: 'Returns a range of members by rank, by score or in byte order.',
    run: (args, keys) => readRange(args, {}, keys),
  },
  {
    name: 'zrevrange',
    syntax: 'key start stop [WITHSCORES]',
    access: 'read',
    since: '1.2.0',
    summary: 'Same as ZRANGE with REV.',
    run: (args, keys) => readRange(args, { by: 'rank', isReversed: true }, keys),
  },
  {
    name: 'zrangebyscore',
    syntax: 'key min max [WITHSCORES] [LIMIT offset count]',
    access: 'read',
    since: '1.0.5',
    summary: 'Same as ZRANGE with BYSCORE.',
    run: (args, keys) => readRange(args, { by: 'score', isReversed: false }, keys),
  },
  {
    name: 'zrevrangebyscore',
    syntax: 'key max min [WITHSCORES] [LIMIT offset count]',
    access: 'read',
    since: '2.2.0',
    summary: 'Same as ZRANGE with BYSCORE REV.',
    run: (args, keys) => readRange(args, { by: 'score', isReversed: true }, keys),
  },
  {
    name: 'zrangebylex',
    syntax: 'key min max [LIMIT offset count]',
    access: 'read',
    since: '2.8.9',
    summary: 'Same as ZRANGE with BYLEX.',
    run: (args, keys) => readRange(args, { by: 'member', isReversed: false }, keys),
  },
  {
    name: 'zrevrangebylex',
    syntax: 'key max min [LIMIT offset count]',
    access: 'read',
    since: '2.8.9',
    summary: 'Same as ZRANGE with BYLEX REV.',
    run: (args, keys) => readRange(args, { by: 'member', isReversed: true }, keys),
  },
  {
    name: 'zrangestore',
    syntax: 'dst src min max [BYSCORE|BYLEX] [REV] [LIMIT offset count]',
    access: 'write',
    grows: true,
    keyUse: 'store',
    since: '6.2.0',
    summary: 'Stores a range of members. Returns their number.',
    run([destination, ...args], keys) {
      const { ranks } = select(args, { isStore: true }, keys);
      return keys.replace(destination!, keys.open(args[0]!, 'zset').copyRange(...ranks));
    },
  },
  {
    name: 'zcount',
    syntax: 'key min max',
    access: 'read',
    isFast: true,
    since: '2.0.0',
    summary: 'Returns the number of members in a range of scores.',
    run: (args, keys) => countRange('score', args, keys),
  },
  {
    name: 'zlexcount',
    syntax: 'key min max',
    access: 'read',
    isFast: true,
    since: '2.8.9',
    summary: 'Returns the number of members in a range in byte order.',
    run: (args, keys) => countRange('member', args, keys),
  },
  {
    name: 'zremrangebyrank',
    syntax: 'key start stop',
    access: 'blind',
    since: '2.0.0',
    summary: 'Removes a range of ranks. Returns how many members it had.',
    run: (args, keys) => removeRange('rank', args, keys),
  },
  {
    name: 'zremrangebyscore',
    syntax: 'key min max',
    access: 'blind',
    since: '1.2.0',
    summary: 'Removes a range of scores. Returns how many members it had.',
    run: (args, keys) => removeRange('score', args, keys),
  },
  {
    name: 'zremrangebylex',
    syntax: 'key min max',
    access: 'blind',
    since: '2.8.9',
    summary: 'Removes a range in byte order. Returns how many members it had.',
    run: (args, keys) => removeRange('member', args, keys),
  },
]);

function countRange(by: By, [key, min, max]: readonly string[], keys: Workspace): number {
  const [from, to] = parseRange(by, min!, max!)(keys.open(key!, 'zset'));
  return to - from;
}

function removeRange(by: By, [key, min, max]: readonly string[], keys: Workspace): number {
  const range = parseRange(by, min!, max!);
  const set = keys.open(key!, 'zset');
  const [from, to] = range(set);
  set.removeRange(from, to);
  return to - from;
}

function readRange(args: readonly string[], form: Form, keys: Workspace): Reply {
  const selection = select(args, form, keys);
  return rangeReply(keys, args[0]!, memberRows(selection.hasScores), selection);
}

function select([key, start, stop, ...rest]: readonly string[], form: Form, keys: Workspace) {
  const { by, isReversed, hasScores, offset, count } = parseOptions(rest, form);
  const range = isReversed && by !== 'rank' ? parseRange(by, stop!, start!) : parseRange(by, start!, stop!);
  const set = keys.open(key!, 'zset');
  let [from, to] = range(set);
  if (by === 'rank') {
    if (isReversed) [from, to] = [set.size - to, set.size - from];
  } else {
    const length = offset < 0 ? 0 : Math.min(to - from - offset, count < 0 ? set.size : count);
    if (length <= 0) return { ranks: [0, 0] as Ranks, hasScores };
    from = isReversed ? to - offset - length : from + offset;
    to = from + length;
  }
  return { ranks: [from, to] as Ranks, isReversed, hasScores };
}

function parseOptions(args: readonly string[], form: Form) {
  let { by, isReversed } = form;
  let [hasScores, offset, count] = [false, 0, -1];
  for (let i = 0; i < args.length; i++) {
    const option = keyword(args[i]);
    if (option === 'WITHSCORES' && form.isStore !== true) hasScores = true;
    else if (option === 'LIMIT' && i + 2 < args.length)
      [offset, count] = [integer(args[++i]!), integer(args[++i]!)];
    else if (option === 'REV' && isReversed === undefined) isReversed = true;
    else if (option === 'BYSCORE' && by === undefined) by = 'score';
    else if (option === 'BYLEX' && by === undefined) by = 'member';
    else throw syntaxError();
  }
  by ??= 'rank';
  if (by === 'rank' && count !== -1)
    throw badArgument('syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX');
  if (by === 'member' && hasScores)
    throw badArgument('syntax error, WITHSCORES not supported in combination with BYLEX');
  return { by, isReversed: isReversed === true, hasScores, offset, count };
}

function parseRange(by: By, min: string, max: string): Range {
  if (by === 'rank') {
    const [first, last] = [integer(min), integer(max)];
    return (set) => ranksWithin(first, last, set.size);
  }
  const parseBound = by === 'score' ? scoreBound : memberBound;
  const [lower, upper] = [parseBound(min, false), parseBound(max, true)];
  return (set) => {
    const from = lower(set);
    return [from, Math.max(from, upper(set))];
  };
}

/** Both kinds of bound yield the number of members before the bound. */
function scoreBound(text: string, isUpper: boolean): (set: SortedSetEditor) => number {
  const isExclusive = text[0] === '(';
  const digits = isExclusive ? text.slice(1) : text;
  const value = digits === '' ? 0 : parseDouble(digits.replace(/^[ \t-\r]+/, ''));
  if (value === undefined) throw badArgument('min or max is not a float');
  return (set) => set.countBelow(value, isExclusive === isUpper ? '' : AFTER_ALL);
}

function memberBound(text: string, isUpper: boolean): (set: SortedSetEditor) => number {
  if (text === '-' || text === '+') return (set) => (text === '-' ? 0 : set.size);
  if (text[0] !== '(' && text[0] !== '[') throw badArgument('min or max not valid string range item');
  // No string sorts between a member and the member followed by a zero byte.
  const bound = (text[0] === '(') === isUpper ? text.slice(1) : `${text.slice(1)}\0`;
  return (set) => set.countNamesBelow(bound);
}
