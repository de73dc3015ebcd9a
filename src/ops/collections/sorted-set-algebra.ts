/** Unions, intersections and differences of sorted sets. A plain set counts as a sorted set whose scores are all 1. */

import { Sorter } from '../../collections/bulk.ts';
import { sortedSetOf } from '../../collections/editors.ts';
import { SCORE_BYTES, scoreIn, scoreKey } from '../../collections/score-key.ts';
import { badArgument, cardinalityLimit, integer, keyword, syntaxError } from './arguments.ts';
import { inGroup } from './command.ts';
import { inSequence, type Reply, SHAPES } from './reply.ts';
import { score, scoredPair } from './scores.ts';
import {
  type Aggregate,
  difference,
  intersection,
  intersectionSize,
  type Members,
  SUM,
  union,
} from './set-algebra.ts';
import type { Workspace } from './workspace.ts';

interface Source {
  readonly set: Members;
  weight: number;
}

interface Request {
  readonly sources: readonly Source[];
  aggregate: Aggregate;
  hasScores: boolean;
  limit: number;
}

type Combine = typeof union;

const AGGREGATES = new Map([
  ['SUM', SUM],
  ['MIN', Math.min],
  ['MAX', Math.max],
]);

export const SORTED_SET_ALGEBRA_COMMANDS = inGroup('sorted-set', [
  {
    name: 'zunion',
    syntax: 'numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX] [WITHSCORES]',
    access: 'read',
    keyUse: 'read',
    since: '6.2.0',
    summary: 'Returns the union of sorted sets.',
    run: (args, keys) => read('zunion', union, args, keys),
  },
  {
    name: 'zunionstore',
    syntax: 'destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX]',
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
    access: 'read',
    keyUse: 'read',
    since: '6.2.0',
    summary: 'Returns the intersection of sorted sets.',
    run: (args, keys) => read('zinter', intersection, args, keys),
  },
  {
    name: 'zinterstore',
    syntax: 'destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM|MIN|MAX]',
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
    access: 'read',
    keyUse: 'read',
    since: '6.2.0',
    summary: 'Returns the members that only the first sorted set has.',
    run: (args, keys) => read('zdiff', difference, args, keys),
  },
  {
    name: 'zdiffstore',
    syntax: 'destination numkeys key [key ...]',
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
    access: 'read',
    keyUse: 'read',
    since: '7.0.0',
    summary: 'Returns the number of members that all sorted sets have.',
    run: (args, keys) => {
      const request = parse('zintercard', args, ['LIMIT'], keys);
      return intersectionSize(
        request.sources.map(({ set }) => set),
        request.limit,
      );
    },
  },
]);

function read(name: string, combine: Combine, args: readonly string[], keys: Workspace): Reply {
  const { sources, aggregate, hasScores } = parse(name, args, [...optionsOf(combine), 'WITHSCORES'], keys);
  const sorter = new Sorter();
  combine(sources, (member, value) => sorter.add(scoreKey(value) + member), aggregate);
  const shape = hasScores ? SHAPES.pairs : SHAPES.array;
  function* rows(): Generator<Reply> {
    yield shape.header(sorter.count);
    for (const key of sorter) {
      const member = key.slice(SCORE_BYTES);
      yield hasScores ? shape.rows([scoredPair([member, scoreIn(key)])]) : member;
    }
  }
  return inSequence(rows());
}

function store(
  name: string,
  combine: Combine,
  [destination, ...args]: readonly string[],
  keys: Workspace,
): Reply {
  const { sources, aggregate } = parse(name, args, optionsOf(combine), keys);
  return keys.replace(
    destination!,
    sortedSetOf((add) => combine(sources, add, aggregate)),
  );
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
  const request: Request = { sources, aggregate: SUM, hasScores: false, limit: Number.POSITIVE_INFINITY };
  for (let i = 1 + count; i < args.length;) {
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

function aggregateOf(text: string): Aggregate {
  const aggregate = AGGREGATES.get(keyword(text));
  if (aggregate === undefined) throw syntaxError();
  return aggregate;
}

function sourceOf(key: string, keys: Workspace): Source {
  return { set: keys.typeOf(key) === 'set' ? keys.open(key, 'set') : keys.open(key, 'zset'), weight: 1 };
}
