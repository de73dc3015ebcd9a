/** Unions, intersections and differences of sorted sets. A plain set counts as a sorted set whose scores are all 1. */

import { type Scored, SetEditor, type SortedSetEditor } from '../../collections/editors.js';
import { badArgument, cardinalityLimit, integer, keyword, syntaxError } from './arguments.js';
import { inGroup } from './command.js';
import type { Reply } from './reply.js';
import { membersReply, score } from './scores.js';
import { intersectionSize, difference as ownMembers, spendOnElements } from './set-algebra.js';
import { storeMembers } from './sorted-set-ranges.js';
import type { Workspace } from './workspace.js';

interface Source {
  /** A key that is named twice has the same object here. */
  readonly set: SetEditor | SortedSetEditor;
  weight: number;
}

interface Request {
  readonly sources: readonly Source[];
  aggregate: (a: number, b: number) => number;
  hasScores: boolean;
  limit: number;
}

/** Returns the members in byte order. */
type Combine = (request: Request) => Scored[];

const sum = (a: number, b: number): number => a + b || 0;
const AGGREGATES = new Map([
  ['SUM', sum],
  ['MIN', Math.min],
  ['MAX', Math.max],
]);

export const SORTED_SET_ALGEBRA_COMMANDS = inGroup('sorted-set', [
  {
    name: 'zunion',
    syntax: 'numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX] [WITHSCORES]',
    featureLevel: 6,
    access: 'read',
    keyUse: 'read',
    since: '6.2.0',
    summary: 'Returns the union of sorted sets.',
    run: (args, keys) => read('zunion', union, args, keys),
  },
  {
    name: 'zunionstore',
    syntax: 'destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX]',
    featureLevel: 6,
    access: 'write',
    grows: true,
    keyUse: 'store',
    since: '2.0.0',
    summary: 'Stores the union of sorted sets. Returns the size of the result.',
    run: (args, keys) => store('zunionstore', union, args, keys),
  },
  {
    name: 'zinter',
    syntax: 'numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX] [WITHSCORES]',
    featureLevel: 6,
    access: 'read',
    keyUse: 'read',
    since: '6.2.0',
    summary: 'Returns the intersection of sorted sets.',
    run: (args, keys) => read('zinter', intersection, args, keys),
  },
  {
    name: 'zinterstore',
    syntax: 'destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX]',
    featureLevel: 6,
    access: 'write',
    grows: true,
    keyUse: 'store',
    since: '2.0.0',
    summary: 'Stores the intersection of sorted sets. Returns the size of the result.',
    run: (args, keys) => store('zinterstore', intersection, args, keys),
  },
  {
    name: 'zdiff',
    syntax: 'numkeys key [key ...] [WITHSCORES]',
    featureLevel: 6,
    access: 'read',
    keyUse: 'read',
    since: '6.2.0',
    summary: 'Returns the members that only the first sorted set has.',
    run: (args, keys) => read('zdiff', difference, args, keys),
  },
  {
    name: 'zdiffstore',
    syntax: 'destination numkeys key [key ...]',
    featureLevel: 6,
    access: 'write',
    grows: true,
    keyUse: 'store',
    since: '6.2.0',
    summary: 'Stores the members that only the first sorted set has. Returns the size of the result.',
    run: (args, keys) => store('zdiffstore', difference, args, keys),
  },
  {
    name: 'zintercard',
    syntax: 'numkeys key [key ...] [LIMIT limit]',
    featureLevel: 6,
    access: 'read',
    keyUse: 'read',
    since: '7.0.0',
    summary: 'Returns the number of members that all sorted sets have.',
    run: (args, keys) => {
      const request = parse('zintercard', args, ['LIMIT'], keys);
      return intersectionSize(setsOf(request), request.limit);
    },
  },
]);

function read(name: string, combine: Combine, args: readonly string[], keys: Workspace): Reply {
  const request = parse(name, args, [...optionsOf(combine), 'WITHSCORES'], keys);
  // The sort is stable, so equal scores stay in the order of their members.
  const members = combine(request).sort((a, b) => (a[1] === b[1] ? 0 : a[1] - b[1]));
  return membersReply(members, request.hasScores);
}

function store(
  name: string,
  combine: Combine,
  [destination, ...args]: readonly string[],
  keys: Workspace,
): Reply {
  return storeMembers(destination!, combine(parse(name, args, optionsOf(combine), keys)), keys);
}

function optionsOf(combine: Combine): string[] {
  return combine === difference ? [] : ['WEIGHTS', 'AGGREGATE'];
}

/** `numkeys key [key ...]`, and any of the allowed options. */
function parse(name: string, args: readonly string[], allowed: readonly string[], keys: Workspace): Request {
  const count = integer(args[0]!);
  if (count < 1) throw badArgument(`at least 1 input key is needed for '${name}' command`);
  if (count >= args.length) throw syntaxError();
  const sources = args.slice(1, 1 + count).map((key) => sourceOf(key, keys));
  const request: Request = { sources, aggregate: sum, hasScores: false, limit: Number.POSITIVE_INFINITY };
  for (let i = 1 + count; i < args.length; ) {
    const option = keyword(args[i++]);
    const needed = option === 'WEIGHTS' ? count : option === 'WITHSCORES' ? 0 : 1;
    if (!allowed.includes(option) || i + needed > args.length) throw syntaxError();
    if (option === 'WITHSCORES') request.hasScores = true;
    else if (option === 'LIMIT') request.limit = cardinalityLimit(args[i++]!);
    else if (option === 'AGGREGATE') request.aggregate = aggregateOf(args[i++]!);
    else for (const source of sources) source.weight = score(args[i++]!, 'weight value is not a float');
  }
  return request;
}

function aggregateOf(text: string): Request['aggregate'] {
  const aggregate = AGGREGATES.get(keyword(text));
  if (aggregate === undefined) throw syntaxError();
  return aggregate;
}

function sourceOf(key: string, keys: Workspace): Source {
  return { set: keys.typeOf(key) === 'set' ? keys.open(key, 'set') : keys.open(key, 'zset'), weight: 1 };
}

function setsOf({ sources }: Request): Source['set'][] {
  return sources.map(({ set }) => set);
}

/** Redis adds scores in this order, and floating-point addition is not associative. */
function smallestFirst(sources: readonly Source[]): Source[] {
  return [...sources].sort((a, b) => a.set.size - b.set.size);
}

function scoreIn(set: Source['set'], member: string): number | undefined {
  if (set instanceof SetEditor) return set.has(member) ? 1 : undefined;
  return set.scoreOf(member);
}

/** In byte order. 0 × ∞ counts as 0. */
function weighted({ set, weight }: Source): [member: string, score: number][] {
  // A member with its score takes twice the memory.
  spendOnElements(2 * set.size, set.bytes);
  if (set instanceof SetEditor) return set.members().map((member) => [member, weight || 0]);
  return set.byMember().map(([member, value]) => [member, value * weight || 0]);
}

function union({ sources, aggregate }: Request): Scored[] {
  const all = smallestFirst(sources).flatMap((source) => weighted(source));
  const members: typeof all = [];
  // The sort is stable, so the scores of a member stay in the order of the sources.
  for (const entry of all.sort((a, b) => (a[0] === b[0] ? 0 : a[0] < b[0] ? -1 : 1))) {
    const last = members.at(-1);
    if (last?.[0] === entry[0]) last[1] = aggregate(last[1], entry[1]);
    else members.push(entry);
  }
  return members;
}

function intersection({ sources, aggregate }: Request): Scored[] {
  const [smallest, ...others] = smallestFirst(sources);
  let members = weighted(smallest!);
  for (const { set, weight } of others) {
    if (set.isPaged) set.prefetch(members.map(([member]) => member));
    members = members.filter((entry) => {
      spendOnElements(1, entry[0].length);
      const value = scoreIn(set, entry[0]);
      if (value === undefined) return false;
      // As in Redis, 0 × ∞ resets a sum, and leaves a minimum or maximum as it is.
      if (aggregate === sum || !Number.isNaN(value * weight))
        entry[1] = aggregate(entry[1], value * weight) || 0;
      return true;
    });
  }
  return members;
}

function difference(request: Request): Scored[] {
  const sets = setsOf(request);
  return ownMembers(sets).map((member) => [member, scoreIn(sets[0]!, member)!]);
}
