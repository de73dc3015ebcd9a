/**
 * A peer's subscribers, and the messages on their way to them. It lives no longer than one connection of the link, and
 * sends each message once, so messages arrive in order or not at all. Each batch also has this node's position, and names the channels
 * of the messages that were lost before it.
 */

import type { PubSubCounters } from '../../../base/counters.ts';
import { type Address, type Message, sizeOf } from '../../../service/channels.ts';
import { ACKNOWLEDGE_TIMEOUT_MS, isResponding, type Link, type LinkPorts } from './link.ts';
import { type Missed, MissedTopics } from './missed-topics.ts';
import { PUBLISH } from './rpcs.ts';
import type { Position, TopicLog } from './topic-log.ts';
import { TopicTable } from './topic-table.ts';

/** Beyond this backlog, messages are dropped. The link stays open, because quorums depend on it. */
export const LINK_BACKLOG_BYTES_MAX = 32 * 1024 * 1024;
/** A larger message travels alone, so every batch fits in a frame. */
const BATCH_BYTES_MAX = 256 * 1024;
const WARNING_INTERVAL_MS = 10_000;

export interface RemoteNodePorts extends LinkPorts {
  /** The clock that this node's heartbeats carry. */
  readonly ownWallMs: () => number;
  /** How long a write waits for the confirmation of its events. */
  readonly eventWaitMs: () => number;
}

export class RemoteNode {
  /** The number of subscribers. */
  readonly interest = new TopicTable<number>();
  /** Counts the changes of {@link interest}. */
  revision = 0;
  readonly #link: Link;
  readonly #log: TopicLog;
  /** This node's position when the connection opened. */
  readonly #openedCount: number;
  #sentCount = 0;
  #lost: MissedTopics | undefined;
  readonly #ports: RemoteNodePorts;
  readonly #counters: PubSubCounters;
  #messages: Message[] = [];
  #resolvers: ((receivers: number) => void)[] = [];
  #bytes = 0;
  /** When the first write stops waiting for its events in this batch. */
  #dueMs: number | undefined;
  #warnedAtMs = Number.NEGATIVE_INFINITY;

  constructor(link: Link, ports: RemoteNodePorts, counters: PubSubCounters, log: TopicLog) {
    this.#link = link;
    this.#log = log;
    this.#openedCount = log.cut();
    this.#ports = ports;
    this.#counters = counters;
  }

  get isResponding(): boolean {
    return isResponding(this.#link, this.#ports.clock);
  }

  /** A peer announces its subscribers before it answers a heartbeat. Until then it gets every message. */
  get isInterestKnown(): boolean {
    return this.#link.rttMs >= 0;
  }

  get wantsEvents(): boolean {
    return this.#link.isUp && (!this.isInterestKnown || this.interest.mayMatchEvents);
  }

  /** @param isReconnect only the time before this connection is in doubt. */
  missedSince(since: Position | undefined, isReconnect: boolean): Missed {
    return this.#log.between(since, isReconnect ? this.#openedCount : undefined);
  }

  subscribersOf(message: Address): Generator<void, number> {
    return this.interest.sum(message, (count) => count);
  }

  /** Sends the message with the others of this turn, or when the link's first connection opens. Resolves with the number of receivers that the peer has confirmed. */
  forward(message: Message): Promise<number> {
    const bytes = sizeOf(message);
    const roomBytes = this.#link.isUp
      ? LINK_BACKLOG_BYTES_MAX - this.#link.outbox.pendingBytes
      : BATCH_BYTES_MAX;
    if (this.#bytes + bytes > roomBytes) {
      this.#onOverflow();
      this.lose([message]);
      return Promise.resolve(0);
    }
    if (this.#bytes + bytes > BATCH_BYTES_MAX) this.flush();
    if (this.#messages.push(message) === 1) this.#ports.flusher.beforeFlush(() => this.flush());
    this.#bytes += bytes;
    if (message.event !== undefined)
      this.#dueMs ??= this.#ports.ownWallMs() + (this.isResponding ? this.#ports.eventWaitMs() : 0);
    return new Promise((resolve) => this.#resolvers.push(resolve));
  }

  /** The next batch names these channels. */
  lose(missed: Missed): void {
    this.#lost ??= new MissedTopics();
    this.#lost.add(missed);
  }

  /** Keeps the peer's position recent, so that the log still reaches back to it when the peer asks. */
  onTick(): void {
    const hasNews = this.#lost !== undefined || this.#sentCount < this.#log.position.count;
    if (hasNews && this.#link.outbox.pendingBytes < LINK_BACKLOG_BYTES_MAX) this.#send();
  }

  /** The connection has ended. The next one must not carry this turn's messages. */
  close(): void {
    this.#counters.dropped += this.#messages.length;
    for (const resolve of this.#takeBatch().resolvers) resolve(0);
  }

  flush(): void {
    if (this.#messages.length > 0 && this.#link.isUp) this.#send();
  }

  #send(): void {
    const { messages, resolvers, dueMs } = this.#takeBatch();
    const { position } = this.#log;
    const missed = this.#lost?.missed;
    this.#sentCount = position.count;
    this.#lost = undefined;
    this.#counters.forwarded += messages.length;
    const finish = (counts: readonly number[] = []): void => {
      for (const [i, resolve] of resolvers.entries()) resolve(counts[i] ?? 0);
    };
    this.#link
      .call(
        PUBLISH,
        { messages, position, ...(missed && { missed }), ...(dueMs !== undefined && { dueMs }) },
        ACKNOWLEDGE_TIMEOUT_MS,
      )
      .then(
        ({ receivers }) => finish(receivers),
        () => finish(),
      );
  }

  #takeBatch() {
    const batch = { messages: this.#messages, resolvers: this.#resolvers, dueMs: this.#dueMs };
    this.#dueMs = undefined;
    this.#messages = [];
    this.#resolvers = [];
    this.#bytes = 0;
    return batch;
  }

  #onOverflow(): void {
    const { clock, log } = this.#ports;
    this.#counters.dropped++;
    if (!this.#link.isUp || clock.monotonicMs() - this.#warnedAtMs < WARNING_INTERVAL_MS) return;
    this.#warnedAtMs = clock.monotonicMs();
    log.warn('dropping pub/sub messages for a slow peer', {
      peer: this.#link.name,
      backlogBytes: this.#link.outbox.pendingBytes,
    });
  }
}
