/**
 * Sends a streamed reply at the client's pace, once all earlier replies have been written. The command stays in flight until the
 * last piece, so nothing else writes to the connection meanwhile.
 */
import { requireKvError } from '../../../base/errors.ts';
import type { ReplyStream } from '../../../service/reads/reply-stream.ts';
import type { Session } from '../execution/command-context.ts';
import type { PipelineEntry } from './pipeline-entry.ts';

/** A socket emits a drain event only after it has buffered 64 KiB. */
const UNSENT_BYTES_MAX = 128 * 1024;
const NO_BYTES = new Uint8Array(0);

interface StreamInput {
  readonly isSocketPaused: boolean;
  beginBacklog(): void;
  endBacklog(): void;
}

export class StreamedReply {
  readonly #session: Session;
  readonly #input: StreamInput;
  #wake: (() => void) | undefined;

  constructor(session: Session, input: StreamInput) {
    this.#session = session;
    this.#input = input;
  }

  get waitsForClient(): boolean {
    return this.#wake !== undefined;
  }

  /** The socket has drained or closed, or has been paused. */
  wake(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }

  /** Ends the command, which must be the first without a reply. */
  async send(entry: PipelineEntry, stream: ReplyStream): Promise<void> {
    const { outbox, memory, host, connection } = this.#session;
    let hasBegun = false;
    this.#input.beginBacklog();
    try {
      while (!stream.isComplete && outbox.isOpen) {
        while (this.#isBackedUp()) await new Promise<void>((wake) => (this.#wake = wake));
        const piece = await stream.next(entry.terms).catch((error: unknown) => {
          if (hasBegun && requireKvError(error).code === 'BUSY') return NO_BYTES;
          throw error;
        });
        hasBegun ||= piece.length > 0;
        this.#session.isStreaming = hasBegun;
        if (piece.length > 0) outbox.sendShared(piece);
      }
    } catch (error) {
      const failure = requireKvError(error);
      if (!hasBegun) return entry.invocation.failWith(failure);
      if (!memory.account.isClosed && outbox.isOpen) {
        // The protocol has no error within a reply.
        host.log.warn('disconnected a Redis client', { from: connection.remote, reason: failure.message });
        this.#session.kill();
      }
      return entry.endReply(true);
    } finally {
      this.#session.isStreaming = false;
      this.#input.endBacklog();
      stream.close();
    }
    entry.endReply(false);
  }

  /**
   * A client may write its whole pipeline before it reads. So its input is read on, and once that pauses, it may leave as much
   * unread as with other replies.
   */
  #isBackedUp(): boolean {
    const { account } = this.#session.memory;
    const { bufferedBytes } = this.#session.connection;
    if (account.isClosed || !this.#session.outbox.isOpen) return false;
    return this.#input.isSocketPaused ? account.isBackedUp(bufferedBytes) : bufferedBytes > UNSENT_BYTES_MAX;
  }
}
