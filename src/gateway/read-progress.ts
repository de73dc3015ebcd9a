/** Detects clients that have stopped reading their responses. It is polled every ten seconds. */
import type { Connection } from '../ports/network.ts';
import type { Outbox } from '../wire/outbox.ts';

/** A client is disconnected after this many consecutive checks without progress. */
export const STUCK_CHECKS_MAX = 6;

export class ReadProgress {
  /** Undefined if no output was pending at the last call. */
  #mark: number | undefined;

  /** Whether output is pending and none was sent since the last call. A slow reader still makes progress. */
  isStalled(outbox: Outbox, connection: Connection): boolean {
    const { writtenBytes, pendingBytes } = outbox;
    // New output, such as a subscriber's messages, leaves the mark unchanged.
    const mark = pendingBytes > 0 ? writtenBytes - pendingBytes - (connection.unsentMark ?? 0) : undefined;
    const isSame = mark !== undefined && mark === this.#mark;
    this.#mark = mark;
    return isSame;
  }
}
