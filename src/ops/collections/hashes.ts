/** The commands on hashes. */
import { addDecimals, formatDecimal, parseDecimal } from '../decimal.ts';
import { isInt64, NOT_AN_INTEGER, parseInt64 } from '../fields.ts';
import { badArgument, wrongArity } from './arguments.ts';
import { inGroup } from './command.ts';
import { type RankedRows, rangeReply } from './long-replies.ts';
import { OK, pairsReply, type Reply } from './reply.ts';
import { parseSample, sampleFields } from './sampling.ts';
import { SCAN_SYNTAX, scan } from './scanning.ts';
import type { Workspace } from './workspace.ts';

const PAIRS: RankedRows<'hash'> = {
  type: 'hash',
  shape: 'map',
  read: (hash, from, to) => hash.pairs(from, to),
  readSmall: (hash) => hash.pairsAsAdded(),
};
const FIELDS: RankedRows<'hash'> = {
  type: 'hash',
  shape: 'array',
  read: (hash, from, to) => hash.pairs(from, to).map(([field]) => field),
  readSmall: (hash) => hash.pairsAsAdded()?.map(([field]) => field),
};
const VALUES: RankedRows<'hash'> = {
  type: 'hash',
  shape: 'array',
  read: (hash, from, to) => hash.pairs(from, to).map(([, value]) => value),
  readSmall: (hash) => hash.pairsAsAdded()?.map(([, value]) => value),
};

export const HASH_COMMANDS = inGroup('hash', [
  {
    name: 'hset',
    syntax: 'key field value [field value ...]',
    access: 'blind',
    isFast: true,
    grows: true,
    since: '2.0.0',
    summary: 'Sets fields of a hash. Returns how many are new.',
    run: (args, keys) => setFields('hset', args, keys),
  },
  {
    name: 'hmset',
    syntax: 'key field value [field value ...]',
    access: 'blind',
    isFast: true,
    grows: true,
    since: '2.0.0',
    summary: 'Sets fields of a hash. Prefer HSET.',
    run: (args, keys) => {
      setFields('hmset', args, keys);
      return OK;
    },
  },
  {
    name: 'hsetnx',
    syntax: 'key field value',
    access: 'blind',
    isFast: true,
    grows: true,
    since: '2.0.0',
    summary: 'Sets a field only if it is missing. Returns 1 if it was set.',
    run: ([key, field, value], keys) => {
      const hash = keys.open(key!, 'hash');
      if (hash.get(field!) !== undefined) return 0;
      keys.notify(key!, 'hset');
      return Number(hash.set(field!, value!));
    },
  },
  {
    name: 'hget',
    syntax: 'key field',
    access: 'read',
    isFast: true,
    since: '2.0.0',
    summary: 'Returns the value of a field.',
    run: ([key, field], keys) => keys.open(key!, 'hash').get(field!),
  },
  {
    name: 'hmget',
    syntax: 'key field [field ...]',
    access: 'read',
    isFast: true,
    since: '2.0.0',
    summary: 'Returns the values of several fields.',
    run: ([key, ...fields], keys) => {
      const hash = keys.open(key!, 'hash');
      hash.prefetch(fields);
      return fields.map((field) => hash.get(field));
    },
  },
  {
    name: 'hgetall',
    syntax: 'key',
    access: 'read',
    since: '2.0.0',
    summary: 'Returns all fields and their values.',
    run: ([key], keys) => rangeReply(keys, key!, PAIRS),
  },
  {
    name: 'hkeys',
    syntax: 'key',
    access: 'read',
    since: '2.0.0',
    summary: 'Returns all fields.',
    run: ([key], keys) => rangeReply(keys, key!, FIELDS),
  },
  {
    name: 'hvals',
    syntax: 'key',
    access: 'read',
    since: '2.0.0',
    summary: 'Returns all values, in the order of their fields.',
    run: ([key], keys) => rangeReply(keys, key!, VALUES),
  },
  {
    name: 'hlen',
    syntax: 'key',
    access: 'read',
    isFast: true,
    since: '2.0.0',
    summary: 'Returns the number of fields.',
    run: ([key], keys) => keys.open(key!, 'hash').size,
  },
  {
    name: 'hexists',
    syntax: 'key field',
    access: 'read',
    isFast: true,
    since: '2.0.0',
    summary: 'Returns 1 if the field exists.',
    run: ([key, field], keys) => Number(keys.open(key!, 'hash').get(field!) !== undefined),
  },
  {
    name: 'hstrlen',
    syntax: 'key field',
    access: 'read',
    isFast: true,
    since: '3.2.0',
    summary: "Returns the length of a field's value in bytes.",
    run: ([key, field], keys) => keys.open(key!, 'hash').get(field!)?.length ?? 0,
  },
  {
    name: 'hdel',
    syntax: 'key field [field ...]',
    access: 'blind',
    isFast: true,
    since: '2.0.0',
    summary: 'Deletes fields. Returns how many existed.',
    run: ([key, ...fields], keys) => {
      const hash = keys.open(key!, 'hash');
      hash.prefetchEdits(fields);
      return fields.filter((field) => hash.delete(field)).length;
    },
  },
  {
    name: 'hincrby',
    syntax: 'key field increment',
    access: 'write',
    isFast: true,
    grows: true,
    since: '2.0.0',
    summary: 'Adds to the integer in a field. Returns the sum.',
    run: incrementField,
  },
  {
    name: 'hincrbyfloat',
    syntax: 'key field increment',
    access: 'write',
    isFast: true,
    grows: true,
    since: '2.6.0',
    summary: 'Adds to the decimal number in a field. Returns the sum.',
    run: addToField,
  },
  {
    name: 'hrandfield',
    syntax: 'key [count [WITHVALUES]]',
    access: 'read',
    since: '6.2.0',
    summary: 'Returns random fields. With a negative count, they may repeat.',
    run: randomFields,
  },
  {
    name: 'hscan',
    syntax: `${SCAN_SYNTAX} [NOVALUES]`,
    access: 'read',
    since: '2.8.0',
    summary: 'Iterates over the matching fields and their values.',
    run: ([key, ...args], keys) =>
      scan(
        args,
        keys,
        () => keys.open(key!, 'hash'),
        (hash, ranks) => (ranks ? hash.pairs(...ranks) : (hash.pairsAsAdded() ?? hash.pairs())),
      ),
  },
]);

function setFields(name: string, args: readonly string[], keys: Workspace): number {
  if (args.length % 2 === 0) throw wrongArity(name);
  const hash = keys.open(args[0]!, 'hash');
  if (args.length > 3 && hash.isPaged) hash.prefetchEdits(args.filter((_, i) => i % 2 === 1));
  let added = 0;
  for (let i = 1; i < args.length; i += 2) if (hash.set(args[i]!, args[i + 1]!)) added++;
  keys.notify(args[0]!, 'hset');
  return added;
}

function incrementField([key, field, increment]: readonly string[], keys: Workspace): Reply {
  const addend = parseInt64(increment!);
  if (addend === undefined) throw badArgument(NOT_AN_INTEGER);
  const hash = keys.open(key!, 'hash');
  const current = parseInt64(hash.get(field!) ?? '0');
  if (current === undefined) throw badArgument('hash value is not an integer');
  const sum = current + addend;
  if (!isInt64(sum)) throw badArgument('increment or decrement would overflow');
  hash.set(field!, String(sum), true);
  keys.notify(key!, 'hincrby');
  return sum;
}

function addToField([key, field, increment]: readonly string[], keys: Workspace): Reply {
  const addend = parseDecimal(increment!);
  if (addend === undefined) throw badArgument('value is not a valid float');
  if (addend === 'infinite') throw badArgument('value is NaN or Infinity');
  const hash = keys.open(key!, 'hash');
  keys.notify(key!, 'hincrbyfloat');
  const text = hash.get(field!) ?? '0';
  const current = parseDecimal(text);
  if (current === undefined) throw badArgument('hash value is not a float');
  if (current === 'infinite') throw badArgument('increment would produce NaN or Infinity');
  const sum = formatDecimal(addDecimals(current, addend));
  hash.set(field!, sum, true);
  return sum;
}

function randomFields([key, ...args]: readonly string[], keys: Workspace): Reply {
  const options = args.length === 0 ? undefined : parseSample(args, 'WITHVALUES');
  const hash = keys.open(key!, 'hash');
  if (options !== undefined && options.count >= hash.size)
    return rangeReply(keys, key!, options.hasOption ? { ...PAIRS, shape: 'pairs' } : FIELDS);
  const pairs = sampleFields(hash, options?.count ?? 1, keys.random);
  if (options === undefined) return pairs[0]?.[0];
  return options.hasOption ? pairsReply(pairs) : pairs.map(([field]) => field);
}
