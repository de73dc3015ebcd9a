/**
 * The Redis commands on hashes, sets, sorted sets and lists, derived from their definitions in `ops/collections/`. A command
 * on one key is one operation. A command that can have several keys is a transaction.
 */
import { latin1Bytes } from '../../../base/bytes.js';
import { COLLECTION_COMMANDS } from '../../../ops/collections/all.js';
import type { CollectionCommand, SeveralKeys } from '../../../ops/collections/command.js';
import { encodeReply } from '../../../ops/collections/reply.js';
import { Workspace } from '../../../ops/collections/workspace.js';
import {
  type KeyAccess,
  keyAccessOfCommand,
  READ,
  READ_WRITE,
  WRITE,
} from '../../../service/access/key-access.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { type Command, type CommandFlag, keyIndexes } from '../command.js';
import type { CommandContext } from '../command-context.js';
import { argumentDocs } from '../syntax-docs.js';

const KEY_ACCESS: Readonly<
  Record<SeveralKeys['use'], Pick<Command, 'firstKeyAccess'> & { keyAccess: KeyAccess }>
> = {
  read: { keyAccess: READ },
  store: { firstKeyAccess: WRITE, keyAccess: READ },
  move: { firstKeyAccess: READ_WRITE, keyAccess: WRITE },
  pop: { keyAccess: READ_WRITE },
};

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

export const COLLECTION_TYPE_COMMANDS: readonly Command[] = [...COLLECTION_COMMANDS.values()].map(commandOf);

function commandOf(definition: CollectionCommand): Command {
  const { name, arity, group, since, summary, keys, syntax } = definition;
  const access = keys === undefined ? { keyAccess: keyAccessOfCommand(definition) } : KEY_ACCESS[keys.use];
  const common = {
    ...{ name, arity, group, since, summary, ...access },
    flags: flagsOf(definition),
    keyFlags: KEY_FLAGS[keys?.use ?? definition.access],
    complexity: `O(N) where N is the size of the ${keys === undefined ? 'collection' : 'collections'}`,
    arguments: argumentDocs(syntax, 'firstKeyAccess' in access),
  };
  if (keys === undefined) {
    const begin: Command['begin'] = (context, args) => runOnKey(definition, context, args);
    return { ...common, keys: { first: 1, last: 1, step: 1 }, order: 'keys', begin };
  }
  const { countAt, last = -1 } = keys;
  return {
    ...common,
    keys:
      countAt === undefined
        ? { first: 1, last, step: 1 }
        : { first: countAt === 1 ? 2 : 1, last, step: 1, countAt },
    needsView: true,
    order: 'alone',
    begin: (context, args) => runOnKeys(definition, context, args),
  };
}

function flagsOf({ access, grows, isFast, keys }: CollectionCommand): CommandFlag[] {
  const flags: CommandFlag[] = [access === 'read' ? 'readonly' : 'write'];
  if (grows === true) flags.push('denyoom');
  if (isFast === true) flags.push('fast');
  if (keys?.countAt !== undefined) flags.push('movablekeys');
  return flags;
}

function runOnKey(definition: CollectionCommand, context: CommandContext, args: RequestArguments): void {
  const copies = Array.from({ length: args.count - 2 }, (_, i) => args.copy(2 + i));
  const operation = context.host.service.collections.commandOperation(definition, copies, context.protocol);
  context.execute(operation, (writer, { reply }) => writer.raw(reply));
}

function runOnKeys(definition: CollectionCommand, context: CommandContext, args: RequestArguments): void {
  const { protocol } = context;
  const settings = context.host.service.collections.settingsFor(definition);
  const words = Array.from({ length: args.count - 1 }, (_, i) => args.text(1 + i));
  const names = keyIndexes(context.command!, args).map((i) => args.text(i));
  const { keyAccess, firstKeyAccess = keyAccess } = KEY_ACCESS[definition.keys!.use];
  const readable = new Set(names.filter((_, i) => ((i === 0 ? firstKeyAccess : keyAccess) & READ) !== 0));
  context.transact({
    keys: [...new Set(names)].map(latin1Bytes),
    isReadOnly: definition.access === 'read',
    run(view) {
      const load = (name: string) =>
        readable.has(name) ? view.read(latin1Bytes(name)) : view.readForWrite(latin1Bytes(name));
      const keys = new Workspace(load, settings);
      const reply = encodeReply(definition.run(words, keys), protocol);
      view.charge(keys.work + reply.length);
      for (const [name, state] of keys.changes()) view.write(latin1Bytes(name), state);
      return (writer) => writer.raw(reply);
    },
  });
}
