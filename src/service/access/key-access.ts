/** What a request does with a key, in the terms of the `%R~` and `%W~` rules. */
import { latin1 } from '../../base/bytes.ts';
import { keyIndexesIn } from '../../collections/key-positions.ts';
import { COLLECTION_COMMANDS } from '../../ops/collections/all.ts';
import type { ArgumentAt, CollectionCommand, SeveralKeys } from '../../ops/collections/command.ts';
import { accessOf, OPERATION_NAMES, type Operation } from '../../ops/table.ts';
import { arrayField, type Body } from '../../wire/body.ts';

/** A bit set. */
export type KeyAccess = 1 | 2 | 3;
export const READ: KeyAccess = 1;
export const WRITE: KeyAccess = 2;
export const READ_WRITE: KeyAccess = 3;

export function keyAccessOf(operation: Operation): KeyAccess {
  if (operation.op === 'sequence') {
    const access = operation.operations.reduce((all, each) => all | keyAccessOfBody(each), 0);
    return (operation.get === true || access === 0 ? access | READ : access) as KeyAccess;
  }
  const access = accessOf(operation);
  if (access === 'read') return READ;
  if (operation.get === true) return READ_WRITE;
  if (operation.op === 'changeCollection') return keyAccessOfChange(operation);
  return access === 'blind' ? WRITE : READ_WRITE;
}

/** Whether it is a sequence of reads and blind writes. As for separate commands, one rule may allow its reads, and another its writes. */
export function hasSeparateAccesses(operation: Operation): boolean {
  if (operation.op !== 'sequence' || operation.get === true) return false;
  const accesses = new Set(operation.operations.map(keyAccessOfBody));
  return accesses.has(READ) && accesses.has(WRITE) && !accesses.has(READ_WRITE);
}

/** For a command on several collections. `firstKeyAccess` is present if the first key differs from the others. */
export const SEVERAL_KEYS_ACCESS: Readonly<
  Record<SeveralKeys['use'], { readonly firstKeyAccess?: KeyAccess; readonly keyAccess: KeyAccess }>
> = {
  read: { keyAccess: READ },
  store: { firstKeyAccess: WRITE, keyAccess: READ },
  move: { firstKeyAccess: READ_WRITE, keyAccess: WRITE },
  pop: { keyAccess: READ_WRITE },
};

/** What the caller needs for each key of a command that can have several, by key in Latin-1. */
export function accessByKeyOf(
  command: CollectionCommand,
  args: readonly Uint8Array[],
): Map<string, KeyAccess> {
  const { keyAccess, firstKeyAccess = keyAccess } = SEVERAL_KEYS_ACCESS[command.keys!.use];
  const accessOf = new Map<string, KeyAccess>();
  for (const [i, at] of keyIndexesIn(command.keys!, args).entries()) {
    const name = latin1(args[at]!);
    const earlier = accessOf.get(name) ?? 0;
    accessOf.set(name, (earlier | (i === 0 ? firstKeyAccess : keyAccess)) as KeyAccess);
  }
  return accessOf;
}

/** For a command on one collection. */
export function keyAccessOfCommand(
  { access, reveals }: CollectionCommand,
  argumentAt: ArgumentAt,
): KeyAccess {
  if (access === 'read') return READ;
  return access === 'blind' && reveals?.(argumentAt) !== true ? WRITE : READ_WRITE;
}

function keyAccessOfChange(body: Body): KeyAccess {
  const [command, args] = [COLLECTION_COMMANDS.get(body.command), arrayField(body, 'args') ?? []];
  if (command === undefined || command.access === 'read') return READ_WRITE;
  return keyAccessOfCommand(command, (i) => (args[i] instanceof Uint8Array ? args[i] : undefined));
}

/** The operations in a sequence are not validated until they run. */
function keyAccessOfBody(body: Body): KeyAccess {
  const isSimple = body.op !== 'sequence' && OPERATION_NAMES.some((name) => name === body.op);
  return isSimple ? keyAccessOf(body as Operation) : READ_WRITE;
}
