/** Generic key commands: existence, type, TTL and deletion. */

import { definite, indefinite, KvError } from '../../../base/errors.js';
import { decodeValue } from '../../../collections/collection.js';
import type { Entry } from '../../../ops/keys.js';
import { READ_WRITE, WRITE } from '../../../service/access/key-access.js';
import { SELECT } from '../../../service/access/permission.js';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { distinctFrom, keywordAt } from '../arguments.js';
import { type Command, type CommandFlag, keyCommand } from '../catalog/command.js';
import { inDatabase } from '../databases.js';
import { SYNTAX_ERROR } from '../errors.js';
import { type CommandContext, OK, type Reply } from '../execution/command-context.js';
import { writeAll } from '../execution/key-writes.js';
import { helpCommand } from './help.js';
import { encodingOf } from './object-encoding.js';
import { eachPage } from './scan.js';

const NO_SWAP =
  'ERR SWAPDB is not supported, because the database determines which nodes store a key; use SELECT, or MOVE each key';
const NO_KEY = -2;
const NO_EXPIRY = -1;

export const KEY_COMMANDS: readonly Command[] = [
  {
    ...manyKeys('del', '1.0.0', ['write'], 'Deletes keys and returns how many existed.', del),
    fence: 'release',
    keyAccess: WRITE,
  },
  {
    ...manyKeys('unlink', '4.0.0', ['write', 'fast'], 'Deletes keys. Same as DEL.', del),
    fence: 'release',
    keyAccess: WRITE,
  },
  manyKeys(
    'exists',
    '1.0.0',
    ['readonly', 'fast'],
    'Returns how many of the given keys exist.',
    countExisting,
  ),
  manyKeys(
    'touch',
    '3.2.1',
    ['readonly', 'fast'],
    'Returns how many of the given keys exist. Same as EXISTS.',
    countExisting,
  ),
  oneKey(
    'type',
    '1.0.0',
    'Returns the type of a key: string, hash, set, zset or list, or none if it is missing.',
    (context) =>
      context.execute({ op: 'describe' }, (reply, { exists, type }) =>
        reply.status(type ?? (exists ? 'string' : 'none')),
      ),
  ),
  timeCommand(
    'ttl',
    '1.0.0',
    'Returns the TTL in seconds; -1 if there is no TTL, -2 if the key is missing.',
    1000,
    true,
  ),
  timeCommand(
    'pttl',
    '2.6.0',
    'Returns the TTL in milliseconds; -1 if there is no TTL, -2 if the key is missing.',
    1,
    true,
  ),
  timeCommand(
    'expiretime',
    '7.0.0',
    'Returns the expiry as Unix time in seconds; -1 if there is no TTL, -2 if the key is missing.',
    1000,
    false,
  ),
  timeCommand(
    'pexpiretime',
    '7.0.0',
    'Returns the expiry as Unix time in milliseconds; -1 if there is no TTL, -2 if the key is missing.',
    1,
    false,
  ),
  {
    name: 'object',
    arity: -2,
    flags: ['readonly'],
    group: 'generic',
    summary: 'Inspects the representation of a value.',
    since: '2.2.3',
    complexity: 'depends on the subcommand',
    order: 'immediate',
    begin: () => {},
    subcommands: [
      {
        name: 'encoding',
        arity: 3,
        flags: ['readonly'],
        keys: { first: 2, last: 2, step: 1 },
        group: 'generic',
        summary: 'Returns the encoding that Redis would use, such as embstr or listpack. Quoral has its own.',
        since: '2.2.3',
        complexity: 'O(1)',
        arguments: [{ name: 'key', type: 'key' }],
        order: 'keys',
        begin: (context) => context.execute({ op: 'get', anyType: true }, replyEncoding),
      },
      helpCommand('object', 'generic', '6.2.0', [
        ['ENCODING <key>', 'Return the encoding that Redis would use, such as embstr or listpack.'],
      ]),
    ],
  },
  flush('flushall', '1.0.0', 'Deletes all keys, one by one. Keys written concurrently may remain.'),
  flush('flushdb', '1.0.0', 'Deletes all keys of the database, one by one.'),
  {
    name: 'swapdb',
    arity: 3,
    flags: ['write', 'fast'],
    needsAllKeys: true,
    group: 'server',
    summary: 'Swaps two databases. Not supported, because the database determines where a key is stored.',
    since: '4.0.0',
    complexity: 'O(1)',
    arguments: [
      { name: 'index1', type: 'integer' },
      { name: 'index2', type: 'integer' },
    ],
    order: 'immediate',
    begin: (context) => context.fail(NO_SWAP),
  },
];

function manyKeys(
  name: string,
  since: string,
  flags: readonly CommandFlag[],
  summary: string,
  begin: Command['begin'],
): Command {
  return {
    name,
    arity: -2,
    flags,
    keys: { first: 1, last: -1, step: 1 },
    group: 'generic',
    summary,
    since,
    complexity: 'O(N) where N is the number of keys',
    arguments: [{ name: 'key', type: 'key', multiple: true }],
    order: 'keys',
    begin,
  };
}

function oneKey(name: string, since: string, summary: string, begin: Command['begin']): Command {
  return keyCommand({ name, since, summary, flags: ['readonly', 'fast'], group: 'generic', begin });
}

/**
 * Defines a command that returns a key's expiry in units of `unitMs`: as a TTL if `isRelative`, or else as Unix time.
 */
function timeCommand(
  name: string,
  since: string,
  summary: string,
  unitMs: number,
  isRelative: boolean,
): Command {
  return oneKey(name, since, summary, (context) =>
    context.execute({ op: 'describe' }, (reply, { exists, expiry }) => {
      if (!exists) return reply.integer(NO_KEY);
      if (expiry === 0) return reply.integer(NO_EXPIRY);
      const ms = isRelative ? Math.max(0, expiry - context.nowMs) : expiry;
      // Rounded to the nearest second, as in Redis.
      reply.integer(Math.floor((ms + unitMs / 2) / unitMs));
    }),
  );
}

function del(context: CommandContext, args: RequestArguments): void {
  const writes = distinctFrom(args, 1).map((key) => ({ key, value: undefined }));
  context.writeKeys(writes, (reply, deleted) => reply.integer(deleted));
}

/** A repeated key is read once, but counted each time. */
function countExisting(context: CommandContext, args: RequestArguments): void {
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
    arity: -1,
    flags: ['write'],
    // A scan finds only the keys that the user may read.
    needsAllKeys: true,
    group: 'server',
    summary,
    since,
    complexity: 'O(N) where N is the number of keys',
    arguments: [
      {
        name: 'flush-type',
        type: 'oneof',
        optional: true,
        arguments: [
          { name: 'async', type: 'pure-token', token: 'ASYNC' },
          { name: 'sync', type: 'pure-token', token: 'SYNC' },
        ],
      },
    ],
    order: 'alone',
    begin: (context, args) => {
      if (!isFlushType(args)) return context.fail(SYNTAX_ERROR);
      context.audit();
      context.replyWith(name === 'flushall' ? flushAll(context) : deleteKeys(context, false));
    },
  };
}

function isFlushType(args: RequestArguments): boolean {
  return args.count === 1 || (args.count === 2 && ['ASYNC', 'SYNC'].includes(keywordAt(args, 1)));
}

/** Concurrent deletes. They are small, and those that start together share their messages and log writes. */
const FLUSH_WINDOW = 512;

/** A scan would hide the other databases from a user who may not select them, and their keys would remain. */
async function flushAll(context: CommandContext): Promise<Reply> {
  const { store } = context.session;
  if (store.access.principal.grants?.allows(SELECT) !== true) {
    for (const [database, { keys }] of await store.countDatabases())
      if (keys > 0) store.requireDatabase(database);
  }
  return inDatabase(store, 0, () => deleteKeys(context, true));
}

async function deleteKeys(context: CommandContext, inAnyDatabase: boolean): Promise<Reply> {
  // A plain delete needs no prepare round, and is allowed on a full disk.
  const remove = (key: Uint8Array): Promise<boolean> => context.keys.write(key, undefined).then(() => true);
  let deleted = 0;
  try {
    for await (const keys of eachPage(context, { inAnyDatabase })) {
      if (context.session.store.access.principal.grants?.allowsAllKeys(READ_WRITE) !== true)
        throw definite('PERMISSION_DENIED', 'this user may no longer read and write all keys');
      deleted += await writeAll(keys, remove, FLUSH_WINDOW);
    }
  } catch (error) {
    if (deleted > 0 && error instanceof KvError) {
      throw indefinite(error.code, `${error.message}, after ${deleted} keys were deleted`, error);
    }
    throw error;
  }
  return OK;
}
