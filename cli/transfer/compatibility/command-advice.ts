import type { Topic } from './compatibility.ts';

/** The commands that share an advice are reported together. */
export interface Advice {
  readonly topic: Topic;
  readonly subject: string;
  /** Continues "the source ran X, ". */
  readonly problem: string;
  readonly remedy: string;
}

const LACKS = 'which Quoral lacks';
export const KEEP_REDIS = 'keep a Redis for that part of the application, or replace it';

/**
 * No application depends on these: servers, Sentinel and resharding send them, clients ignore their failure, or Redis counts
 * requests in other protocols under them.
 */
const IGNORED = anyOf(`psync sync replconf replicaof slaveof failover restore-asking trimslots xidmprecord
  cluster|.* _ft[.].* search[.].* timeseries[.].* client|capa client|import-source host. post module
  .*|help`);

/** A node has these, but refuses them or does something else. */
const DIFFERING = anyOf('mset swapdb wait debug config|rewrite acl|save acl|load object|(freq|idletime)');

export const MSET: Advice = {
  topic: 'multikey',
  subject: 'MSET',
  problem: 'which these nodes run atomically only inside MULTI or a script',
  remedy: 'if readers must see all of its keys or none, start the nodes with --redis-multikey atomic',
};

const ADMINISTRATION: Advice = {
  topic: 'administration',
  subject: 'tools',
  problem: 'which Quoral lacks or refuses',
  remedy: 'applications rarely need these, but move backups to "kvcli backup" and monitoring to /metrics',
};

const ADVICE: readonly (readonly [RegExp, Advice])[] = [
  [anyOf('mset'), MSET],
  [
    anyOf(`save bgsave bgrewriteaof lastsave debug lolwut pfdebug pfselftest config|.* acl|.* memory|.* module|.*
      client|(un)?pause script|(debug|show) commandlog.* hotkeys.* latency|.* slowlog|.*`),
    ADMINISTRATION,
  ],
  row('swapdb', 'SWAPDB', {
    problem: 'which Quoral refuses',
    remedy: 'have clients SELECT the other database, or swap keys with RENAME inside MULTI',
  }),
  row('wait', 'WAIT', {
    problem: 'which here returns at once, with 1 for three replicas and 0 on a single node',
    remedy: 'remove it or expect no more than that, because writes are replicated before their replies',
  }),
  row('waitaof', 'WAITAOF', {
    remedy: 'remove it: with the default --fsync always, a write is fsynced before its reply',
  }),
  row('migrate', 'MIGRATE', {
    remedy: 'use DUMP and RESTORE, or "kvcli export" and "kvcli import"',
  }),
  row('function|(dump|restore)', 'serialized functions', {
    remedy: 'use FUNCTION LIST WITHCODE and FUNCTION LOAD',
  }),
  row('object|.*', 'OBJECT', {
    problem: 'but OBJECT reports only the encoding here',
    remedy: 'keep access times or counts in a sorted set, if the application needs them',
  }),
  row('digest', 'DIGEST', {
    remedy: 'compare the value itself, with IFEQ or IFNE instead of IFDEQ or IFDNE',
  }),
  row('msetex', 'MSETEX', { remedy: 'use SET with an expiry for each key, inside MULTI' }),
  row('increx', 'INCREX', { remedy: 'use INCRBY and EXPIRE in a script' }),
  row('xackdel xdelex', 'stream deletes', { remedy: 'use XACK and XDEL inside MULTI' }),
  row('xnack', 'XNACK', { remedy: 'leave the entry pending, for XAUTOCLAIM' }),
  row('stralgo', 'STRALGO', { remedy: 'use LCS' }),
  row('command|getkeysandflags', 'COMMAND GETKEYSANDFLAGS', { remedy: 'use COMMAND GETKEYS' }),
  row('v(add|card|dim|emb|[gs]etattr|info|ismember|links|randmember|range|rem|sim)', 'vector sets', {
    topic: 'modules',
    problem: 'but Quoral has no vector sets',
  }),
  row(
    'ar(count|del|delrange|get|getrange|grep|info|insert|lastitems|len|m[gs]et|next|op|ring|scan|seek|set)',
    'arrays',
    {
      problem: 'but Quoral has no arrays',
      remedy: 'use a list, or a hash with the indexes as fields',
    },
  ),
];

/**
 * Undefined if the command is no concern.
 * @param name must be safe on a terminal.
 * @param isKnown whether a node has the command.
 */
export function adviceOn(name: string, isKnown: boolean): Advice | undefined {
  if (isKnown ? !DIFFERING.test(name) : IGNORED.test(name)) return undefined;
  const advice = ADVICE.find(([pattern]) => pattern.test(name))?.[1];
  if (advice !== undefined) return advice;
  // By convention, the commands of a module share a prefix that ends in a dot.
  const prefix = /^[^.]+\./.exec(name)?.[0];
  if (prefix === undefined)
    return { topic: 'commands', subject: spelling(name), problem: LACKS, remedy: KEEP_REDIS };
  const subject = `${spelling(prefix)}*`;
  return { topic: 'modules', subject, problem: 'but Quoral has no modules', remedy: KEEP_REDIS };
}

/** `OBJECT FREQ` for `object|freq`. */
export function spelling(name: string): string {
  return name.toUpperCase().replace('|', ' ');
}

function row(names: string, subject: string, advice: Partial<Advice>): [RegExp, Advice] {
  return [anyOf(names), { topic: 'commands', subject, problem: LACKS, remedy: KEEP_REDIS, ...advice }];
}

/** Takes regular expressions between spaces, in which a `|` outside parentheses introduces a subcommand. */
function anyOf(patterns: string): RegExp {
  const escaped = patterns.replace(/\(.*?\)|\|/g, (found) => (found === '|' ? '\\|' : found));
  return new RegExp(`^(?:${escaped.split(/\s+/).join('|')})$`);
}
