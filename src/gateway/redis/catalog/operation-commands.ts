/** The parts of a command's definition that follow from the operation that it runs (`ops/operation-type.ts`). */

import type { EquivalentCommand, OperationFacts } from '../../../ops/operation-type.ts';
import { OPERATION_FACTS, type SimpleOperationName } from '../../../ops/table.ts';
import { type KeyAccess, READ, READ_WRITE, WRITE } from '../../../service/access/key-access.ts';
import type { CommandFlag, CommandGroup, Definition } from './command.ts';

const GROUPS: Readonly<Record<EquivalentCommand['category'], CommandGroup>> = {
  keyspace: 'generic',
  string: 'string',
  bitmap: 'string',
  hyperloglog: 'hyperloglog',
};

const KEY_ACCESS: Readonly<Record<OperationFacts['access'], KeyAccess>> = {
  read: READ,
  blind: WRITE,
  write: READ_WRITE,
};

/** A command overrides `keyAccess` if its options or its reply reveal more of the value than the operation's result does. */
export function commandFor(
  op: SimpleOperationName,
): Required<Pick<Definition, 'group' | 'categories' | 'flags' | 'keyAccess'>> {
  const { command, access, grows } = OPERATION_FACTS[op];
  const flags: CommandFlag[] = [access === 'read' ? 'readonly' : 'write'];
  if (grows === true) flags.push('denyoom');
  if (command.isFast === true) flags.push('fast');
  return {
    group: GROUPS[command.category],
    categories: [command.category],
    flags,
    keyAccess: KEY_ACCESS[access],
  };
}
