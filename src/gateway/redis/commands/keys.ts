/** Generic key commands: existence, type, TTL and deletion. */

import { definite } from '../../../base/errors.ts';
import { decodeValue } from '../../../collections/collection.ts';
import { typeNames, VALUE_TYPES } from '../../../collections/types.ts';
import type { Entry } from '../../../ops/keys.ts';
import { READ_WRITE } from '../../../service/access/key-access.ts';
import { SELECT } from '../../../service/access/permission.ts';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { distinctFrom, keywordAt } from '../arguments.ts';
import { commandFor } from '../catalog/operation-commands.ts';
import { SYNTAX_ERROR } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { writeAll } from '../execution/key-writes.ts';
import { OK, type Reply } from '../replies.ts';
import { containerCommand, helpCommand, type Subcommand } from './container.ts';
import { COMPACT_BYTES_MAX, encodingOf } from './object-encoding.ts';

const NO_SWAP =
  'ERR SWAPDB is not supported, because the database determines which nodes store a key; use SELECT, or MOVE each key';
const USE_TOP = 'run "kvcli top --by key" to find the busiest keys';
const NO_KEY = -2;
const NO_EXPIRY = -1;

const READING = { syntax: 'key', flags: ['readonly', 'fast'], group: 'generic', since: '1.0.0' } as const;
const MANY = { ...READING, syntax: 'key [key ...]', complexity: 'O(N) where N is the number of keys' };
const DELETING = { ...MANY, ...commandFor('delete'), fence: 'release', begin: del } as const;

export const KEY_COMMANDS: readonly Command[] = [
  { ...DELETING, name: 'del', summary: 'Deletes keys and returns how many existed.' },
  {
    ...DELETING,
    name: 'unlink',
    flags: ['write', 'fast'],
    summary: 'Deletes keys. Same as DEL.',
    since: '4.0.0',
  },
  { ...MANY, name: 'exists', summary: 'Returns how many of the given keys exist.', begin: countExisting },
  {
    ...MANY,
    name: 'touch',
    summary: 'Returns how many of the given keys exist. Same as EXISTS.',
    since: '3.2.1',
    begin: countExisting,
  },
  {
    ...READING,
    name: 'type',
    summary: `Returns the type of a key: ${typeNames(VALUE_TYPES)}, or none if it is missing.`,
    begin: (context) =>
      context.execute({ op: 'describe' }, (reply, { exists, type }) =>
        reply.status(type ?? (exists ? 'string' : 'none')),
      ),
  },
  { ...timeCommand('ttl', 'TTL', 'seconds'), since: '1.0.0' },
  { ...timeCommand('pttl', 'TTL', 'milliseconds'), since: '2.6.0' },
  { ...timeCommand('expiretime', 'expiry as Unix time', 'seconds'), since: '7.0.0' },
  { ...timeCommand('pexpiretime', 'expiry as Unix time', 'milliseconds'), since: '7.0.0' },
  containerCommand({
    name: 'object',
    flags: ['readonly'],
    group: 'generic',
    summary: 'Inspects the representation of a value.',
    since: '2.2.3',
    subcommands: [
      {
        name: 'encoding',
        syntax: 'key',
        flags: ['readonly'],
        summary: 'Returns the encoding that Redis would use, such as embstr or listpack. Quoral has its own.',
        begin: (context) =>
          context.execute(
            { op: 'get', anyType: true, fieldTtls: true, contentsMax: COMPACT_BYTES_MAX },
            replyEncoding,
          ),
      },
      untracked('freq', '4.0.0', 'access frequency'),
      untracked('idletime', '2.2.3', 'idle time'),
      helpCommand('object', '6.2.0', [
        ['ENCODING <key>', 'Return the encoding that Redis would use, such as embstr or listpack.'],
        ['FREQ <key>', `Not supported; ${USE_TOP}.`],
        ['IDLETIME <key>', `Not supported; ${USE_TOP}.`],
      ]),
    ],
  }),
  flush('flushall', '1.0.0', 'Deletes all keys, and spares those that are written meanwhile.'),
  flush('flushdb', '1.0.0', 'Deletes all keys of the database, and spares those that are written meanwhile.'),
  {
    name: 'swapdb',
    syntax: 'index1:integer index2:integer',
    categories: ['keyspace', 'dangerous'],
    flags: ['write', 'fast'],
    needsAllKeys: true,
    group: 'server',
    summary: 'Swaps two databases. Not supported, because the database determines where a key is stored.',
    since: '4.0.0',
    begin: (context) => context.fail(NO_SWAP),
  },
];

/** Replies like a Redis whose eviction policy does not track the figure: nil for a missing key, and otherwise an error. */
function untracked(name: string, since: string, figure: string): Subcommand {
  return {
    name,
    syntax: 'key',
    flags: ['readonly'],
    summary: `Fails unless the key is missing, because Quoral does not track each key's ${figure}.`,
    since,
    begin: (context) =>
      context.perform({ op: 'describe' }, ({ exists }) => {
        if (exists) context.fail(`ERR Quoral does not track each key's ${figure}; ${USE_TOP}`);
        else context.reply((reply) => reply.nil());
      }),
  };
}

function timeCommand(
  name: string,
  form: 'TTL' | 'expiry as Unix time',
  unit: 'seconds' | 'milliseconds',
): Command {
  const unitMs = unit === 'seconds' ? 1000 : 1;
  return {
    ...READING,
    name,
    summary: `Returns the ${form} in ${unit}; -1 if there is no TTL, -2 if the key is missing.`,
    begin: (context) =>
      context.execute({ op: 'describe' }, (reply, { exists, expiry }) => {
        if (!exists) return reply.integer(NO_KEY);
        if (expiry === 0) return reply.integer(NO_EXPIRY);
        const ms = form === 'TTL' ? Math.max(0, expiry - context.nowMs) : expiry;
        // Rounded to the nearest second, as in Redis.
        reply.integer(Math.floor((ms + unitMs / 2) / unitMs));
      }),
  };
}

function del(context: CommandContext, args: RequestArguments): void {
  const writes = distinctFrom(args, 1).map((key) => ({ key, value: undefined }));
  context.writeKeys(writes, (reply, deleted) => reply.integer(deleted));
}

/** A repeated key is read once, but counted each time. */
function countExisting(context: CommandContext, args: RequestArguments): void {
  if (args.count === 2)
    return context.execute({ op: 'describe' }, (reply, { exists }) => reply.integer(Number(exists)));
  context.readKeys(args, 'existence', (reply, values) =>
    reply.integer(values.filter(({ chunk }) => chunk !== undefined).length),
  );
}

function replyEncoding(reply: ReplyWriter, { entry }: { readonly entry: Entry | null }): void {
  if (entry === null) reply.nil();
  else reply.text(encodingOf(decodeValue(entry.value, entry.isCollection === true)));
}

function flush(name: string, since: string, summary: string): Command {
  return {
    name,
    syntax: '[flush-type: ASYNC|SYNC]',
    flags: ['write'],
    categories: ['keyspace', 'dangerous'],
    isForbiddenInMulti: true,
    needsAllKeys: true,
    group: 'server',
    summary,
    since,
    complexity: 'O(N) where N is the number of keys',
    order: 'alone',
    begin: (context, args) => {
      if (!isFlushType(args)) return context.fail(SYNTAX_ERROR);
      context.audit();
      context.replyWith(name === 'flushall' ? flushAll(context) : deleteKeys(context, context.database));
    },
  };
}

function isFlushType(args: RequestArguments): boolean {
  return args.count === 1 || (args.count === 2 && ['ASYNC', 'SYNC'].includes(keywordAt(args, 1)));
}

/** Concurrent deletes. They are small, and those that start together share their messages and log writes. */
const FLUSH_WINDOW = 512;

/** A user who may not select the other databases cannot flush them either. */
async function flushAll(context: CommandContext): Promise<Reply> {
  const { store } = context.session;
  if (store.access.principal.grants?.allows(SELECT) === true) return deleteKeys(context, undefined);
  for (const [database, { keys }] of await store.countDatabases())
    if (keys > 0) store.requireDatabase(database);
  return deleteKeys(context, 0);
}

/** @param database undefined for all. */
async function deleteKeys(context: CommandContext, database: number | undefined): Promise<Reply> {
  const { store, host } = context.session;
  // A flush goes on after its client has left, so its deletes are the node's own.
  const terms = context.callContext().terms.with({ account: host.service.memory.nodeAccount });
  const onStoredKeys = { terms, database: 0 };
  // A plain delete needs no prepare round, and is allowed on a full disk.
  const remove = (key: Uint8Array): Promise<boolean> =>
    store.write(key, undefined, 0, onStoredKeys).then(() => true);
  const requireAccess = (): void => {
    const { grants } = store.access.principal;
    if (grants?.allowsAllKeys(READ_WRITE) !== true || (database === undefined && !grants.allows(SELECT)))
      throw definite('PERMISSION_DENIED', 'this user may no longer read and write all keys');
    store.requireDatabase(database ?? 0);
  };
  await host.eviction.flush(store, {
    database,
    requireAccess,
    deletePlainly: (keys) => writeAll(keys, remove, FLUSH_WINDOW),
  });
  return OK;
}
