/** The commands on the TTLs of hash fields. None of them expires a field: their callers apply `../field-expiry.ts` first. */
import { type ExpiryCondition, holdsForExpiry } from '../expiry.ts';
import { type CollectionDefinition, inGroup } from './command.ts';
import {
  parseAccessOptions,
  parseExpireOptions,
  parseFields,
  parseTime,
  TIME_UNITS,
  type TimeUnit,
} from './field-arguments.ts';
import type { Reply } from './reply.ts';
import type { Workspace } from './workspace.ts';

const FIELDS = '<fields: FIELDS numfields:integer field [field ...]>';
const TIMES = 'EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds';
const COMMON = { usesFieldTtls: true, isFast: true, since: '7.4.0' } as const;

// The replies for one field.
const NO_FIELD = -2;
const NO_TTL = -1;
const REFUSED = 0;
const CHANGED = 1;
const DELETED = 2;

/** A command purges more hidden fields than it gives TTLs, so that writers cannot outrun the sweep. */
const PURGES_PER_TTL = 2;
const BYTES_PER_PURGE = 4096;
const PURGE_BYTES_MAX = 1024 * 1024;

export const HASH_EXPIRY_COMMANDS = inGroup('hash', [
  expireCommand('hexpire', 'seconds', TIME_UNITS.EX, 'Sets the TTL of fields in seconds.'),
  expireCommand('hpexpire', 'milliseconds', TIME_UNITS.PX, 'Sets the TTL of fields in milliseconds.'),
  expireCommand(
    'hexpireat',
    'unix-time-seconds',
    TIME_UNITS.EXAT,
    'Sets the expiry of fields as a Unix time in seconds.',
  ),
  expireCommand(
    'hpexpireat',
    'unix-time-milliseconds',
    TIME_UNITS.PXAT,
    'Sets the expiry of fields as a Unix time in milliseconds.',
  ),
  ttlCommand('httl', TIME_UNITS.EX, 'Returns the TTL of fields in seconds.'),
  ttlCommand('hpttl', TIME_UNITS.PX, 'Returns the TTL of fields in milliseconds.'),
  ttlCommand('hexpiretime', TIME_UNITS.EXAT, 'Returns the expiry of fields as a Unix time in seconds.'),
  ttlCommand('hpexpiretime', TIME_UNITS.PXAT, 'Returns the expiry of fields as a Unix time in milliseconds.'),
  {
    ...COMMON,
    name: 'hpersist',
    syntax: `key ${FIELDS}`,
    access: 'blind',
    summary: 'Removes the TTL of fields.',
    run: ([key, ...args], keys) => {
      keys.open(key!, 'hash');
      return changeTtls(keys, key!, parseFields(args), 0);
    },
  },
  {
    ...COMMON,
    name: 'hgetex',
    syntax: `key [expiration: ${TIMES} | PERSIST] ${FIELDS}`,
    access: 'write',
    since: '8.0.0',
    summary: 'Returns the values of fields, and sets or removes their TTL.',
    run: getAndExpire,
  },
  {
    ...COMMON,
    name: 'hsetex',
    syntax: `key [condition: FNX|FXX] [expiration: ${TIMES} | KEEPTTL] <fields: FIELDS numfields:integer field value [field value ...]>`,
    access: 'blind',
    grows: true,
    since: '8.0.0',
    summary: 'Sets fields and their TTL. Returns 1, or 0 if the condition fails for any of them.',
    run: setAndExpire,
  },
  {
    ...COMMON,
    name: 'hgetdel',
    syntax: `key ${FIELDS}`,
    access: 'write',
    since: '8.0.0',
    summary: 'Returns the values of fields, and deletes the fields.',
    run: ([key, ...args], keys) => {
      keys.open(key!, 'hash');
      return takeFields(keys, key!, parseFields(args));
    },
  },
]);

function expireCommand(name: string, time: string, unit: TimeUnit, summary: string): CollectionDefinition {
  return {
    ...COMMON,
    name,
    syntax: `key ${time} [condition: NX|XX|GT|LT] ${FIELDS}`,
    access: 'blind',
    summary,
    run: ([key, given, ...args], keys) => {
      keys.open(key!, 'hash');
      const deadlineMs = parseTime(name, given!, unit, keys.ttlStartMs);
      const { fields, condition } = parseExpireOptions(args);
      return changeTtls(keys, key!, fields, deadlineMs, condition);
    },
  };
}

function ttlCommand(name: string, { ms, isAbsolute }: TimeUnit, summary: string): CollectionDefinition {
  return {
    ...COMMON,
    name,
    syntax: `key ${FIELDS}`,
    access: 'read',
    summary,
    run: ([key, ...args], keys) => {
      const [hash, fields] = [keys.open(key!, 'hash'), parseFields(args)];
      hash.prefetchDeadlines(fields);
      return fields.map((field) => {
        const deadlineMs = hash.deadlineOf(field);
        if (deadlineMs === undefined) return NO_FIELD;
        // A field may have fallen due since the caller's cutoff. It exists until its expiry commits.
        return deadlineMs === 0
          ? NO_TTL
          : Math.ceil(Math.max(1, deadlineMs - (isAbsolute ? 0 : keys.nowMs)) / ms);
      });
    },
  };
}

function hasPassed(deadlineMs: number | undefined, { nowMs }: Workspace): boolean {
  return deadlineMs !== undefined && deadlineMs > 0 && deadlineMs <= nowMs;
}

/** @param deadlineMs 0 removes the TTLs, and one that has passed deletes the fields. */
function changeTtls(
  keys: Workspace,
  key: string,
  fields: readonly string[],
  deadlineMs: number,
  condition?: ExpiryCondition,
): number[] {
  const [hash, deletes] = [keys.open(key, 'hash'), hasPassed(deadlineMs, keys)];
  hash.prefetchEdits(fields, deletes ? 0 : deadlineMs);
  let added = 0;
  const replies = fields.map((field) => {
    const beforeMs = hash.deadlineOf(field);
    if (beforeMs === undefined) return NO_FIELD;
    if (beforeMs === 0 && deadlineMs === 0) return NO_TTL;
    if (condition !== undefined && !holdsForExpiry(condition, beforeMs, deadlineMs)) return REFUSED;
    if (deletes) {
      hash.delete(field);
      return DELETED;
    }
    hash.setDeadline(field, deadlineMs);
    if (beforeMs === 0) added++;
    return CHANGED;
  });
  if (replies.includes(DELETED)) keys.notify(key, 'hdel');
  if (replies.includes(CHANGED)) keys.notify(key, deadlineMs === 0 ? 'hpersist' : 'hexpire');
  const purges = PURGES_PER_TTL * added;
  hash.purge({ fields: purges, bytes: Math.min(purges * BYTES_PER_PURGE, PURGE_BYTES_MAX) });
  return replies;
}

function takeFields(keys: Workspace, key: string, fields: readonly string[]): Reply {
  const hash = keys.open(key, 'hash');
  hash.prefetchEdits(fields);
  const values = fields.map((field) => {
    const value = hash.get(field);
    hash.delete(field);
    return value;
  });
  if (hash.isChanged) keys.notify(key, 'hdel');
  return values;
}

function getAndExpire([key, ...args]: readonly string[], keys: Workspace): Reply {
  const hash = keys.open(key!, 'hash');
  const { items: fields, deadlineMs } = parseAccessOptions('hgetex', args, keys.ttlStartMs);
  if (hasPassed(deadlineMs, keys)) return takeFields(keys, key!, fields);
  if (deadlineMs === undefined) hash.prefetch(fields);
  else changeTtls(keys, key!, fields, deadlineMs);
  return fields.map((field) => hash.get(field));
}

function setAndExpire([key, ...args]: readonly string[], keys: Workspace): Reply {
  const { items, condition, deadlineMs } = parseAccessOptions('hsetex', args, keys.ttlStartMs);
  const [hash, fields] = [keys.open(key!, 'hash'), items.filter((_, i) => i % 2 === 0)];
  hash.prefetchEdits(fields, deadlineMs);
  if (condition !== undefined && fields.some((field) => hash.has(field) !== (condition === 'FXX'))) return 0;
  for (const [i, field] of fields.entries()) hash.set(field, items[2 * i + 1]!, deadlineMs !== 0);
  keys.notify(key!, 'hset');
  if (deadlineMs) changeTtls(keys, key!, fields, deadlineMs);
  return 1;
}
