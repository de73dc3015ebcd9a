/**
 * The transaction state of one connection: the commands queued since MULTI, and the watched keys. `commands/exec.ts`
 * executes it.
 */
import { keyLengthProblem } from '../../../base/limits.ts';
import type { Watch } from '../../../ops/sequence.ts';
import type { InputSize } from '../../../transactions/request.ts';
import { ArgumentArena } from '../../../wire/resp/argument-arena.ts';
import { REQUEST_LIMITS } from '../../../wire/resp/limits.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { ignoresKey, type KnownCommand, keyIndexes } from '../catalog/command.ts';
import { ReplyError } from '../errors.ts';

export interface QueuedCommand<Context> {
  readonly command: KnownCommand<Context>;
  /** `name` or `container|name`. */
  readonly name: string;
  readonly args: RequestArguments;
  /** Distinct keys, in Latin-1. */
  readonly keys: readonly string[];
}

/** The state of each stored key (in Latin-1) when it was first watched, or undefined if it could not be read. */
export type WatchedKeys = ReadonlyMap<string, Watch | undefined>;

/** A watched key that could not be read counts as changed. */
export function areAllRead(watched: WatchedKeys): watched is ReadonlyMap<string, Watch> {
  return ![...watched.values()].includes(undefined);
}

export interface EndedTransaction<Context> {
  readonly commands: readonly QueuedCommand<Context>[];
  readonly watched: WatchedKeys;
  readonly input: InputSize;
  /** A command was rejected while queueing, so none is executed. */
  readonly isDirty: boolean;
}

/** Commands that run immediately, even after MULTI. */
export const NEVER_QUEUED: ReadonlySet<string> = new Set([
  'exec',
  'discard',
  'multi',
  'watch',
  'quit',
  'reset',
]);
export const NOT_ALLOWED = 'ERR Command not allowed inside a transaction';
/** The memory overhead charged for each queued command and each watched key. */
export const COMMAND_BYTES = 512;
/** That covers this many arguments. Each further one takes an offset and a length. */
const COVERED_ARGUMENTS = 16;
const WINDOW_BYTES = 8;
/** The later commands share buffers, whose unused parts the overhead of the first ones pays for. */
const ARENA_AFTER = 256;
const BYTES_MAX = REQUEST_LIMITS.requestBytesMax;
const TOO_MUCH_WATCHED = `ERR watched keys are over the limit of ${BYTES_MAX} bytes; send UNWATCH or EXEC`;

export class Transaction<Context = never> {
  readonly #queuedBytesMax: number;
  #isOpen = false;
  #isDirty = false;
  #commands: QueuedCommand<Context>[] = [];
  #bytes = 0;
  #extraArguments = 0;
  #arena: ArgumentArena | undefined;
  #watched = new Map<string, Watch | undefined>();
  #watchedBytes = 0;

  /** @param writtenBytesMax of a transaction. The queue has as much again, for the overhead of its commands. */
  constructor(writtenBytesMax = 0) {
    this.#queuedBytesMax = Math.max(BYTES_MAX, 2 * writtenBytesMax);
  }

  /** Whether the connection is inside MULTI. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  get commands(): readonly QueuedCommand<Context>[] {
    return this.#commands;
  }

  /** The number of queued commands. */
  get count(): number {
    return this.#commands.length;
  }

  /** The memory charged for the queued commands. */
  get bytes(): number {
    return this.#bytes + this.#extraArguments * WINDOW_BYTES;
  }

  /** The queued arguments that {@link COMMAND_BYTES} does not cover. */
  get extraArguments(): number {
    return this.#extraArguments;
  }

  get watchedCount(): number {
    return this.#watched.size;
  }

  get watchedKeys(): Iterable<string> {
    return this.#watched.keys();
  }

  /** The same with the watched keys. */
  get heldBytes(): number {
    return this.bytes + this.#watchedBytes;
  }

  /** @param name the full name, so that SLOWLOG RESET is not taken for RESET. */
  queues(name: string): boolean {
    return this.#isOpen && !NEVER_QUEUED.has(name);
  }

  begin(): void {
    this.#isOpen = true;
  }

  /** Queues a command. Returns an error text if it cannot be queued. */
  add(command: KnownCommand<Context>, args: RequestArguments): string | undefined {
    if (command.isForbiddenInMulti) return NOT_ALLOWED;
    const keys = new Set<string>();
    for (const index of keyIndexes(command, args)) {
      if (ignoresKey(command, args.length(index))) continue;
      const problem = keyLengthProblem(args.length(index));
      if (problem !== undefined) return `ERR ${problem.message}`;
      keys.add(args.text(index));
    }
    // The transaction will be discarded, so there is no need to store the command.
    if (this.#isDirty) return undefined;
    if (this.count === ARENA_AFTER) this.#arena = new ArgumentArena();
    const copy = this.#arena?.clone(args) ?? args.clone();
    this.#bytes += copy.size + COMMAND_BYTES;
    this.#extraArguments += Math.max(0, args.count - COVERED_ARGUMENTS);
    if (this.bytes > this.#queuedBytesMax)
      return `ERR a transaction is over the limit of ${this.#queuedBytesMax} bytes; split it, or raise kvd --max-transaction-size`;
    this.#commands.push({ command, name: command.fullName, args: copy, keys: Array.from(keys) });
    return undefined;
  }

  /** Records that the command `name` was rejected with `text`, and returns the error to send. */
  onRefused(text: string, name: string): string {
    if (name === 'exec') {
      this.end();
      return discardedBecause(text);
    }
    if (!this.#isOpen) return text;
    this.#isDirty = true;
    this.#clearQueue();
    return text;
  }

  /**
   * Records a key's version, unless it is already watched. The key counts as changed until the read succeeds.
   * @throws ReplyError if the watched keys exceed the limit. EXEC then does nothing.
   */
  async watch(key: string, read: () => Promise<Watch>): Promise<void> {
    if (this.#watched.get(key) !== undefined) return;
    const watched = this.#watched;
    if (this.#watchedBytes <= BYTES_MAX) watched.set(key, undefined);
    this.#watchedBytes += key.length + COMMAND_BYTES;
    if (this.#watchedBytes > BYTES_MAX) throw new ReplyError(TOO_MUCH_WATCHED);
    watched.set(key, await read());
  }

  unwatch(): void {
    this.#watched = new Map();
    this.#watchedBytes = 0;
  }

  /** What {@link end} would return. */
  get queued(): EndedTransaction<Context> {
    const input = { bytes: this.#bytes - this.count * COMMAND_BYTES, heldBytes: this.bytes };
    return { commands: this.#commands, watched: this.#watched, input, isDirty: this.#isDirty };
  }

  /** Clears the transaction and the watched keys, and returns their previous state. */
  end(): EndedTransaction<Context> {
    const ended = this.queued;
    this.#isOpen = false;
    this.#isDirty = false;
    this.#clearQueue();
    this.unwatch();
    return ended;
  }

  #clearQueue(): void {
    this.#commands = [];
    this.#bytes = this.#extraArguments = 0;
    this.#arena = undefined;
  }
}

/** EXEC's error for a discarded transaction. `text` is the cause, including its code, as in `ERR syntax error`. */
export function discardedBecause(text: string): string {
  return `EXECABORT Transaction discarded because of: ${text.replace(/^ERR /, '')}`;
}
