/** A command inside MULTI or a script. Its reply goes to a buffer, not to the connection. */

import { KeyRef } from '../../../ring/key-ref.ts';
import { HeldBytes } from '../../../wire/resp/held-bytes.ts';
import { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { hasOneKey } from '../catalog/command.ts';
import type { Reply } from '../replies.ts';
import type { RunnableCommand, Session } from './command-context.ts';
import { type Exchange, Invocation } from './invocation.ts';
import type { Runner } from './runner.ts';

export interface BufferedReply {
  /** Encoded in the requested protocol version. */
  readonly bytes: Uint8Array;
  readonly hasFailed: boolean;
}

export function replyOfBuffered({ bytes, hasFailed }: BufferedReply): Reply {
  return Object.assign((reply: ReplyWriter) => reply.ownedRaw(bytes), { hasFailed });
}

/** A reply is encoded in one synchronous step and then copied, so all exchanges can share one buffer. */
const held = new HeldBytes();
const writer = new ReplyWriter(held);

export class BufferedExchange implements Exchange {
  readonly command: RunnableCommand;
  readonly key = new KeyRef();
  readonly protocol: 2 | 3;
  isSilent = false;
  readonly onError: Exchange['onError'];
  readonly #onReply: (reply: BufferedReply) => void;

  constructor(
    command: RunnableCommand,
    protocol: 2 | 3,
    onReply: (reply: BufferedReply) => void,
    onError?: Exchange['onError'],
  ) {
    this.command = command;
    this.protocol = protocol;
    this.#onReply = onReply;
    this.onError = onError;
  }

  /** @param refusal an error to reply with instead of running the command. */
  run(session: Session, runner: Runner, args: RequestArguments, refusal: string | undefined): void {
    if (hasOneKey(this.command, args)) {
      const { first } = this.command.keys!;
      // Only a pipeline uses the hash.
      this.key.set(args.bytes, args.start(first), args.length(first), 0, 0);
    }
    const invocation = new Invocation(session, this, runner);
    if (refusal === undefined) invocation.begin(args);
    else invocation.fail(refusal);
  }

  beginReply(): ReplyWriter {
    held.release();
    writer.protocol = this.protocol;
    return writer;
  }

  endReply(hasFailed: boolean): void {
    this.#onReply({ bytes: held.take(0), hasFailed });
  }

  onUnknownOutcome(sendError: () => void): void {
    sendError();
  }
}
