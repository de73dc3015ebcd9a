/** The commands on sets. */

import { EntryRun } from '../../collections/bulk.ts';
import { Collection } from '../../collections/collection.ts';
import { SetEditor } from '../../collections/editors.ts';
import {
  atLeast,
  badArgument,
  cardinalityLimit,
  keyword,
  negatable,
  popCount,
  syntaxError,
} from './arguments.ts';
import { inGroup } from './command.ts';
import { INTEGER_SET_MAX, inRedisOrder, membersOfSmallSet } from './integer-sets.ts';
import { type RankedRows, rangeReply } from './long-replies.ts';
import { inSequence, type Reply, SHAPES, setReply } from './reply.ts';
import { sample } from './sampling.ts';
import { SCAN_SYNTAX, scan } from './scanning.ts';
import { difference, distinct, intersection, intersectionSize, union } from './set-algebra.ts';
import type { Workspace } from './workspace.ts';

const MEMBERS: RankedRows<'set'> = {
  type: 'set',
  shape: 'set',
  read: (set, from, to) => set.members(from, to),
  readSmall: membersOfSmallSet,
};

export const SET_COMMANDS = inGroup('set', [
  {
    name: 'sadd',
    syntax: 'key member [member ...]',
    access: 'blind',
    isFast: true,
    grows: true,
    since: '1.0.0',
    summary: 'Adds members to a set. Returns how many are new.',
    run: ([key, ...members], keys) => {
      const set = keys.open(key!, 'set');
      set.prefetch(members);
      return members.filter((member) => set.add(member)).length;
    },
  },
  {
    name: 'srem',
    syntax: 'key member [member ...]',
    access: 'blind',
    isFast: true,
    since: '1.0.0',
    summary: 'Removes members. Returns how many existed.',
    run: ([key, ...members], keys) => {
      const set = keys.open(key!, 'set');
      set.prefetch(members);
      return members.filter((member) => set.delete(member)).length;
    },
  },
  {
    name: 'scard',
    syntax: 'key',
    access: 'read',
    isFast: true,
    since: '1.0.0',
    summary: 'Returns the number of members.',
    run: ([key], keys) => keys.open(key!, 'set').size,
  },
  {
    name: 'sismember',
    syntax: 'key member',
    access: 'read',
    isFast: true,
    since: '1.0.0',
    summary: 'Returns 1 if the set has the member.',
    run: ([key, member], keys) => Number(keys.open(key!, 'set').has(member!)),
  },
  {
    name: 'smismember',
    syntax: 'key member [member ...]',
    access: 'read',
    isFast: true,
    since: '6.2.0',
    summary: 'Returns 1 or 0 for each member.',
    run: ([key, ...members], keys) => {
      const set = keys.open(key!, 'set');
      set.prefetch(members);
      return members.map((member) => Number(set.has(member)));
    },
  },
  {
    name: 'smembers',
    syntax: 'key',
    access: 'read',
    since: '1.0.0',
    summary: 'Returns all members.',
    run: ([key], keys) => rangeReply(keys, key!, MEMBERS),
  },
  {
    name: 'spop',
    syntax: 'key [count]',
    access: 'write',
    isFast: true,
    since: '1.0.0',
    summary: 'Removes and returns random members.',
    run: pop,
  },
  {
    name: 'srandmember',
    syntax: 'key [count]',
    access: 'read',
    since: '1.0.0',
    summary: 'Returns random members. With a negative count, they may repeat.',
    run: randomMembers,
  },
  {
    name: 'sscan',
    syntax: SCAN_SYNTAX,
    access: 'read',
    since: '2.8.0',
    summary: 'Iterates over the matching members.',
    run: ([key, ...args], keys) =>
      scan(
        args,
        keys,
        () => keys.open(key!, 'set'),
        (set, ranks) =>
          (ranks ? set.members(...ranks) : inRedisOrder(set.members())).map((member) => [member]),
      ),
  },
  {
    name: 'smove',
    syntax: 'source destination member',
    access: 'write',
    isFast: true,
    keyUse: 'move',
    since: '1.0.0',
    summary: 'Atomically moves a member to another set. Returns 1 if it was moved.',
    run: move,
  },
  {
    name: 'sinter',
    syntax: 'key [key ...]',
    access: 'read',
    keyUse: 'read',
    since: '1.0.0',
    summary: 'Returns the members that all sets have.',
    run: (names, keys) => replyOf(combined(intersection, names, keys), keys),
  },
  {
    name: 'sinterstore',
    syntax: 'destination key [key ...]',
    access: 'write',
    grows: true,
    keyUse: 'store',
    since: '1.0.0',
    summary: 'Stores the members that all sets have. Returns their number.',
    run: ([destination, ...names], keys) => store(destination!, combined(intersection, names, keys), keys),
  },
  {
    name: 'sunion',
    syntax: 'key [key ...]',
    access: 'read',
    keyUse: 'read',
    since: '1.0.0',
    summary: 'Returns the members that any set has.',
    run: (names, keys) => replyOf(combined(union, names, keys), keys),
  },
  {
    name: 'sunionstore',
    syntax: 'destination key [key ...]',
    access: 'write',
    grows: true,
    keyUse: 'store',
    since: '1.0.0',
    summary: 'Stores the members that any set has. Returns their number.',
    run: ([destination, ...names], keys) => store(destination!, combined(union, names, keys), keys),
  },
  {
    name: 'sdiff',
    syntax: 'key [key ...]',
    access: 'read',
    keyUse: 'read',
    since: '1.0.0',
    summary: 'Returns the members that only the first set has.',
    run: (names, keys) => replyOf(combined(difference, names, keys), keys),
  },
  {
    name: 'sdiffstore',
    syntax: 'destination key [key ...]',
    access: 'write',
    grows: true,
    keyUse: 'store',
    since: '1.0.0',
    summary: 'Stores the members that only the first set has. Returns their number.',
    run: ([destination, ...names], keys) => store(destination!, combined(difference, names, keys), keys),
  },
  {
    name: 'sintercard',
    syntax: 'numkeys key [key ...] [LIMIT limit]',
    access: 'read',
    keyUse: 'read',
    since: '7.0.0',
    summary: 'Returns the number of members that all sets have.',
    run: countIntersection,
  },
]);

function pop([key, count, extra]: readonly string[], keys: Workspace): Reply {
  if (extra !== undefined) throw syntaxError();
  const members = choose(key!, count === undefined ? 1 : popCount(count), keys);
  const set = keys.open(key!, 'set');
  for (const member of members) set.delete(member);
  if (count === undefined) return members[0];
  return setReply(set.size === 0 && !keys.isSorted ? inRedisOrder(members) : members);
}

function randomMembers([key, count, extra]: readonly string[], keys: Workspace): Reply {
  if (extra !== undefined) throw syntaxError();
  if (count === undefined) return choose(key!, 1, keys)[0];
  const wanted = negatable(count);
  const isAll = wanted >= keys.open(key!, 'set').size;
  return isAll ? rangeReply(keys, key!, { ...MEMBERS, shape: 'array' }) : choose(key!, wanted, keys);
}

function choose(key: string, count: number, keys: Workspace): string[] {
  const set = keys.open(key, 'set');
  return sample({ editor: set, slice: (from, to) => set.members(from, to) }, count, keys.random);
}

function move([source, destination, member]: readonly string[], keys: Workspace): Reply {
  const from = keys.open(source!, 'set');
  if (from.size === 0) return 0;
  const to = keys.open(destination!, 'set');
  if (from === to) return Number(from.has(member!));
  if (!from.delete(member!)) return 0;
  keys.notify(source!, 'srem');
  if (to.add(member!)) keys.notify(destination!, 'sadd');
  return 1;
}

function countIntersection(args: readonly string[], keys: Workspace): Reply {
  const end = 1 + atLeast(1, args[0]!, 'numkeys should be greater than 0');
  if (end > args.length) throw badArgument("Number of keys can't be greater than number of args");
  let limit = Number.POSITIVE_INFINITY;
  for (let i = end; i < args.length; i += 2) {
    if (keyword(args[i]) !== 'LIMIT' || i + 1 === args.length) throw syntaxError();
    limit = cardinalityLimit(args[i + 1]!);
  }
  return intersectionSize(openAll(args.slice(1, end), keys), limit);
}

function openAll(names: readonly string[], keys: Workspace): SetEditor[] {
  return names.map((name) => keys.open(name, 'set'));
}

function combined(combine: typeof difference, names: readonly string[], keys: Workspace): EntryRun {
  const sets = openAll(names, keys);
  const members = new EntryRun(1);
  // A difference is empty if its first set is named again.
  combine(combine === difference ? sets.map((set) => ({ set, weight: 1 })) : distinct(sets), (member) =>
    members.add([member]),
  );
  return members;
}

function replyOf(members: EntryRun, { isSorted }: Workspace): Reply {
  const small =
    isSorted || members.count > INTEGER_SET_MAX
      ? undefined
      : membersOfSmallSet(new SetEditor(setOf(members)));
  return inSequence([SHAPES.set.header(members.count), inSequence(small ?? members.strings())]);
}

function store(destination: string, members: EntryRun, keys: Workspace): number {
  return keys.replace(destination, setOf(members));
}

function setOf(members: EntryRun): Collection {
  return Collection.of('set', [members.toSection()]);
}
