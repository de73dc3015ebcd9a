/**
 * The messages that a script or MULTI publishes. A transaction may run several times, so each run collects its own, and only
 * those of the run that commits are sent.
 */
import { definite } from '../../../base/errors.ts';
import { type Message, sizeOf } from '../../../service/channels.ts';

/** They are sent at once, so more would disconnect a subscriber that receives them all. */
export const RUN_BYTES_MAX = 24 * 1024 * 1024;

export class RunMessages {
  readonly list: Message[] = [];
  /** The transaction sends them itself if this run commits. */
  hasPublication = false;
  /** Another request of a pipeline has run behind one of them. */
  precedesWrites = false;
  #bytes = 0;

  /** @throws KvError `TOO_LARGE` */
  add(message: Message): void {
    if (this.#bytes + sizeOf(message) > RUN_BYTES_MAX)
      throw definite('TOO_LARGE', `the messages of one transaction may have at most ${RUN_BYTES_MAX} bytes`);
    this.#bytes += sizeOf(message);
    this.list.push(message);
  }

  /** Gives the next request of the run the whole limit. @returns the size of the previous request's messages. */
  renewLimit(): number {
    const bytes = this.#bytes;
    this.#bytes = 0;
    return bytes;
  }

  /** Keeps only the first `count` messages. */
  rollBack(count: number): void {
    for (const message of this.list.splice(count)) this.#bytes -= sizeOf(message);
  }
}
