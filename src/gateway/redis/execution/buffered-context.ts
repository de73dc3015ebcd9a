/** The context of a command inside MULTI or a script. Its reply goes to a buffer, not to the connection. */
import { HeldBytes } from '../../../wire/resp/held-bytes.js';
import { ReplyWriter } from '../../../wire/resp/reply-writer.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { hasOneKey } from '../catalog/command.js';
import type { KnownCommand } from '../catalog/command-table.js';
import type { RedisSession } from '../connection/session.js';
import { CommandContext, type Keys } from './command-context.js';

export interface BufferedReply {
  /** Encoded in the requested protocol version. */
  readonly bytes: Uint8Array;
  readonly hasFailed: boolean;
}

/** A reply is encoded in one synchronous step and then copied, so all contexts can share one buffer. */
const held = new HeldBytes();
const writer = new ReplyWriter(held);

export class BufferedContext extends CommandContext {
  readonly #keys: Keys;
  readonly #protocol: 2 | 3;
  readonly #onReply: (reply: BufferedReply) => void;

  constructor(session: RedisSession, keys: Keys, protocol: 2 | 3, onReply: (reply: BufferedReply) => void) {
    super(session);
    this.#keys = keys;
    this.#protocol = protocol;
    this.#onReply = onReply;
  }

  override get keys(): Keys {
    return this.#keys;
  }

  override get protocol(): 2 | 3 {
    return this.#protocol;
  }

  /** @param refusal an error to reply with instead of running the command. */
  run(command: KnownCommand, args: RequestArguments, refusal?: string): void {
    this.command = command;
    this.commandName = command.permission.name;
    if (hasOneKey(command, args)) {
      const keyIndex = command.keys!.first;
      // Only the hot path uses the hash, and this class bypasses it.
      this.setKey(args.bytes, args.start(keyIndex), args.length(keyIndex), 0, 0);
    }
    if (refusal === undefined) this.begin(args);
    else this.fail(refusal);
  }

  override get(): void {
    this.getByOperation();
  }

  override put(value: Uint8Array | undefined, start: number, length: number, expiryMs: number): void {
    this.putByOperation(value && this.keep(value.subarray(start, start + length)), expiryMs);
  }

  /** The arguments of a queued command stay valid until EXEC has replied. */
  protected keep(argument: Uint8Array): Uint8Array {
    return argument;
  }

  protected override beginReply(): ReplyWriter {
    held.release();
    writer.protocol = this.#protocol;
    return writer;
  }

  protected override endReply(hasFailed: boolean): void {
    this.#onReply({ bytes: held.take(0), hasFailed });
  }
}
