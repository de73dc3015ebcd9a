/** Runs a command that derives a result from its keys. It reads a snapshot, unless an option such as STORE names a destination. */
import { latin1Bytes } from '../../../base/bytes.ts';
import { spendOnArguments } from '../../../ops/collections/operations.ts';
import type { Reply } from '../../../ops/collections/reply.ts';
import type { Workspace } from '../../../ops/collections/workspace.ts';
import { READ } from '../../../service/access/key-access.ts';
import { runInWorkspace } from '../../../service/programs/collection-transaction.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import { destinationIndex, keyIndexes } from '../catalog/command.ts';
import type { Command } from '../execution/command-context.ts';

/** @param args those after the name, in Latin-1. @param keys for the first key and the destination. Read any others from the view. */
type Derive = (args: readonly string[], keys: Workspace, view: TransactionView, isInScript: boolean) => Reply;

export function derivingCommand(derive: Derive): Pick<Command, 'keyAccess' | 'needsView' | 'begin'> {
  return {
    keyAccess: READ,
    needsView: true,
    begin(context, args) {
      const { command, host, protocol, isInScript } = context;
      const { size } = args;
      const words = Array.from({ length: args.count - 1 }, (_, i) => args.text(i + 1));
      const isReadOnly = destinationIndex(command.keys!, args) === undefined;
      const access = isReadOnly ? 'read' : 'write';
      const settings = {
        ...host.service.collections.settingsFor({ access, group: command.group }),
        protocol,
      };
      context.transact({
        keys: keyIndexes(command, args).map((index) => args.copy(index)),
        isReadOnly,
        run(view) {
          spendOnArguments(words.length, size);
          const load = (name: string) =>
            name === words[0] ? view.read(latin1Bytes(name)) : view.readForWrite(latin1Bytes(name));
          const reply = runInWorkspace(view, load, settings, {
            name: command.name,
            run: (keys) => derive(words, keys, view, isInScript),
          });
          return (writer) => writer.raw(reply);
        },
      });
    },
  };
}
