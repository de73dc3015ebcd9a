/** Writes a collection command's changes to a transaction's view, with their keyspace events. */
import { latin1Bytes } from '../../base/bytes.ts';
import type { Workspace } from '../../ops/collections/workspace.ts';
import type { TransactionView } from '../../transactions/view.ts';

interface CommandEffects {
  readonly keys: Workspace;
  readonly changes: ReturnType<Workspace['changes']>;
  readonly commandName: string;
}

export function writeBack(view: TransactionView, { keys, changes, commandName }: CommandEffects): void {
  for (const [name, state] of changes) view.write(latin1Bytes(name), state);
  for (const [name, event] of keys.events(commandName, changes) ?? []) view.notify(latin1Bytes(name), event);
}
