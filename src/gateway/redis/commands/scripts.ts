/**
 * EVAL, EVALSHA, their read-only forms, and SCRIPT. Each uses the script cache in its `prepare` step, so that inside MULTI
 * they see each other's effects in order, and a transaction that runs several times looks its scripts up once.
 */

import { allOf } from '../../../base/key-window.ts';
import type { Script } from '../../../scripting/script.ts';
import { READ, READ_WRITE } from '../../../service/access/key-access.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { integerAt, keywordAt } from '../arguments.ts';
import { NOT_AN_INTEGER, ReplyError } from '../errors.ts';
import type { Command, CommandContext, Session } from '../execution/command-context.ts';
import { type Prepared, preparing } from '../execution/preparation.ts';
import { type ScriptArguments, scriptRequest } from '../execution/script-request.ts';
import { OK, type Reply } from '../replies.ts';
import { MissingScript } from '../scripts/scripts.ts';
import { containerCommand, helpCommand } from './container.ts';

const SCRIPT_INDEX = 1;
const COUNT_INDEX = 2;
const FIRST_KEY_INDEX = 3;
const SHA_LENGTH = 40;
const NOT_OWN_SCRIPT =
  "NOPERM the script belongs to another user, so killing it needs the 'client|kill' permission";

export const SCRIPT_COMMANDS: readonly Command[] = [
  evalCommand('eval', 'Runs a Lua script atomically.', 'script', false),
  evalCommand('evalsha', 'Runs a cached Lua script atomically.', 'sha1', false),
  evalCommand('eval_ro', 'Runs a read-only Lua script on a snapshot.', 'script', true),
  evalCommand('evalsha_ro', 'Runs a cached, read-only Lua script on a snapshot.', 'sha1', true),
  containerCommand({
    name: 'script',
    group: 'scripting',
    summary: 'Manages the script cache.',
    since: '2.6.0',
    shared: { flags: ['noscript'], order: 'alone' },
    subcommands: [
      {
        name: 'load',
        syntax: 'script',
        flags: ['noscript', 'stale'],
        summary: 'Adds a script to the cache of every live node, and returns its SHA-1.',
        complexity: 'O(N) where N is the length of the script',
        ...preparing(load),
      },
      {
        name: 'exists',
        syntax: 'sha1 [sha1 ...]',
        summary: 'Returns whether each script is in the cache of a live node.',
        complexity: 'O(N) where N is the number of scripts',
        ...preparing(exists),
      },
      {
        name: 'flush',
        syntax: '[mode: ASYNC|SYNC]',
        summary: 'Empties the script cache of every live node.',
        ...preparing(flush),
      },
      {
        name: 'kill',
        flags: ['noscript', 'allow_busy'],
        summary: 'Stops the long script that runs on this node. It then has no effect.',
        ...preparing((session) => kill(session, false)),
      },
      helpCommand('script', '5.0.0', [
        ['LOAD <script>', 'Add a script to the cache of every live node, and return its SHA-1.'],
        ['EXISTS <sha1> [<sha1> ...]', 'Return whether each script is in the cache of a live node.'],
        ['FLUSH [ASYNC|SYNC]', 'Empty the script cache of every live node.'],
        ['KILL', 'Stop the long script that runs on this node.'],
      ]),
    ],
  }),
];

function evalCommand(name: string, summary: string, script: 'script' | 'sha1', isReadOnly: boolean): Command {
  const form = { isSha: script === 'sha1', isReadOnly };
  return {
    ...scriptCallFields(script, isReadOnly),
    name,
    summary,
    since: isReadOnly ? '7.0.0' : '2.6.0',
    ...preparing((session, args) => prepareEval(session, args, form)),
  };
}

/** What all commands that run a script have in common. @param script the name of their first argument. */
export function scriptCallFields(
  script: string,
  isReadOnly: boolean,
): Omit<Command, 'name' | 'summary' | 'since' | 'begin'> {
  return {
    syntax: `${script} numkeys [key ...] [arg ...]`,
    flags: [...(isReadOnly ? (['readonly'] as const) : []), 'noscript', 'stale', 'movablekeys'],
    keyAccess: isReadOnly ? READ : READ_WRITE,
    needsView: true,
    group: 'scripting',
    complexity: 'depends on the script',
    // A script may acquire or release a lock, and may use keys that it has not declared.
    order: 'keys',
    fence: 'both',
    variantAt: SCRIPT_INDEX,
  };
}

function prepareEval(
  session: Session,
  args: RequestArguments,
  { isSha, isReadOnly }: { readonly isSha: boolean; readonly isReadOnly: boolean },
): Prepared | Promise<Prepared> {
  const { scripts } = session.host;
  // Redis reports this before an invalid number of keys.
  if (isSha && args.length(SCRIPT_INDEX) !== SHA_LENGTH) throw new MissingScript();
  const parsed = parseArguments(args, isReadOnly);
  const script = isSha
    ? scripts.fromSha(shaAt(args, SCRIPT_INDEX), session.scriptLookups)
    : scripts.fromSource(args.view(SCRIPT_INDEX));
  return script instanceof Promise
    ? script.then((found) => preparedScript(session, found, parsed))
    : preparedScript(session, script, parsed);
}

/** In lower case; empty if the argument has the wrong length. */
function shaAt(args: RequestArguments, i: number): string {
  return args.length(i) === SHA_LENGTH ? args.text(i).toLowerCase() : '';
}

/** @throws ReplyError */
export function parseArguments(
  args: RequestArguments,
  isReadOnly: boolean,
  badCount = NOT_AN_INTEGER,
): ScriptArguments {
  const count = integerAt(args, COUNT_INDEX);
  if (count === undefined) throw new ReplyError(badCount);
  if (count < 0) throw new ReplyError("ERR Number of keys can't be negative");
  if (count > args.count - FIRST_KEY_INDEX)
    throw new ReplyError("ERR Number of keys can't be greater than number of args");
  const keysEnd = FIRST_KEY_INDEX + count;
  return { keys: args.copiesFrom(FIRST_KEY_INDEX, keysEnd), argv: args.copiesFrom(keysEnd), isReadOnly };
}

/** @throws ReplyError */
export function preparedScript(session: Session, script: Script, parsed: ScriptArguments): Prepared {
  const request = scriptRequest(session, script, parsed);
  const writableKeys = request.isReadOnly ? undefined : request.keys;
  return Object.assign((context: CommandContext) => context.transact(request), {
    writableKeys,
    script: request.script,
  });
}

export function replying(reply: Reply): Prepared {
  return (context) => context.reply(reply);
}

async function load({ host: { scripts } }: Session, args: RequestArguments): Promise<Prepared> {
  const script = await scripts.fromSource(args.view(2));
  await scripts.shared.load(script);
  return replying((reply) => reply.text(script.sha));
}

async function exists({ host: { scripts } }: Session, args: RequestArguments): Promise<Prepared> {
  const shas = Array.from({ length: args.count - 2 }, (_, i) => shaAt(args, i + 2));
  const found = await allOf(shas, async (sha) => Number((await scripts.shared.find(sha)) !== undefined));
  return replying((reply) => reply.value(found));
}

async function flush({ host: { scripts } }: Session, args: RequestArguments): Promise<Prepared> {
  if (args.count > 3 || (args.count === 3 && !['SYNC', 'ASYNC'].includes(keywordAt(args, 2))))
    throw new ReplyError('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
  await scripts.shared.flush();
  return replying(OK);
}

/** Unlike Redis, it also ends a script that has written, because no write takes effect before the commit. */
export function kill({ host, store }: Session, onlyFunction: boolean): Prepared {
  const outcome = host.service.killScript(store.access, onlyFunction);
  if (outcome === 'denied') throw new ReplyError(NOT_OWN_SCRIPT);
  if (outcome === 'none') throw new ReplyError('NOTBUSY No scripts in execution right now.');
  return replying(OK);
}
