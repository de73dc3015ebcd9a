/** Unions, intersections and differences of sorted sets. A plain set counts as a sorted set whose scores are all 1. */
import type { Scored } from '../../collections/editors.js';
import { badArgument, cardinalityLimit, integer, keyword, syntaxError } from './arguments.js';
import { inGroup } from './command.js';
import type { Reply } from './reply.js';
import { membersReply, score } from './scores.js';
import { storeMembers } from './sorted-set-ranges.js';
import type { Workspace } from './workspace.js';

interface Source {
  readonly size: number;
  weight: number;
  members(): readonly Scored[];
  scoreOf(member: string): number | undefined;
}

interface Request {
  readonly sources: readonly Source[];
  aggregate: (a: number, b: number) => number;
  hasScores: boolean;
  limit: number;
}

type Combine = (request: Request) => Map<string, number>;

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
    arity: -3,
    access: 'read',
    keys: { countAt: 1, use: 'read' },
    since: '6.2.0',
    summary: 'Returns the union of sorted sets.',
    run: (args, keys) => read('zunion', union, args, keys),
  },
  {
    name: 'zunionstore',
    syntax: 'destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX]',
    arity: -4,
    access: 'write',
    grows: true,
    keys: { countAt: 2, use: 'store' },
    since: '2.0.0',
    summary: 'Stores the union of sorted sets. Returns the size of the result.',
    run: (args, keys) => store('zunionstore', union, args, keys),
  },
  {
    name: 'zinter',
    syntax: 'numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX] [WITHSCORES]',
    arity: -3,
    access: 'read',
    keys: { countAt: 1, use: 'read' },
    since: '6.2.0',
    summary: 'Returns the intersection of sorted sets.',
    run: (args, keys) => read('zinter', intersection, args, keys),
  },
  {
    name: 'zinterstore',
    syntax: 'destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX]',
    arity: -4,
    access: 'write',
    grows: true,
    keys: { countAt: 2, use: 'store' },
    since: '2.0.0',
    summary: 'Stores the intersection of sorted sets. Returns the size of the result.',
    run: (args, keys) => store('zinterstore', intersection, args, keys),
  },
  {
    name: 'zdiff',
    syntax: 'numkeys key [key ...] [WITHSCORES]',
    arity: -3,
    access: 'read',
    keys: { countAt: 1, use: 'read' },
    since: '6.2.0',
    summary: 'Returns the members that only the first sorted set has.',
    run: (args, keys) => read('zdiff', difference, args, keys),
  },
  {
    name: 'zdiffstore',
    syntax: 'destination numkeys key [key ...]',
    arity: -4,
    access: 'write',
    grows: true,
    keys: { countAt: 2, use: 'store' },
    since: '6.2.0',
    summary: 'Stores the members that only the first sorted set has. Returns the size of the result.',
    run: (args, keys) => store('zdiffstore', difference, args, keys),
  },
  {
    name: 'zintercard',
    syntax: 'numkeys key [key ...] [LIMIT limit]',
    arity: -3,
    access: 'read',
    keys: { countAt: 1, use: 'read' },
    since: '7.0.0',
    summary: 'Returns the number of members that all sorted sets have.',
    run: (args, keys) => {
      const request = parse('zintercard', args, ['LIMIT'], keys);
      return Math.min(request.limit, intersection(request).size);
    },
  },
]);

function read(name: string, combine: Combine, args: readonly string[], keys: Workspace): Reply {
  const request = parse(name, args, [...optionsOf(combine), 'WITHSCORES'], keys);
  const members = [...combine(request)].sort(([a, x], [b, y]) => (x === y ? (a < b ? -1 : 1) : x - y));
  return membersReply(members, request.hasScores);
}

function store(
  name: string,
  combine: Combine,
  [destination, ...args]: readonly string[],
  keys: Workspace,
): Reply {
  return storeMembers(destination!, [...combine(parse(name, args, optionsOf(combine), keys))], keys);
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
  if (keys.typeOf(key) === 'set') {
    const set = keys.open(key, 'set');
    return {
      size: set.size,
      weight: 1,
      members: () => set.members().map((member) => [member, 1]),
      scoreOf: (member) => (set.has(member) ? 1 : undefined),
    };
  }
  const set = keys.open(key, 'zset');
  return { size: set.size, weight: 1, members: () => set.range(), scoreOf: (member) => set.scoreOf(member) };
}

/** Redis adds scores in this order, and floating-point addition is not associative. */
function smallestFirst(sources: readonly Source[]): Source[] {
  return [...sources].sort((a, b) => a.size - b.size);
}

function union({ sources, aggregate }: Request): Map<string, number> {
  const scores = new Map<string, number>();
  for (const { members, weight } of smallestFirst(sources)) {
    for (const [member, value] of members()) {
      const [total, weighted] = [scores.get(member), value * weight || 0];
      scores.set(member, total === undefined ? weighted : aggregate(total, weighted));
    }
  }
  return scores;
}

function intersection({ sources, aggregate }: Request): Map<string, number> {
  const [smallest, ...others] = smallestFirst(sources);
  const scores = new Map(
    smallest!.members().map(([member, value]) => [member, value * smallest!.weight || 0]),
  );
  for (const { scoreOf, weight } of others) {
    for (const [member, total] of scores) {
      const value = scoreOf(member);
      if (value === undefined) scores.delete(member);
      // As in Redis, 0 × ∞ resets a sum, and leaves a minimum or maximum as it is.
      else if (aggregate === sum || !Number.isNaN(value * weight))
        scores.set(member, aggregate(total, value * weight));
    }
  }
  return scores;
}

/** Each source costs the smaller of its own size and that of the result so far. */
function difference({ sources: [first, ...others] }: Request): Map<string, number> {
  const scores = new Map(first!.members());
  for (const { size, members, scoreOf } of others)
    for (const [member] of size < scores.size ? members() : scores)
      if (scoreOf(member) !== undefined) scores.delete(member);
  return scores;
}
