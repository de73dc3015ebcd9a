/**
 * An open-addressing hash table that looks up commands by the bytes of their name, ignoring case, without allocating a
 * string.
 */
import { READ, READ_WRITE } from '../../../service/access/key-access.js';
import type { Permission } from '../../../service/access/permission.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { categoriesOf } from './acl-categories.js';
import { type Command, fullName } from './command.js';

/**
 * A command normalized for the hot path: every instance has the same object shape, whichever fields its definition
 * omits.
 */
export interface KnownCommand extends Command {
  /** Its name is the command's full name. */
  readonly permission: Permission;
  /** If not, no rule can deny it either. */
  readonly needsLogin: boolean;
  readonly keyAccess: NonNullable<Command['keyAccess']>;
  readonly needsAllKeys: boolean;
  readonly needsView: boolean;
  /** Reads a key once, with the connection's quorum. */
  readonly isPlainRead: boolean;
  /**
   * Its part in the batches of a pipeline. An atomic operation `leads`. A read or a plain write is cheaper than one, and so only `joins`
   * a batch that is waiting anyway.
   */
  readonly batching: 'leads' | 'joins' | 'never';
  /** Reads or writes keys, directly or through a transaction, or publishes a message that may announce a write. */
  readonly usesData: boolean;
  /** The subcommands, if this is a container command. */
  readonly table: CommandTable | undefined;
}

function known(command: Command, container: Command | undefined): KnownCommand {
  const { name, arity, flags, keys, group, summary, since, complexity, order, subcommands, begin } = command;
  return {
    name,
    arity,
    order,
    keys,
    begin,
    permission: { name: fullName(command, container), categories: categoriesOf(command, container) },
    needsLogin: !flags.includes('no_auth'),
    keyAccess: command.keyAccess ?? (flags.includes('write') ? READ_WRITE : READ),
    firstKeyAccess: command.firstKeyAccess,
    needsView: command.needsView === true,
    needsAllKeys: command.needsAllKeys === true,
    topics: command.topics,
    fence: command.fence,
    variantAt: command.variantAt,
    prepare: command.prepare,
    abort: command.abort,
    isPlainRead: flags.includes('readonly') && command.hasOwnQuorum !== true && command.needsView !== true,
    batching: batchingOf(command),
    usesData:
      flags.includes('readonly') ||
      flags.includes('write') ||
      keys !== undefined ||
      order === 'publish' ||
      command.abort !== undefined,
    table: subcommands === undefined ? undefined : new CommandTable(subcommands, command),
    flags,
    group,
    summary,
    since,
    complexity,
    arguments: command.arguments,
    subcommands,
  };
}

function batchingOf({ flags, needsView, hasOwnQuorum, isPlainWrite }: Command): KnownCommand['batching'] {
  if (needsView === true || hasOwnQuorum === true) return 'never';
  return flags.includes('write') && isPlainWrite !== true ? 'leads' : 'joins';
}

/** Upper and lower case letters differ in this bit. */
const CASE_BIT = 0x20;
const NAME_BYTES_MAX = 32;

export class CommandTable {
  readonly commands: readonly Command[];
  readonly #mask: number;
  readonly #buckets: (KnownCommand | undefined)[];

  /**
   * @param commands must have distinct names.
   * @param container the command whose subcommands they are.
   */
  constructor(commands: readonly Command[], container?: Command) {
    this.commands = commands;
    // The load factor is at most 1/4, so most lookups need one probe.
    const size = 2 ** Math.ceil(Math.log2(commands.length * 4));
    this.#mask = size - 1;
    this.#buckets = new Array(size).fill(undefined);
    for (const command of commands) {
      const bytes = new TextEncoder().encode(command.name);
      let at = hashName(bytes, 0, bytes.length) & this.#mask;
      while (this.#buckets[at] !== undefined) at = (at + 1) & this.#mask;
      this.#buckets[at] = known(command, container);
    }
  }

  /** Every command and subcommand, in no particular order. */
  all(): KnownCommand[] {
    return this.#buckets.flatMap((command) =>
      command === undefined ? [] : [command, ...(command.table?.all() ?? [])],
    );
  }

  /** The command or subcommand whose name starts at argument `i`. */
  resolve(args: RequestArguments, i: number): KnownCommand | undefined {
    const command = this.find(args.bytes, args.start(i), args.length(i));
    return command?.table === undefined || i + 1 === args.count
      ? command
      : command.table.resolve(args, i + 1);
  }

  find(bytes: Uint8Array, start: number, length: number): KnownCommand | undefined {
    if (length > NAME_BYTES_MAX) return undefined;
    let at = hashName(bytes, start, length) & this.#mask;
    for (;;) {
      const command = this.#buckets[at];
      if (command === undefined || isName(command.name, bytes, start, length)) return command;
      at = (at + 1) & this.#mask;
    }
  }
}

/** FNV-1a of the lower-cased name. */
function hashName(bytes: Uint8Array, start: number, length: number): number {
  let hash = 0x811c9dc5;
  for (let i = start; i < start + length; i++) hash = Math.imul(hash ^ (bytes[i]! | CASE_BIT), 0x01000193);
  return hash ^ (hash >>> 15);
}

function isName(name: string, bytes: Uint8Array, start: number, length: number): boolean {
  if (name.length !== length) return false;
  for (let i = 0; i < length; i++) {
    const byte = bytes[start + i]!;
    const lower = byte >= 0x41 && byte <= 0x5a ? byte | CASE_BIT : byte;
    if (name.charCodeAt(i) !== lower) return false;
  }
  return true;
}
