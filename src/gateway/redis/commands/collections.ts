/**
 * The Redis commands on collections, derived from their definitions in `ops/collections/`. A command
 * on one key is one operation. A command that can have several keys is a transaction.
 */

import { COLLECTION_COMMANDS } from '../../../ops/collections/all.ts';
import type { CollectionCommand } from '../../../ops/collections/command.ts';
import { isScan, isTextualCursor } from '../../../ops/collections/scanning.ts';
import { keyAccessOfCommand, SEVERAL_KEYS_ACCESS } from '../../../service/access/key-access.ts';
import { collectionTransaction } from '../../../service/programs/collection-transaction.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { CommandFlag } from '../catalog/command.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { operandsOf } from '../execution/operands.ts';
import { containerCommand, helpCommand } from './container.ts';
import { scanWithHandles } from './scan-cursors.ts';

const SYNTAX_LABELS = /[\w-]+: |:\w+/g;
const READS = ['RO', 'access'];
const POPS = ['RW', 'access', 'delete'];

/** By the use of several keys, or by the access to one. */
const KEY_FLAGS = {
  read: [READS],
  blind: [['RW', 'update']],
  write: [['RW', 'access', 'update']],
  store: [['OW', 'update'], READS],
  move: [POPS, ['RW', 'insert']],
  pop: [POPS],
};

const DERIVED = [...COLLECTION_COMMANDS.values()].map(commandOf);

export const COLLECTION_TYPE_COMMANDS: readonly Command[] = [
  ...DERIVED.filter(({ name }) => !name.includes('|')),
  containerOf('xgroup', 'Manages the consumer groups of a stream.'),
  containerOf('xinfo', 'Describes a stream, its groups or their consumers.'),
];

function containerOf(name: string, summary: string): Command {
  const own = DERIVED.filter((each) => each.name.startsWith(`${name}|`)).map((each) => ({
    ...each,
    name: each.name.slice(name.length + 1),
  }));
  const { group, since } = own[0]!;
  const help = own.map(
    (each) =>
      [`${each.name.toUpperCase()} ${each.syntax!.replace(SYNTAX_LABELS, '')}`, each.summary] as const,
  );
  return containerCommand({
    name,
    group,
    since,
    summary,
    subcommands: [...own, helpCommand(name, since, help)],
  });
}

function commandOf(definition: CollectionCommand): Command {
  const { name, group, since, summary, keys, syntax } = definition;
  const access = keys === undefined ? { keyAccess: accessToKey(definition) } : SEVERAL_KEYS_ACCESS[keys.use];
  return {
    ...{ name, syntax, group, since, summary, ...access },
    flags: flagsOf(definition),
    keyFlags: KEY_FLAGS[keys?.use ?? definition.access],
    complexity:
      'O(M log N) where M is the number of elements read or changed, and N the size of a collection',
    needsView: keys !== undefined || isScan(definition),
    ...(isScan(definition) && { order: 'keys' }),
    begin: (context, args) => (keys === undefined ? runOnKey : runOnKeys)(definition, context, args),
  };
}

function accessToKey(definition: CollectionCommand): Command['keyAccess'] {
  if (definition.reveals === undefined) return keyAccessOfCommand(definition, () => undefined);
  return (args, keyIndex) =>
    keyAccessOfCommand(definition, (i) =>
      keyIndex + 1 + i < args.count ? args.view(keyIndex + 1 + i) : undefined,
    );
}

function flagsOf({ access, grows, isFast, keys, wait }: CollectionCommand): CommandFlag[] {
  const flags: CommandFlag[] = [access === 'read' ? 'readonly' : 'write'];
  const hasMovableKeys = keys?.countAt !== undefined || keys?.followsStreams;
  if (grows === true) flags.push('denyoom');
  if (wait !== undefined) flags.push('blocking');
  if (isFast === true) flags.push('fast');
  if (hasMovableKeys) flags.push('movablekeys');
  return flags;
}

function runOnKey(definition: CollectionCommand, context: CommandContext, args: RequestArguments): void {
  const keyAt = context.command.keys!.first;
  const { copies, packed } = operandsOf(args, keyAt + 1);
  let operation = context.host.service.collections.commandOperation(
    definition,
    copies,
    context.protocol,
    context.pieceBytes,
  );
  if (packed !== undefined) operation = { ...operation, packed };
  if (definition.quotesKey) operation = { ...operation, keyName: args.copy(keyAt) };
  if (isScan(definition) && !isTextualCursor(copies[0])) scanWithHandles(context, args, operation);
  else context.executeOnCollection(operation);
}

function runOnKeys(definition: CollectionCommand, context: CommandContext, args: RequestArguments): void {
  const copies = args.copiesFrom(1);
  if (definition.wait !== undefined && context.block(definition, copies)) return;
  const settings = {
    ...context.host.service.collections.settingsFor(definition),
    protocol: context.protocol,
  };
  const { keys, run } = collectionTransaction(definition, copies, settings);
  context.transact({
    keys,
    isReadOnly: definition.access === 'read',
    run(view) {
      const reply = run(view);
      return (writer) => writer.raw(reply);
    },
  });
}
