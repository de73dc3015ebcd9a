/** FCALL, FCALL_RO and FUNCTION. Like the commands of `scripts.ts`, each uses the libraries in its `prepare` step. */

import { latin1Bytes } from '../../../base/bytes.ts';
import { Glob } from '../../../base/glob.ts';
import { spend } from '../../../base/work-meter.ts';
import { ResultMemory } from '../../../scheduling/result-memory.ts';
import type { FunctionLibrary, StoredFunction } from '../../../service/scripts/library-record.ts';
import { type ReplyValue, typedReply } from '../../../wire/resp/reply-value.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { errorArgumentAt, keywordAt } from '../arguments.ts';
import { ReplyError } from '../errors.ts';
import type { Command, Session } from '../execution/command-context.ts';
import { type Prepared, preparing } from '../execution/preparation.ts';
import { OK, type Reply } from '../replies.ts';
import { containerCommand, helpCommand } from './container.ts';
import { kill, parseArguments, preparedScript, replying, scriptCallFields } from './scripts.ts';

/** Of a library or a function in the reply to FUNCTION LIST, besides its texts. */
const ENTRY_BYTES = 128;
const ENTRY_STEPS = 300;
const SHOWN_BYTES_MAX = 128;

/**
 * A function runs with its caller's access, so a user who may change one could reach the keys of all others. A transaction that is
 * discarded could not undo the change.
 */
const CHANGE = { needsAllKeys: true, needsAllDatabases: true, isForbiddenInMulti: true } as const;

export const FUNCTION_COMMANDS: readonly Command[] = [
  callCommand('fcall', 'Runs a stored function atomically.', false),
  callCommand('fcall_ro', 'Runs a stored, read-only function on a snapshot.', true),
  containerCommand({
    name: 'function',
    group: 'scripting',
    summary: "Manages the cluster's function libraries.",
    since: '7.0.0',
    shared: { order: 'alone' },
    subcommands: [
      {
        name: 'load',
        syntax: '[REPLACE] function-code',
        flags: ['write', 'denyoom', 'noscript'],
        ...CHANGE,
        summary: 'Stores a library for the whole cluster, and returns its name.',
        complexity: 'O(N) where N is the size of all libraries',
        ...preparing(load),
      },
      {
        name: 'list',
        syntax: '[LIBRARYNAME library-name-pattern] [WITHCODE]',
        flags: ['noscript'],
        summary: 'Describes the libraries and their functions.',
        complexity: 'O(N) where N is the size of all libraries',
        ...preparing(list),
      },
      {
        name: 'delete',
        syntax: 'library-name',
        flags: ['write', 'noscript'],
        ...CHANGE,
        summary: 'Deletes a library and its functions.',
        complexity: 'O(N) where N is the size of all libraries',
        ...preparing(remove),
      },
      {
        name: 'flush',
        syntax: '[mode: ASYNC|SYNC]',
        flags: ['write', 'noscript'],
        ...CHANGE,
        summary: 'Deletes all libraries.',
        ...preparing(flush),
      },
      {
        name: 'stats',
        flags: ['noscript', 'allow_busy'],
        summary: 'Returns the long function that runs on this node, and counts the libraries and functions.',
        ...preparing(stats),
      },
      {
        name: 'kill',
        flags: ['noscript', 'allow_busy'],
        summary: 'Stops the long function that runs on this node. It then has no effect.',
        ...preparing((session) => kill(session, true)),
      },
      helpCommand('function', '7.0.0', [
        ['LOAD [REPLACE] <code>', 'Store a library for the whole cluster, and return its name.'],
        ['LIST [LIBRARYNAME <pattern>] [WITHCODE]', 'Describe the libraries and their functions.'],
        ['DELETE <library>', 'Delete a library and its functions.'],
        ['FLUSH [ASYNC|SYNC]', 'Delete all libraries.'],
        ['STATS', 'Return the long function that runs on this node, and count the libraries and functions.'],
        ['KILL', 'Stop the long function that runs on this node.'],
      ]),
    ],
  }),
];

function callCommand(name: string, summary: string, isReadOnly: boolean): Command {
  const steps = preparing((session, args) => prepareCall(session, args, isReadOnly));
  return { ...scriptCallFields('function', isReadOnly), name, summary, since: '7.0.0', ...steps };
}

function prepareCall(
  session: Session,
  args: RequestArguments,
  isReadOnly: boolean,
): Prepared | Promise<Prepared> {
  const { service, scripts } = session.host;
  const prepare = (found: StoredFunction | undefined, words: RequestArguments): Prepared => {
    if (found === undefined) throw new ReplyError('ERR Function not found');
    const parsed = parseArguments(words, isReadOnly, 'ERR Bad number of keys provided');
    return preparedScript(session, scripts.fromFunction(found), parsed);
  };
  const known = service.functions.recent()?.functionNamed(args.text(1));
  if (known !== undefined) return prepare(known, args);
  const copy = args.clone();
  return service.functions
    .current()
    .then((libraries) => prepare(libraries.functionNamed(copy.text(1)), copy));
}

function shownAt(args: RequestArguments, i: number): string {
  return errorArgumentAt(args, i).slice(0, SHOWN_BYTES_MAX);
}

/** A cluster client sends FUNCTION LOAD and DELETE to every master, so there they succeed if another node has made the change. */
async function load({ host, store, clusterView }: Session, args: RequestArguments): Promise<Prepared> {
  const last = args.count - 1;
  for (let i = 2; i < last; i++)
    if (keywordAt(args, i) !== 'REPLACE')
      throw new ReplyError(`ERR Unknown option given: ${shownAt(args, i)}`);
  const library = await host.scripts.libraryOf(args.view(last));
  const change = host.service.functions.add(library, last > 2, clusterView !== undefined);
  await store.access.audited('function|load', change, () => ({ library: library.name }));
  return replying((reply) => reply.text(library.name));
}

async function remove({ host, store, clusterView }: Session, args: RequestArguments): Promise<Prepared> {
  const library = shownAt(args, 2);
  await store.access.audited(
    'function|delete',
    host.service.functions.delete(args.text(2), clusterView !== undefined),
    () => ({
      library,
    }),
  );
  return replying(OK);
}

async function flush({ host, store }: Session, args: RequestArguments): Promise<Prepared> {
  if (args.count > 3)
    throw new ReplyError(
      `ERR unknown subcommand or wrong number of arguments for '${args.text(1)}'. Try FUNCTION HELP.`,
    );
  if (args.count === 3 && !['SYNC', 'ASYNC'].includes(keywordAt(args, 2)))
    throw new ReplyError('ERR FUNCTION FLUSH only supports SYNC|ASYNC option');
  await store.access.audited('function|flush', host.service.functions.flush(), () => ({}));
  return replying(OK);
}

async function list({ host: { service } }: Session, args: RequestArguments): Promise<Prepared> {
  const { glob, withCode } = parseList(args);
  let bytes = 0;
  const shown = await service.work.filter((await service.functions.current()).all, (library) => {
    if (glob?.matches(latin1Bytes(library.name.toLowerCase())) === false) return false;
    spend((1 + library.functions.length) * ENTRY_STEPS);
    bytes += ENTRY_BYTES + library.name.length + (withCode ? library.source.length : 0);
    for (const { name, description = '' } of library.functions)
      bytes += ENTRY_BYTES + name.length + description.length;
    return true;
  });
  const covered = (memory: ResultMemory): Reply => {
    memory.cover(bytes);
    return (reply) => reply.value(shown.map((library) => describe(library, withCode)));
  };
  return (context) => context.replyWith(new ResultMemory(context.callContext().terms).run(covered));
}

/** The pattern ignores case. @throws ReplyError */
function parseList(args: RequestArguments): { glob: Glob | undefined; withCode: boolean } {
  let glob: Glob | undefined;
  let withCode = false;
  for (let i = 2; i < args.count; i++) {
    const keyword = keywordAt(args, i);
    if (keyword === 'WITHCODE' && !withCode) withCode = true;
    else if (keyword !== 'LIBRARYNAME' || glob !== undefined)
      throw new ReplyError(`ERR Unknown argument ${shownAt(args, i)}`);
    else if (++i === args.count) throw new ReplyError('ERR library name argument was not given');
    else glob = new Glob(latin1Bytes(args.text(i).toLowerCase()));
  }
  return { glob, withCode };
}

function describe(library: FunctionLibrary, withCode: boolean): ReplyValue {
  const functions = library.functions.map(({ name, description, flags }) => ({
    name,
    description: description === undefined ? null : latin1Bytes(description),
    flags: new Set(flags.map((text) => typedReply({ type: 'status', text }))),
  }));
  return {
    library_name: library.name,
    engine: 'LUA',
    functions,
    ...(withCode && { library_code: library.source }),
  };
}

/** The command has no arguments, because they may belong to another user. */
async function stats({ host: { service } }: Session): Promise<Prepared> {
  const { byName, functionCount } = service.functions.recent() ?? (await service.functions.current());
  const call = service.runningFunction;
  const running = call && {
    name: call.name,
    command: ['fcall', call.name],
    duration_ms: Math.floor(call.elapsedMs),
  };
  const engines = { LUA: { libraries_count: byName.size, functions_count: functionCount } };
  return replying((reply) => reply.value({ running_script: running ?? null, engines }));
}
