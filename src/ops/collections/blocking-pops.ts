/** The blocking pops and moves. Each `run` is the form for MULTI and scripts, which replies with nil instead of waiting. */
import { badArgument, parseMultiPop } from './arguments.ts';
import { type CollectionDefinition, inGroup } from './command.ts';
import { type End, elementsAt, endOf, move, popElements, push } from './lists.ts';
import { NIL_ARRAY, type Reply } from './reply.ts';
import { score, scoredPair } from './scores.ts';
import { membersAt, popMembers } from './sorted-sets.ts';
import type { Source, Undo } from './wait.ts';
import type { Workspace } from './workspace.ts';

type PopType = 'list' | 'zset';
type Behaviour = Omit<CollectionDefinition, 'name' | 'syntax' | 'since' | 'summary'>;

interface Pop extends ReturnType<typeof parseMultiPop> {
  readonly timeoutMs: number;
  /** The reply nests the elements in an array. */
  readonly isMulti: boolean;
}

const WRITE = { access: 'write' } as const;
/** Of a pop from the first and from the last end. */
const POP_EVENTS = { list: ['lpop', 'rpop'], zset: ['zpopmin', 'zpopmax'] } as const;

const SINGLE_SYNTAX = 'key [key ...] timeout';

export const BLOCKING_POP_COMMANDS = [
  ...inGroup('list', [
    {
      name: 'blpop',
      syntax: SINGLE_SYNTAX,
      since: '2.0.0',
      summary: 'Pops the head of the first list that exists, or waits for one.',
      ...popping('list', (args) => parseSingle(args, false)),
    },
    {
      name: 'brpop',
      syntax: SINGLE_SYNTAX,
      since: '2.0.0',
      summary: 'Pops the tail of the first list that exists, or waits for one.',
      ...popping('list', (args) => parseSingle(args, true)),
    },
    {
      name: 'blmpop',
      syntax: 'timeout numkeys key [key ...] LEFT|RIGHT [COUNT count]',
      since: '7.0.0',
      summary: 'Same as LMPOP, but waits for an element.',
      ...popping('list', (args) => parseMulti(args, ['LEFT', 'RIGHT'])),
    },
    {
      name: 'blmove',
      syntax: 'source destination LEFT|RIGHT LEFT|RIGHT timeout',
      since: '6.2.0',
      summary: 'Same as LMOVE, but waits for an element.',
      ...moving(([, , from, to]) => [endOf(from!), endOf(to!)]),
    },
    {
      name: 'brpoplpush',
      syntax: 'source destination timeout',
      since: '2.2.0',
      summary: 'Same as BLMOVE with RIGHT LEFT.',
      ...moving(() => ['RIGHT', 'LEFT']),
    },
  ]),
  ...inGroup('sorted-set', [
    {
      name: 'bzpopmin',
      syntax: SINGLE_SYNTAX,
      isFast: true,
      since: '5.0.0',
      summary: 'Pops the lowest member of the first sorted set that exists, or waits for one.',
      ...popping('zset', (args) => parseSingle(args, false)),
    },
    {
      name: 'bzpopmax',
      syntax: SINGLE_SYNTAX,
      isFast: true,
      since: '5.0.0',
      summary: 'Pops the highest member of the first sorted set that exists, or waits for one.',
      ...popping('zset', (args) => parseSingle(args, true)),
    },
    {
      name: 'bzmpop',
      syntax: 'timeout numkeys key [key ...] MIN|MAX [COUNT count]',
      since: '7.0.0',
      summary: 'Same as ZMPOP, but waits for a member.',
      ...popping('zset', (args) => parseMulti(args, ['MIN', 'MAX'])),
    },
  ]),
];

function popping(type: PopType, parse: (args: readonly string[]) => Pop): Behaviour {
  return {
    ...WRITE,
    keyUse: 'pop',
    run: (args, keys) => popFirst(type, parse(args), keys),
    wait(args) {
      const pop = parse(args);
      const sources = pop.names.map((key) => sourceOf(key, type));
      return {
        type,
        sources,
        count: pop.count,
        timeoutMs: pop.timeoutMs,
        undo: (keys) => undoOf(type, pop, keys),
      };
    },
  };
}

function moving(parseEnds: (args: readonly string[]) => readonly [from: End, to: End]): Behaviour {
  const parse = (args: readonly string[]) => ({
    ends: parseEnds(args),
    timeoutMs: parseTimeout(args.at(-1)!),
  });
  return {
    ...WRITE,
    keyUse: 'move',
    grows: true,
    run(args, keys) {
      const [from, to] = parse(args).ends;
      return move([args[0]!, from], [args[1]!, to], keys);
    },
    wait: (args) => ({
      type: 'list',
      sources: [sourceOf(args[0]!, 'list')],
      destination: args[1]!,
      // A rotation takes nothing from its list, so one round can serve many such waiters.
      count: args[0] === args[1] ? 0 : 1,
      timeoutMs: parse(args).timeoutMs,
    }),
  };
}

function parseSingle(args: readonly string[], isFromLast: boolean): Pop {
  return {
    names: args.slice(0, -1),
    isFromLast,
    count: 1,
    isMulti: false,
    timeoutMs: parseTimeout(args.at(-1)!),
  };
}

function parseMulti(args: readonly string[], ends: readonly [string, string]): Pop {
  return { ...parseMultiPop(args.slice(1), ends), isMulti: true, timeoutMs: parseTimeout(args[0]!) };
}

/** From seconds to milliseconds. It rounds up, because 0 means no limit. */
function parseTimeout(text: string): number {
  const ms = Math.ceil(score(text, 'timeout is not a float or out of range') * 1000);
  // Redis 7.0 has the same error for an overflow.
  if (ms < 0 || ms >= 2 ** 63) throw badArgument('timeout is negative');
  return ms;
}

function sourceOf(key: string, type: PopType): Source {
  return { key, line: type, supply: (keys) => keys.open(key, type).size };
}

function firstKey(type: PopType, { names }: Pop, keys: Workspace): string | undefined {
  return names.find((name) => keys.open(name, type).size > 0);
}

function popFirst(type: PopType, pop: Pop, keys: Workspace): Reply {
  const key = firstKey(type, pop, keys);
  if (key === undefined) return NIL_ARRAY;
  const popped =
    type === 'list'
      ? popElements(keys.open(key, type), pop.isFromLast ? 'RIGHT' : 'LEFT', pop.count)
      : popMembers(keys.open(key, type), pop.isFromLast, pop.count).map(scoredPair);
  keys.notify(key, POP_EVENTS[type][pop.isFromLast ? 1 : 0]);
  return pop.isMulti ? [key, popped] : [key, ...popped.flat()];
}

function undoOf(type: PopType, pop: Pop, keys: Workspace): Undo | undefined {
  const key = firstKey(type, pop, keys);
  if (key === undefined) return undefined;
  if (type === 'list') {
    const end = pop.isFromLast ? 'RIGHT' : 'LEFT';
    const elements = elementsAt(keys.open(key, type), end, pop.count).reverse();
    return { key, apply: (later) => push(later, key, end, elements) };
  }
  const members = membersAt(keys.open(key, type), pop.isFromLast, pop.count);
  return {
    key,
    apply(later) {
      const set = later.open(key, type);
      // A member that was added again keeps its newer score.
      for (const [member, value] of members) if (!set.has(member)) set.set(member, value);
      if (set.isChanged) later.notify(key, 'zadd');
    },
  };
}
