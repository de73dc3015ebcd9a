/**
 * The messages that a script publishes. A transaction may run several times, so each run collects its own, and only
 * those of the run that commits are sent.
 */
import { definite } from '../../../base/errors.js';
import type { PubSub } from '../../../service/pubsub/pubsub.js';
import { type Message, sizeOf } from '../../../service/pubsub/topics.js';

/** They are sent at once, so more would disconnect a subscriber that receives them all. */
const RUN_BYTES_MAX = 24 * 1024 * 1024;

export class RunMessages {
  readonly list: Message[] = [];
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

/** Sends the messages of a connection's transactions in the order of their start. Pipelined scripts may commit in another. */
export class MessageOrder {
  /** Resolves when all transactions so far have ended and have passed their messages on. */
  #sent: Promise<unknown> | undefined;

  /**
   * Call it when the transaction starts.
   * @param committed resolves with the messages to send.
   * @returns resolves when they have been delivered; rejects like `committed`.
   */
  async publish(pubsub: PubSub, committed: Promise<readonly Message[]>): Promise<void> {
    const earlier = this.#sent;
    let onSent = (): void => {};
    this.#sent = new Promise((resolve) => {
      onSent = () => resolve(earlier);
    });
    let deliveries: Promise<number>[];
    try {
      const messages = await committed;
      if (messages.length === 0) return;
      await earlier;
      deliveries = messages.map((message) => pubsub.publish(message));
    } finally {
      onSent();
    }
    await Promise.all(deliveries);
  }
}
