/** The commands on single members of sorted sets, and the pops. */
import { latin1 } from '../../base/bytes.ts';
import type { Scored, SortedSetEditor } from '../../collections/editors.ts';
import { doubleText } from '../../wire/resp/double-text.ts';
import {
  badArgument,
  keyword,
  parseMultiPop,
  popCount,
  ranksAtEnd,
  syntaxError,
  wrongArity,
} from './arguments.ts';
import { type ArgumentAt, inGroup } from './command.ts';
import { poppedReply, rangeReply } from './long-replies.ts';
import { doubleReply, NIL_ARRAY, type Reply } from './reply.ts';
import { parseSample, sample } from './sampling.ts';
import { SCAN_SYNTAX, scan } from './scanning.ts';
import { memberRows, membersReply, score, scoredPair } from './scores.ts';
import type { Workspace } from './workspace.ts';

const ADD_OPTIONS = ['NX', 'XX', 'GT', 'LT', 'CH', 'INCR'];

export const SORTED_SET_COMMANDS = inGroup('sorted-set', [
  {
    name: 'zadd',
    syntax: 'key [NX|XX] [GT|LT] [CH] [INCR] score member [score member ...]',
    access: 'blind',
    reveals: hasIncrementOption,
    isFast: true,
    grows: true,
    since: '1.2.0',
    summary: 'Adds members to a sorted set, or updates their scores. Returns how many are new.',
    run: (args, keys) => add(args, [], keys),
  },
  {
    name: 'zincrby',
    syntax: 'key increment member',
    access: 'write',
    isFast: true,
    grows: true,
    since: '1.2.0',
    summary: "Adds to a member's score. Returns the sum.",
    run: (args, keys) => add(args, ['INCR'], keys),
  },
  {
    name: 'zrem',
    syntax: 'key member [member ...]',
    access: 'blind',
    isFast: true,
    since: '1.2.0',
    summary: 'Removes members. Returns how many existed.',
    run: ([key, ...members], keys) => {
      const set = keys.open(key!, 'zset');
      set.prefetchEdits(members);
      return members.filter((member) => set.delete(member)).length;
    },
  },
  {
    name: 'zcard',
    syntax: 'key',
    access: 'read',
    isFast: true,
    since: '1.2.0',
    summary: 'Returns the number of members.',
    run: ([key], keys) => keys.open(key!, 'zset').size,
  },
  {
    name: 'zscore',
    syntax: 'key member',
    access: 'read',
    isFast: true,
    since: '1.2.0',
    summary: "Returns a member's score.",
    run: ([key, member], keys) => doubleReply(keys.open(key!, 'zset').scoreOf(member!)),
  },
  {
    name: 'zmscore',
    syntax: 'key member [member ...]',
    access: 'read',
    isFast: true,
    since: '6.2.0',
    summary: 'Returns the scores of several members.',
    run: ([key, ...members], keys) => {
      const set = keys.open(key!, 'zset');
      set.prefetch(members);
      return members.map((member) => doubleReply(set.scoreOf(member)));
    },
  },
  {
    name: 'zrank',
    syntax: 'key member [WITHSCORE]',
    access: 'read',
    isFast: true,
    since: '2.0.0',
    summary: "Returns a member's rank, counted from the lowest score.",
    run: (args, keys) => rankReply('zrank', args, keys),
  },
  {
    name: 'zrevrank',
    syntax: 'key member [WITHSCORE]',
    access: 'read',
    isFast: true,
    since: '2.0.0',
    summary: "Returns a member's rank, counted from the highest score.",
    run: (args, keys) => rankReply('zrevrank', args, keys),
  },
  {
    name: 'zpopmin',
    syntax: 'key [count]',
    access: 'write',
    isFast: true,
    since: '5.0.0',
    summary: 'Removes and returns the members with the lowest scores.',
    run: (args, keys) => popFromKey(false, args, keys),
  },
  {
    name: 'zpopmax',
    syntax: 'key [count]',
    access: 'write',
    isFast: true,
    since: '5.0.0',
    summary: 'Removes and returns the members with the highest scores.',
    run: (args, keys) => popFromKey(true, args, keys),
  },
  {
    name: 'zmpop',
    syntax: 'numkeys key [key ...] MIN|MAX [COUNT count]',
    access: 'write',
    keyUse: 'pop',
    since: '7.0.0',
    summary: 'Removes and returns members from the first sorted set that exists.',
    run: popFromFirst,
  },
  {
    name: 'zrandmember',
    syntax: 'key [count [WITHSCORES]]',
    access: 'read',
    since: '6.2.0',
    summary: 'Returns random members. With a negative count, they may repeat.',
    run: randomMembers,
  },
  {
    name: 'zscan',
    syntax: SCAN_SYNTAX,
    access: 'read',
    since: '2.8.0',
    summary: 'Iterates over the matching members and their scores.',
    run: ([key, ...args], keys) =>
      scan(
        args,
        keys,
        () => keys.open(key!, 'zset'),
        // A page goes by member, because a member whose score changes must not be missed.
        (set, ranks) =>
          (ranks === undefined ? set.range() : set.byMember(...ranks)).map(([member, value]) => [
            member,
            doubleText(value),
          ]),
      ),
  },
]);

function add(args: readonly string[], implied: readonly string[], keys: Workspace): Reply {
  const { options, members } = parseAdd(args, implied);
  return addMembers(keys, args[0]!, members, options);
}

/** @param options those of ZADD. */
export function addMembers(
  keys: Workspace,
  key: string,
  members: readonly Scored[],
  options: ReadonlySet<string>,
): Reply {
  const set = keys.open(key, 'zset');
  if (members.length > 1)
    set.prefetchEdits(
      members.map(([member]) => member),
      members,
    );
  let counted = 0;
  let stored: number | undefined;
  for (const [member, given] of members) {
    const current = set.scoreOf(member);
    if (options.has(current === undefined ? 'XX' : 'NX')) continue;
    const next = options.has('INCR') ? given + (current ?? 0) : given;
    if (Number.isNaN(next)) throw badArgument('resulting score is not a number (NaN)');
    if (
      current !== undefined &&
      ((options.has('GT') && next <= current) || (options.has('LT') && next >= current))
    )
      continue;
    if (current === undefined || (options.has('CH') && next !== current)) counted++;
    set.set(member, next);
    stored = next;
  }
  if (set.isChanged) keys.notify(key, options.has('INCR') ? 'zincr' : 'zadd');
  return options.has('INCR') ? doubleReply(stored) : counted;
}

function hasIncrementOption(argumentAt: ArgumentAt): boolean {
  for (let i = 0; ; i++) {
    const bytes = argumentAt(i);
    const option = bytes === undefined || bytes.length > 'INCR'.length ? '' : keyword(latin1(bytes));
    if (option === 'INCR') return true;
    if (!ADD_OPTIONS.includes(option)) return false;
  }
}

function parseAdd(
  args: readonly string[],
  implied: readonly string[],
): { options: Set<string>; members: Scored[] } {
  const options = new Set(implied);
  let at = 1;
  for (; ADD_OPTIONS.includes(keyword(args[at])); at++) options.add(keyword(args[at]));
  const left = args.length - at;
  if (left === 0 || left % 2 === 1) throw syntaxError();
  if (options.has('NX') && options.has('XX'))
    throw badArgument('XX and NX options at the same time are not compatible');
  if (options.size > 1 && ['GT', 'LT', 'NX'].filter((option) => options.has(option)).length > 1)
    throw badArgument('GT, LT, and/or NX options at the same time are not compatible');
  if (options.has('INCR') && left > 2)
    throw badArgument('INCR option supports a single increment-element pair');
  const members: Scored[] = [];
  for (; at < args.length; at += 2) members.push([args[at + 1]!, score(args[at]!)]);
  return { options, members };
}

function rankReply(
  name: 'zrank' | 'zrevrank',
  [key, member, option, extra]: readonly string[],
  keys: Workspace,
): Reply {
  if (extra !== undefined) throw wrongArity(name);
  const hasScore = option !== undefined;
  if (hasScore && keyword(option) !== 'WITHSCORE') throw syntaxError();
  const set = keys.open(key!, 'zset');
  const below = set.rankOf(member!);
  if (below === undefined) return hasScore ? NIL_ARRAY : undefined;
  const rank = name === 'zrank' ? below : set.size - 1 - below;
  return hasScore ? [rank, doubleReply(set.scoreOf(member!))] : rank;
}

/** The outermost first. */
export function membersAt(set: SortedSetEditor, isFromMax: boolean, count: number): Scored[] {
  const members = set.range(...ranksAtEnd(isFromMax, count, set.size));
  return isFromMax ? members.reverse() : members;
}

export function popMembers(set: SortedSetEditor, isFromMax: boolean, count: number): Scored[] {
  const members = membersAt(set, isFromMax, count);
  set.removeRange(...ranksAtEnd(isFromMax, count, set.size));
  return members;
}

function popFromKey(isFromMax: boolean, [key, countText, extra]: readonly string[], keys: Workspace): Reply {
  if (extra !== undefined) throw syntaxError();
  const count = countText === undefined ? undefined : popCount(countText);
  const set = keys.open(key!, 'zset');
  if (count === undefined) return popMembers(set, isFromMax, 1).flatMap(scoredPair);
  const ranks = ranksAtEnd(isFromMax, count, set.size);
  const reply = poppedReply(keys, key!, memberRows(true), { ranks, isReversed: isFromMax });
  set.removeRange(...ranks);
  return reply;
}

function popFromFirst(args: readonly string[], keys: Workspace): Reply {
  const { names, isFromLast, count } = parseMultiPop(args, ['MIN', 'MAX']);
  const name = names.find((each) => keys.open(each, 'zset').size > 0);
  if (name === undefined) return NIL_ARRAY;
  keys.notify(name, isFromLast ? 'zpopmax' : 'zpopmin');
  return [name, popMembers(keys.open(name, 'zset'), isFromLast, count).map(scoredPair)];
}

function randomMembers([key, ...args]: readonly string[], keys: Workspace): Reply {
  const options = args.length === 0 ? undefined : parseSample(args, 'WITHSCORES');
  const set = keys.open(key!, 'zset');
  // Redis lists the whole set from the highest score down.
  if (options !== undefined && options.count >= set.size)
    return rangeReply(keys, key!, memberRows(options.hasOption), {
      ranks: [0, set.size],
      isReversed: !keys.isSorted,
    });
  const members = sample(
    { editor: set, slice: (from, to) => set.range(from, to) },
    options?.count ?? 1,
    keys.random,
  );
  return options === undefined ? members[0]?.[0] : membersReply(members, options.hasOption);
}
