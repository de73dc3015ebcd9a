/**
 * The entries of the operation table for collections: two that run a command on one key, and one that stores a whole
 * collection. Gateways get them from `service/execution/collections.ts`, and never take them from a client as they are.
 */

import { latin1 } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { COLLECTION_BYTES_MAX, VALUE_BYTES_MAX } from '../../base/limits.ts';
import { COPIED_BYTES_PER_STEP, spend } from '../../base/work-meter.ts';
import { Collection, isPaged } from '../../collections/collection.ts';
import { arrayField, bytesField, integerField } from '../../wire/body.ts';
import { EXPIRE } from '../expiry.ts';
import { expiryField, requireInteger, requireValueSize } from '../fields.ts';
import { SET, type SetArgs, setValue } from '../keys.ts';
import type { CompositeOperation, Done, OperationType } from '../operation-type.ts';
import { forEachPacked, type PackedArguments, packedField } from '../packed-arguments.ts';
import { COLLECTION_COMMANDS } from './all.ts';
import { wrongArity } from './arguments.ts';
import type { CollectionCommand } from './command.ts';
import { encodeReply, REPLY_BYTES_MAX } from './reply.ts';
import { type Continuation, type RunSettings, Workspace } from './workspace.ts';

export type CommandArgs = RunSettings & {
  /** The name of a command whose only key is its first argument. */
  readonly command: string;
  /** The arguments after the key. */
  readonly args: readonly Uint8Array[];
  /** Further arguments. */
  readonly packed?: PackedArguments;
  /** Only for the errors of a command with `quotesKey`. */
  readonly keyName?: Uint8Array | undefined;
  readonly protocol: 2 | 3;
  /** A larger reply could not reach the client, so the command fails and changes nothing. */
  readonly replyBytesMax?: number | undefined;
  /** The caller of a read can stream, so a reply from more than this many bytes of a tree is left to `rest`. */
  readonly pieceBytes?: number | undefined;
  /** A write also gives the key this expiry, as Unix time in ms, even if it changes no element. */
  readonly expiry?: number | undefined;
};

export type CommandResult = {
  /** In the requested version of RESP. */
  readonly reply: Uint8Array;
  /** Only for a read. */
  readonly exists?: boolean;
  /** Set if the reply comes in pieces. `reply` is then empty. Such a result cannot leave its node. */
  readonly rest?: NextPiece | undefined;
};

/**
 * Makes the next piece of a reply, which may be empty. The last has no `rest`. It is pure.
 * @param collection the one that the command has read, with any source of pages.
 * @throws KvError, or PagesMissing
 */
export type NextPiece = (collection: Collection) => CommandResult;

/** An operation does not know its key, and these commands only pass it to the workspace. */
const THE_KEY = '';
const ARGUMENT_STEPS = 12;

export const READ_COLLECTION = commandOperation('read');
export const CHANGE_COLLECTION = commandOperation('write');

/** Like `set`, with an encoded collection as the value. */
export const SET_COLLECTION: OperationType<SetArgs, Done> = {
  command: SET.command,
  access: 'blind',
  grows: true,
  isChangeRequest: true,
  events: () => ['restore'],
  parse: SET.parse,
  apply: (args, found, nowMs) => setValue(Collection.decode(args.value), args, found, nowMs),
};

/** @param count the number of arguments after the name. @throws KvError */
export function requireArity({ name, arity }: CollectionCommand, count: number): void {
  if (arity >= 0 ? count + 1 !== arity : count + 1 < -arity) throw wrongArity(name);
}

/**
 * @param args those after the name, in Latin-1.
 * @returns the encoded reply, and the states for the caller to store.
 * @throws KvError
 */
export function runCommand(
  command: CollectionCommand,
  args: readonly string[],
  keys: Workspace,
  { protocol, replyBytesMax }: Pick<CommandArgs, 'protocol' | 'replyBytesMax'>,
): { readonly reply: Uint8Array; readonly changes: ReturnType<Workspace['changes']> } {
  return { reply: encodeReply(command.run(args, keys), protocol, replyBytesMax), changes: keys.changes() };
}

/** All pieces see the time of the command's run. */
function nextPieceOf(operation: CommandArgs, rest: Continuation, nowMs: number): NextPiece {
  return (value) => {
    const keys = new Workspace(() => ({ value, expiryMs: 0 }), operation, nowMs);
    keys.pieceBytes = operation.pieceBytes;
    const reply = encodeReply(rest(keys), operation.protocol, operation.replyBytesMax);
    return { reply, rest: keys.rest && nextPieceOf(operation, keys.rest, nowMs) };
  };
}

/** Pays for decoding the arguments after a command's key. @throws KvError */
export function spendOnArguments(count: number, bytes: number): void {
  spend(count * ARGUMENT_STEPS + bytes / COPIED_BYTES_PER_STEP);
}

function wordsOf({ keyName, args, packed }: CommandArgs): string[] {
  const key = keyName === undefined ? THE_KEY : latin1(keyName);
  let bytes = key.length;
  for (const argument of args) bytes += argument.length;
  bytes += packed?.bytes.length ?? 0;
  spendOnArguments(args.length + (packed?.lengths.length ?? 0), bytes);
  const words = new Array<string>(1 + args.length);
  words[0] = key;
  for (let i = 0; i < args.length; i++) words[i + 1] = latin1(args[i]!);
  if (packed !== undefined) forEachPacked(packed, (argument) => words.push(latin1(argument)));
  if (bytes > VALUE_BYTES_MAX) for (const word of words) requireValueSize(word.length);
  return words;
}

function commandOperation(access: 'read' | 'write'): CompositeOperation<CommandArgs, CommandResult> {
  return {
    access,
    parse(body, nowMs) {
      const [command, args] = [COLLECTION_COMMANDS.get(body.command), arrayField(body, 'args')];
      const isValid =
        command !== undefined &&
        command.keys === undefined &&
        (command.access === 'read') === (access === 'read');
      if (!isValid || !args?.every((arg) => arg instanceof Uint8Array))
        throw definite('BAD_REQUEST', 'malformed command on a collection');
      requireArity(command, 1 + args.length);
      return {
        command: command.name,
        args,
        keyName: bytesField(body, 'keyName'),
        protocol: body.protocol === 2 ? 2 : 3,
        replyBytesMax: integerField(body, 'replyBytesMax', 0, REPLY_BYTES_MAX),
        pieceBytes: integerField(body, 'pieceBytes', 1, COLLECTION_BYTES_MAX),
        bytesMax: requireInteger(body, 'bytesMax', 0, COLLECTION_BYTES_MAX),
        seed: requireInteger(body, 'seed', 0),
        expiry: expiryField(body, nowMs),
        ...(body.ttlLeadMs !== undefined && { ttlLeadMs: requireInteger(body, 'ttlLeadMs', 0) }),
        ...(body.obeysCount === true && { obeysCount: true }),
        ...(body.keepsOrder === true && { keepsOrder: true }),
        ...(body.isSorted === true && { isSorted: true }),
        ...packedField(body),
      };
    },
    apply(operation, found, nowMs, listsEvents) {
      const keys = new Workspace(() => found, operation, nowMs, listsEvents);
      if (access === 'read' && isPaged(found.value)) keys.pieceBytes = operation.pieceBytes;
      const { reply, changes } = runCommand(
        COLLECTION_COMMANDS.get(operation.command)!,
        wordsOf(operation),
        keys,
        operation,
      );
      if (keys.rest !== undefined)
        return { result: { reply, exists: true, rest: nextPieceOf(operation, keys.rest, nowMs) } };
      if (access === 'read') return { result: { reply, exists: found.value !== undefined } };
      const { expiry } = operation;
      const changed = changes[0]?.[1];
      const expiring =
        expiry === undefined ? undefined : EXPIRE.apply({ expiry }, { ...found, ...changed }, nowMs).next;
      const events = keys.events(operation.command, changes)?.map(([, event]) => event);
      if (expiring !== undefined) events?.push(expiring.value === undefined ? 'del' : 'expire');
      return { next: expiring ?? changed, result: { reply }, events };
    },
  };
}
