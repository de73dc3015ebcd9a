/** Builds the command table from definitions. All its commands have one object shape, which keeps the hot path monomorphic. */

import type { RequestKind } from '../../../base/origin.ts';
import { type ArgumentDoc, parseSyntax } from '../../../ops/syntax.ts';
import { READ, READ_WRITE } from '../../../service/access/key-access.ts';
import { categoriesOf } from './acl-categories.ts';
import { changesSubscriptions, type Definition, type KnownCommand } from './command.ts';
import { CommandTable } from './command-table.ts';

/** @param container the command whose subcommands they are. */
export function compileCommands<Context>(
  definitions: readonly Definition<Context>[],
  container?: Definition,
): CommandTable<KnownCommand<Context>> {
  return new CommandTable(definitions.map((definition) => compile(definition, container)));
}

function compile<Context>(command: Definition<Context>, container?: Definition): KnownCommand<Context> {
  const { name, flags, group, firstKeyAccess, abort, needsView = false } = command;
  const { arity, keys, arguments: docs } = parseSyntax(command.syntax ?? '', container === undefined ? 1 : 2);
  const fullName = container === undefined ? name : `${container.name}|${name}`;
  const order = command.order ?? (needsView ? 'alone' : keys === undefined ? 'immediate' : 'keys');
  const table = command.subcommands && compileCommands(command.subcommands, command);
  const [isRead, isWrite] = [flags.includes('readonly'), flags.includes('write')];
  return {
    name,
    fullName,
    arity: command.arity ?? arity,
    order,
    keys,
    begin: command.begin,
    permission: { name: fullName, categories: categoriesOf(command, container) },
    needsLogin: !flags.includes('no_auth'),
    keyAccess: command.keyAccess ?? (isWrite ? READ_WRITE : READ),
    firstKeyAccess,
    needsView,
    isForAllUsers: command.isForAllUsers === true,
    needsAllKeys: command.needsAllKeys === true,
    needsAllDatabases: command.needsAllDatabases === true,
    isForbiddenInMulti: command.isForbiddenInMulti ?? (group === 'quoral' || changesSubscriptions(command)),
    runsInScripts: command.runsInScripts === true,
    topics: command.topics,
    fence: command.fence,
    variantAt: command.variantAt,
    prepare: command.prepare,
    abort,
    isPlainRead: isRead && command.hasOwnQuorum !== true && !needsView,
    batching: batchingOf(command),
    sharesLine:
      (keys !== undefined || order === 'publish') &&
      !flags.includes('blocking') &&
      group !== 'quoral' &&
      group !== 'transactions',
    usesData: isRead || isWrite || keys !== undefined || order === 'publish' || abort !== undefined,
    kind: kindOf(command, keys !== undefined),
    table,
    subcommands: table?.commands,
    flags,
    keyFlags: command.keyFlags,
    group,
    summary: command.summary,
    since: command.since,
    complexity: command.complexity ?? 'O(1)',
    arguments:
      docs.length === 0
        ? undefined
        : (firstKeyAccess ?? keys?.destination) === undefined
          ? docs
          : withOwnFirstKey(docs),
  };
}

/** A script counts as a write unless it is called as read-only, and so does a published message. */
function kindOf({ name, flags, group, order, isPlainWrite }: Definition, hasKeys: boolean): RequestKind {
  if (flags.includes('readonly')) return 'get';
  if (name === 'del' || name === 'unlink') return 'delete';
  if (isPlainWrite === true) return 'set';
  if (flags.includes('write') || order === 'publish' || (group === 'scripting' && hasKeys)) return 'atomic';
  return hasKeys ? 'get' : 'other';
}

function withOwnFirstKey(docs: readonly ArgumentDoc[]): ArgumentDoc[] {
  let keySpec = 0;
  return docs.map((doc) => (doc.type === 'key' ? { ...doc, keySpec: keySpec++ } : doc));
}

function batchingOf({
  flags,
  group,
  needsView,
  hasOwnQuorum,
  isPlainWrite,
}: Definition): KnownCommand['batching'] {
  if (group === 'scripting' && needsView === true && !flags.includes('readonly')) return 'script';
  if (needsView === true || hasOwnQuorum === true) return 'never';
  return flags.includes('write') && isPlainWrite !== true ? 'leads' : 'joins';
}
