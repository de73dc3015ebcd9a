/** The context of a command inside a transaction. It buffers the reply until EXEC has the replies of all commands. */
import { copyBytes } from '../../base/bytes.js';
import { HeldBytes } from '../../wire/resp/held-bytes.js';
import { ReplyWriter } from '../../wire/resp/reply-writer.js';
import { hasOneKey } from './command.js';
import { CommandContext, type Keys, OK } from './command-context.js';
import { replyEntry } from './replies.js';
import type { QueuedCommand } from './transaction.js';

export interface BufferedReply {
  /** Encoded in the connection's protocol version. */
  readonly bytes: Uint8Array;
  readonly hasFailed: boolean;
}

export class BufferedContext extends CommandContext {
  readonly #keys: Keys;
  readonly #held = new HeldBytes();
  readonly #writer = new ReplyWriter(this.#held);
  #onReply: (reply: BufferedReply) => void = () => {};

  constructor(session: CommandContext['session'], keys: Keys = session.store) {
    super(session);
    this.#keys = keys;
  }

  override get keys(): Keys {
    return this.#keys;
  }

  /** @param refusal an error to reply with instead of running the command. */
  run({ command, name, args }: QueuedCommand, refusal?: string): Promise<BufferedReply> {
    this.command = command;
    this.commandName = name;
    if (hasOneKey(command, args)) {
      const keyIndex = command.keys!.first;
      // Only the hot path uses the hash, and this class bypasses it.
      this.setKey(args.bytes, args.start(keyIndex), args.length(keyIndex), 0, 0);
    }
    return new Promise((resolve) => {
      this.#onReply = resolve;
      if (refusal === undefined) this.begin(args);
      else this.fail(refusal);
    });
  }

  override get(): void {
    this.execute({ op: 'get' }, (reply, { entry }) => replyEntry(reply, entry));
  }

  override put(value: Uint8Array | undefined, start: number, length: number, expiryMs: number): void {
    this.replyWith(
      this.keys.write(this.key.key(), value?.subarray(start, start + length), expiryMs).then(() => OK),
    );
  }

  protected override beginReply(): ReplyWriter {
    this.#writer.protocol = this.session.protocol;
    return this.#writer;
  }

  protected override endReply(hasFailed: boolean): void {
    const bytes = copyBytes(this.#held.bytes.subarray(0, this.#held.length));
    this.#held.release();
    this.#onReply({ bytes, hasFailed });
  }
}
