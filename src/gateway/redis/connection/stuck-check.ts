/** Detects a Redis client that has stopped sending in the middle of a request, or has stopped reading its replies. */
import type { Connection } from '../../../ports/network.ts';
import type { Outbox } from '../../../wire/outbox.ts';
import { ReadProgress, STUCK_CHECKS_MAX } from '../../read-progress.ts';

/** An incomplete request that grows by less than this between two checks counts as stuck. */
const PROGRESS_BYTES_MIN = 1024;

export interface SessionActivity {
  /** The session waits for the rest of a request. */
  readonly isReceivingRequest: boolean;
  /** No command is in flight, except one that blocks, or a streamed reply waits for the client. */
  readonly isIdle: boolean;
}

export class StuckCheck {
  readonly #readProgress = new ReadProgress();
  #receivedBytes = 0;
  #progressEvents = 0;
  #stuckChecks = 0;

  /** Input has arrived, or the socket has drained. */
  onProgress(receivedBytes: number): void {
    this.#progressEvents++;
    this.#receivedBytes += receivedBytes;
  }

  /** Call at regular intervals. Returns the reason to disconnect the client, if any. */
  check(outbox: Outbox, connection: Connection, activity: SessionActivity): string | undefined {
    const isRequestStuck = activity.isReceivingRequest && this.#receivedBytes < PROGRESS_BYTES_MIN;
    const isStalled = this.#readProgress.isStalled(outbox, connection);
    const isUnread = isStalled && activity.isIdle && this.#progressEvents === 0;
    this.#stuckChecks = isRequestStuck || isUnread ? this.#stuckChecks + 1 : 0;
    this.#receivedBytes = 0;
    this.#progressEvents = 0;
    if (this.#stuckChecks < STUCK_CHECKS_MAX) return undefined;
    return isUnread ? 'it is not reading its replies' : 'it did not finish sending a request';
  }
}
