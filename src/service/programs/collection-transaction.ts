/** A command that can name several collections, as a transaction. */
import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { COLLECTION_COMMANDS } from '../../ops/collections/all.ts';
import type { CollectionCommand } from '../../ops/collections/command.ts';
import { requireArity } from '../../ops/collections/operations.ts';
import { encodeReply, type Reply } from '../../ops/collections/reply.ts';
import { Workspace } from '../../ops/collections/workspace.ts';
import type { KeyState } from '../../ops/key-view.ts';
import type { TransactionRequest } from '../../transactions/request.ts';
import type { TransactionView } from '../../transactions/view.ts';
import * as s from '../../wire/schema.ts';
import { accessByKeyOf, type KeyAccess, READ } from '../access/key-access.ts';
import { type Permission, permissionOfCommand } from '../access/permission.ts';
import { writeBack } from '../execution/write-back.ts';
import { RESP_VERSION } from './encoding.ts';
import { loaderOf, malformedProgram } from './host.ts';

export interface CollectionTransaction extends TransactionRequest<Uint8Array> {
  /** What the caller needs for each of `keys`, whatever they hold. */
  readonly access: readonly KeyAccess[];
  readonly permission: Permission;
  /** The input of its program. */
  readonly input: CollectionInput;
}

type CollectionInput = s.Infer<typeof COLLECTION_PROGRAM.input>;

export const COLLECTION_PROGRAM = {
  name: 'collection',
  input: s.map({
    command: s.string,
    args: s.array(s.bytes),
    settings: s.map({
      bytesMax: s.count,
      seed: s.count,
      protocol: RESP_VERSION,
      replyBytesMax: s.optional(s.count),
      hasConsumerTimes: s.flag,
      isSorted: s.flag,
    }),
  }),
  result: s.bytes,
};

export const COLLECTION_LOADER = loaderOf(
  COLLECTION_PROGRAM,
  (input) => loadCollectionTransaction(input).run,
);

/** @throws KvError */
export function loadCollectionTransaction({
  command: name,
  args,
  settings,
}: CollectionInput): CollectionTransaction {
  const command = COLLECTION_COMMANDS.get(name);
  if (command?.keys === undefined) throw malformedProgram();
  requireArity(command, args.length);
  return collectionTransaction(command, args, settings);
}

/**
 * The result of the transaction is the reply, in RESP.
 * @param args those after the name. Their number must fit the command's arity.
 */
export function collectionTransaction(
  command: CollectionCommand,
  args: readonly Uint8Array[],
  settings: CollectionInput['settings'],
): CollectionTransaction {
  const words = args.map((arg) => latin1(arg));
  const accessOf = accessByKeyOf(command, args);
  return {
    keys: [...accessOf.keys()].map(latin1Bytes),
    access: [...accessOf.values()],
    permission: permissionOfCommand(command),
    input: { command: command.name, args, settings },
    isReadOnly: command.access === 'read',
    run(view) {
      const load = (name: string) => {
        const access = accessOf.get(name);
        if (access === undefined) throw definite('BAD_REQUEST', 'syntax error');
        return (access & READ) === 0 ? view.readForWrite(latin1Bytes(name)) : view.read(latin1Bytes(name));
      };
      return runInWorkspace(view, load, settings, {
        name: command.name,
        run: (keys) => command.run(words, keys),
      });
    },
  };
}

/** Runs one command on keys of the view, and writes its changes. @returns the reply, in RESP. */
export function runInWorkspace(
  view: TransactionView,
  load: (name: string) => KeyState,
  settings: CollectionInput['settings'],
  command: { readonly name: string; run(keys: Workspace): Reply },
): Uint8Array {
  return view.command(() => {
    const keys = new Workspace(load, settings, view.nowMs, view.listsEvents);
    const reply = encodeReply(command.run(keys), settings.protocol, settings.replyBytesMax);
    const changes = keys.changes();
    view.charge(reply.length);
    view.keepResult(reply.length);
    writeBack(view, { keys, changes, commandName: command.name });
    return reply;
  });
}
