/**
 * EVAL, EVALSHA, their read-only forms, and SCRIPT. Each uses the script cache in its `prepare` step, so that inside MULTI
 * they see each other's effects in order, and a transaction that runs several times looks its scripts up once.
 */

import { allOf } from '../../../base/key-window.js';
import type { Script } from '../../../scripting/script.js';
import { READ, READ_WRITE } from '../../../service/access/key-access.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { integerAt, keywordAt } from '../arguments.js';
import { type ArgumentDoc, type Command, tokenDoc } from '../catalog/command.js';
import type { RedisSession } from '../connection/session.js';
import { NOT_AN_INTEGER, ReplyError } from '../errors.js';
import { OK, type Reply } from '../execution/command-context.js';
import { type Prepare, type Prepared, preparing } from '../execution/preparation.js';
import { type ScriptArguments, scriptRequest } from '../execution/script-request.js';
import { NO_SCRIPT } from '../scripts/scripts.js';
import { helpCommand } from './help.js';

const SCRIPT_INDEX = 1;
const COUNT_INDEX = 2;
const FIRST_KEY_INDEX = 3;
const SHA_LENGTH = 40;
const MAY_WRITE = 'ERR Can not execute a script with write flag using *_ro command.';

const SOURCE: ArgumentDoc = { name: 'script', type: 'string' };
const SHA: ArgumentDoc = { name: 'sha1', type: 'string' };

export const SCRIPT_COMMANDS: readonly Command[] = [
  evalCommand('eval', 'Runs a Lua script atomically.', SOURCE, false),
  evalCommand('evalsha', 'Runs a cached Lua script atomically.', SHA, false),
  evalCommand('eval_ro', 'Runs a read-only Lua script on a snapshot.', SOURCE, true),
  evalCommand('evalsha_ro', 'Runs a cached, read-only Lua script on a snapshot.', SHA, true),
  {
    name: 'script',
    arity: -2,
    flags: [],
    group: 'scripting',
    summary: 'Manages the script cache.',
    since: '2.6.0',
    complexity: 'depends on the subcommand',
    order: 'immediate',
    begin: () => {},
    subcommands: [
      subcommand(load, {
        name: 'load',
        arity: 3,
        flags: ['noscript', 'stale'],
        summary: 'Adds a script to the cache of every live node, and returns its SHA-1.',
        complexity: 'O(N) where N is the length of the script',
        arguments: [SOURCE],
      }),
      subcommand(exists, {
        name: 'exists',
        arity: -3,
        summary: 'Returns whether each script is in the cache of a live node.',
        complexity: 'O(N) where N is the number of scripts',
        arguments: [{ ...SHA, multiple: true }],
      }),
      subcommand(flush, {
        name: 'flush',
        arity: -2,
        summary: 'Empties the script cache of every live node.',
        arguments: [
          { name: 'mode', type: 'oneof', optional: true, arguments: [tokenDoc('async'), tokenDoc('sync')] },
        ],
      }),
      subcommand(kill, {
        name: 'kill',
        arity: 2,
        flags: ['noscript', 'allow_busy'],
        summary: 'Always fails with NOTBUSY, because a script is stopped at its limit.',
      }),
      helpCommand('script', 'scripting', '5.0.0', [
        ['LOAD <script>', 'Add a script to the cache of every live node, and return its SHA-1.'],
        ['EXISTS <sha1> [<sha1> ...]', 'Return whether each script is in the cache of a live node.'],
        ['FLUSH [ASYNC|SYNC]', 'Empty the script cache of every live node.'],
        ['KILL', 'Fail with NOTBUSY. A script is stopped at its limit.'],
      ]),
    ],
  },
];

function evalCommand(name: string, summary: string, script: ArgumentDoc, isReadOnly: boolean): Command {
  const form = { isSha: script === SHA, isReadOnly };
  return {
    name,
    arity: -3,
    flags: [...(isReadOnly ? (['readonly'] as const) : []), 'noscript', 'stale', 'movablekeys'],
    keys: { first: FIRST_KEY_INDEX, last: -1, step: 1, countAt: COUNT_INDEX },
    keyAccess: isReadOnly ? READ : READ_WRITE,
    needsView: true,
    group: 'scripting',
    summary,
    since: isReadOnly ? '7.0.0' : '2.6.0',
    complexity: 'depends on the script',
    arguments: [
      script,
      { name: 'numkeys', type: 'integer' },
      { name: 'key', type: 'key', optional: true, multiple: true },
      { name: 'arg', type: 'string', optional: true, multiple: true },
    ],
    // A script may acquire or release a lock, and may use keys that it has not declared.
    order: 'keys',
    fence: 'both',
    variantAt: SCRIPT_INDEX,
    ...preparing((session, args) => prepareEval(session, args, form)),
  };
}

function subcommand(
  prepare: Prepare,
  parts: Pick<Command, 'name' | 'arity' | 'summary'> & Partial<Command>,
): Command {
  return {
    flags: ['noscript'],
    group: 'scripting',
    since: '2.6.0',
    complexity: 'O(1)',
    order: 'alone',
    ...preparing(prepare),
    ...parts,
  };
}

function prepareEval(
  session: RedisSession,
  args: RequestArguments,
  { isSha, isReadOnly }: { readonly isSha: boolean; readonly isReadOnly: boolean },
): Prepared | Promise<Prepared> {
  const { scripts } = session.host;
  // Redis reports this before an invalid number of keys.
  if (isSha && args.length(SCRIPT_INDEX) !== SHA_LENGTH) throw new ReplyError(NO_SCRIPT);
  const parsed = parseArguments(args, isReadOnly);
  const script = isSha
    ? scripts.fromSha(shaAt(args, SCRIPT_INDEX))
    : scripts.fromSource(args.view(SCRIPT_INDEX));
  return script instanceof Promise
    ? script.then((found) => runner(session, found, parsed))
    : runner(session, script, parsed);
}

/** In lower case; empty if the argument has the wrong length. */
function shaAt(args: RequestArguments, i: number): string {
  return args.length(i) === SHA_LENGTH ? args.text(i).toLowerCase() : '';
}

/** @throws ReplyError */
function parseArguments(args: RequestArguments, isReadOnly: boolean): ScriptArguments {
  const count = integerAt(args, COUNT_INDEX);
  if (count === undefined) throw new ReplyError(NOT_AN_INTEGER);
  if (count < 0) throw new ReplyError("ERR Number of keys can't be negative");
  if (count > args.count - FIRST_KEY_INDEX)
    throw new ReplyError("ERR Number of keys can't be greater than number of args");
  const keys: Uint8Array[] = [];
  const argv: Uint8Array[] = [];
  for (let i = FIRST_KEY_INDEX; i < args.count; i++) (keys.length < count ? keys : argv).push(args.copy(i));
  return { keys, argv, isReadOnly };
}

/** @throws ReplyError */
function runner(session: RedisSession, script: Script, parsed: ScriptArguments): Prepared {
  const hasNoWrites = script.flags?.has('no-writes');
  if (parsed.isReadOnly && hasNoWrites === false) throw new ReplyError(MAY_WRITE);
  const request = scriptRequest(session, script, hasNoWrites ? { ...parsed, isReadOnly: true } : parsed);
  return (context) => context.transact(request);
}

function replying(reply: Reply): Prepared {
  return (context) => context.reply(reply);
}

async function load({ host: { scripts } }: RedisSession, args: RequestArguments): Promise<Prepared> {
  const script = await scripts.fromSource(args.view(2));
  await scripts.shared.load(script);
  return replying((reply) => reply.text(script.sha));
}

async function exists({ host: { scripts } }: RedisSession, args: RequestArguments): Promise<Prepared> {
  const shas = Array.from({ length: args.count - 2 }, (_, i) => shaAt(args, i + 2));
  const found = await allOf(shas, async (sha) => Number((await scripts.shared.find(sha)) !== undefined));
  return replying((reply) => reply.value(found));
}

async function flush({ host: { scripts } }: RedisSession, args: RequestArguments): Promise<Prepared> {
  if (args.count > 3 || (args.count === 3 && !['SYNC', 'ASYNC'].includes(keywordAt(args, 2))))
    throw new ReplyError('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
  await scripts.shared.flush();
  return replying(OK);
}

function kill(): never {
  throw new ReplyError('NOTBUSY No scripts in execution right now.');
}
