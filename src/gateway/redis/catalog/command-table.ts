/**
 * An open-addressing hash table that looks up commands by the bytes of their name, ignoring case, without allocating a
 * string.
 */
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';

/** Upper and lower case letters differ in this bit. */
const CASE_BIT = 0x20;
const NAME_BYTES_MAX = 32;

export class CommandTable<C extends { readonly name: string; readonly table: CommandTable<C> | undefined }> {
  readonly commands: readonly C[];
  readonly #mask: number;
  readonly #buckets: (C | undefined)[];

  /** @param commands must have distinct names. */
  constructor(commands: readonly C[]) {
    this.commands = commands;
    // The load factor is at most 1/4, so most lookups need one probe.
    const size = 2 ** Math.ceil(Math.log2(commands.length * 4));
    this.#mask = size - 1;
    this.#buckets = new Array(size).fill(undefined);
    for (const command of commands) {
      const bytes = new TextEncoder().encode(command.name);
      let at = hashName(bytes, 0, bytes.length) & this.#mask;
      while (this.#buckets[at] !== undefined) at = (at + 1) & this.#mask;
      this.#buckets[at] = command;
    }
  }

  /** Every command and subcommand, in no particular order. */
  all(): C[] {
    return this.#buckets.flatMap((command) =>
      command === undefined ? [] : [command, ...(command.table?.all() ?? [])],
    );
  }

  /** The command or subcommand whose name starts at argument `i`. */
  resolve(args: RequestArguments, i: number): C | undefined {
    const command = this.find(args.bytes, args.start(i), args.length(i));
    return command?.table === undefined || i + 1 === args.count
      ? command
      : command.table.resolve(args, i + 1);
  }

  find(bytes: Uint8Array, start: number, length: number): C | undefined {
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
