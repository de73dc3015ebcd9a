/**
 * A peer's subscribers, and the messages on their way to them. It lives no longer than one connection of the link, and
 * sends each message once, so messages arrive in order or not at all.
 */

import type { PubSubCounters } from '../../base/counters.js';
import { ACKNOWLEDGE_TIMEOUT_MS, isResponding, type Link, type LinkPorts } from './link.js';
import { PUBLISH } from './rpcs.js';
import { type Message, sizeOf, TopicTable } from './topics.js';

/** Beyond this backlog, messages are dropped. The link stays open, because quorums depend on it. */
export const LINK_BACKLOG_BYTES_MAX = 32 * 1024 * 1024;
/** A larger message travels alone, so every batch fits in a frame. */
const BATCH_BYTES_MAX = 256 * 1024;
const WARNING_INTERVAL_MS = 10_000;

export class RemoteNode {
  /** The number of subscribers. */
  readonly interest = new TopicTable<number>();
  readonly #link: Link;
  readonly #ports: LinkPorts;
  readonly #counters: PubSubCounters;
  #messages: Message[] = [];
  #resolvers: ((receivers: number) => void)[] = [];
  #bytes = 0;
  #warnedAtMs = Number.NEGATIVE_INFINITY;

  constructor(link: Link, ports: LinkPorts, counters: PubSubCounters) {
    this.#link = link;
    this.#ports = ports;
    this.#counters = counters;
  }

  get isResponding(): boolean {
    return isResponding(this.#link, this.#ports.clock);
  }

  subscribersOf(message: Message): Generator<void, number> {
    return this.interest.sum(message, (count) => count);
  }

  /** Sends the message with the others of this turn. Resolves with the number of receivers that the peer has confirmed. */
  forward(message: Message): Promise<number> {
    const bytes = sizeOf(message);
    if (this.#link.outbox.pendingBytes + this.#bytes + bytes > LINK_BACKLOG_BYTES_MAX) {
      this.#onOverflow();
      return Promise.resolve(0);
    }
    if (this.#bytes + bytes > BATCH_BYTES_MAX) this.#send();
    if (this.#messages.push(message) === 1) this.#ports.flusher.beforeFlush(() => this.#send());
    this.#bytes += bytes;
    return new Promise((resolve) => this.#resolvers.push(resolve));
  }

  /** The connection has ended. The next one must not carry this turn's messages. */
  close(): void {
    this.#counters.dropped += this.#messages.length;
    for (const resolve of this.#takeBatch().resolvers) resolve(0);
  }

  #send(): void {
    const { messages, resolvers } = this.#takeBatch();
    if (messages.length === 0) return;
    this.#counters.forwarded += messages.length;
    const finish = (counts: readonly number[] = []): void => {
      for (const [i, resolve] of resolvers.entries()) resolve(counts[i] ?? 0);
    };
    this.#link.call(PUBLISH, { messages }, ACKNOWLEDGE_TIMEOUT_MS).then(
      ({ receivers }) => finish(receivers),
      () => finish(),
    );
  }

  #takeBatch() {
    const batch = { messages: this.#messages, resolvers: this.#resolvers };
    this.#messages = [];
    this.#resolvers = [];
    this.#bytes = 0;
    return batch;
  }

  #onOverflow(): void {
    const { clock, log } = this.#ports;
    this.#counters.dropped++;
    if (clock.monotonicMs() - this.#warnedAtMs < WARNING_INTERVAL_MS) return;
    this.#warnedAtMs = clock.monotonicMs();
    log.warn('dropping pub/sub messages for a slow peer', {
      peer: this.#link.name,
      backlogBytes: this.#link.outbox.pendingBytes,
    });
  }
}
