/** Parses blocking commands. The workers of a queue all send the same one, so equal commands share the result and its memory. */
import { latin1 } from '../../../base/bytes.ts';
import { definite, type KvError } from '../../../base/errors.ts';
import { TRANSACTION_KEYS_MAX } from '../../../base/limits.ts';
import type { CollectionCommand } from '../../../ops/collections/command.ts';
import { requireArity } from '../../../ops/collections/operations.ts';
import type { RunSettings } from '../../../ops/collections/workspace.ts';
import type { MemoryBudget } from '../../../scheduling/memory/budget.ts';
import { accessByKeyOf } from '../../../service/access/key-access.ts';
import type { Invocation, ReplyFormat } from './blocked-command.ts';

export interface BlockRequest extends ReplyFormat {
  readonly command: CollectionCommand;
  readonly args: readonly Uint8Array[];
}

export interface SharedInvocation {
  readonly invocation: Invocation;
  readonly bytes: number;
  /** Undefined if it is not shared. */
  readonly id: string | undefined;
  users: number;
}

/** The measured memory of an invocation and of each of its keys, without the arguments. */
const INVOCATION_BYTES = 544;
const SOURCE_BYTES = 256;
/** An argument is kept as given and in the id, and a key also with its access. */
const ARGUMENT_COPIES = 3;
/** A key and an id for each stream, and the options. */
const ARGUMENTS_MAX = 2 * TRANSACTION_KEYS_MAX + 16;
/** V8 hashes a much longer string only by its length. */
const ID_LENGTH_MAX = 8192;

export class Invocations {
  readonly #memory: Pick<MemoryBudget, 'addBlocked'>;
  readonly #settingsFor: (command: CollectionCommand) => RunSettings;
  readonly #inUse = new Map<string, SharedInvocation>();

  constructor(
    memory: Pick<MemoryBudget, 'addBlocked'>,
    settingsFor: (command: CollectionCommand) => RunSettings,
  ) {
    this.#memory = memory;
    this.#settingsFor = settingsFor;
  }

  /** @returns undefined if the command never waits with these arguments. @throws KvError */
  parse({ command, args: given, ...format }: BlockRequest): SharedInvocation | undefined {
    if (command.wait === undefined) return undefined;
    requireArity(command, given.length);
    // Parsing is outside the work budget.
    if (given.length > ARGUMENTS_MAX) throw tooManyKeys();
    const args = given.map((arg) => latin1(arg));
    const wait = command.wait(args);
    if (wait === undefined) return undefined;
    if (wait.sources.length > TRANSACTION_KEYS_MAX) throw tooManyKeys();
    const settings = { ...this.#settingsFor(command), ...format };
    const argumentBytes = args.reduce((sum, arg) => sum + arg.length, 0);
    // No argument contains the separator.
    const id =
      argumentBytes + args.length > ID_LENGTH_MAX
        ? undefined
        : [command.name, format.protocol, format.replyBytesMax, ...args].join('\u0100');
    return (
      (id === undefined ? undefined : this.#inUse.get(id)) ?? {
        invocation: { command, args, wait, settings, accessByKey: accessByKeyOf(command, given) },
        bytes: INVOCATION_BYTES + wait.sources.length * SOURCE_BYTES + ARGUMENT_COPIES * argumentBytes,
        id,
        users: 0,
      }
    );
  }

  /** Call it in the same turn as {@link parse}. */
  retain(shared: SharedInvocation): void {
    if (shared.users++ > 0) return;
    if (shared.id !== undefined) this.#inUse.set(shared.id, shared);
    this.#memory.addBlocked(shared.bytes);
  }

  release(shared: SharedInvocation): void {
    if (--shared.users > 0) return;
    if (shared.id !== undefined) this.#inUse.delete(shared.id);
    this.#memory.addBlocked(-shared.bytes);
  }
}

function tooManyKeys(): KvError {
  return definite('TOO_LARGE', `a command that can block may name at most ${TRANSACTION_KEYS_MAX} keys`);
}
