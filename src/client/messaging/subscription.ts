/**
 * One subscription, from the consumer's side: its unread messages, and the gaps between them.
 *
 * Publishers never wait, so flow control would only move the backlog to the node. The client always reads its connection,
 * and drops what a slow consumer has no room for. Other subscriptions are not affected.
 */
import '../async-dispose.ts';
import { definite, type KvError } from '../../base/errors.ts';
import type { Frame } from '../../wire/frame.ts';
import { RESULT, SUBSCRIBE } from '../../wire/message-type.ts';
import { readMessage } from '../../wire/pubsub-messages.ts';
import type { RequestOf } from '../../wire/requests/client-rpc.ts';
import type { SUBSCRIBE_REQUEST } from '../../wire/requests/messaging.ts';
import { inCallersContext } from '../context.ts';
import type { GapReason, SubscribeOptions } from '../options/messaging-options.ts';
import { Stream, type StreamSpec, type StreamTransport } from '../watch/stream.ts';

/** The estimated memory of a message besides its bytes. */
const MESSAGE_OVERHEAD_BYTES = 400;
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** A published message. Its text fields are decoded as UTF-8 on each access, and invalid bytes become U+FFFD. */
export class ChannelMessage {
  readonly channel: Uint8Array;
  readonly value: Uint8Array;
  /** The pattern that matched; null if the channel itself is subscribed. */
  readonly pattern: Uint8Array | null;

  constructor(channel: Uint8Array, value: Uint8Array, pattern: Uint8Array | null) {
    this.channel = channel;
    this.value = value;
    this.pattern = pattern;
  }

  get channelText(): string {
    return decoder.decode(this.channel);
  }

  get valueText(): string {
    return decoder.decode(this.value);
  }

  get patternText(): string | null {
    return this.pattern && decoder.decode(this.pattern);
  }
}

/** An active subscription. It keeps its messages until they are read. */
export interface Subscription extends AsyncIterableIterator<ChannelMessage> {
  /** Unsubscribes, discards the unread messages, and ends a waiting loop. Leaving the loop has the same effect. */
  close(): void;
  /** Closes the subscription at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}

export interface SubscriptionSpec extends StreamSpec {
  readonly channels: readonly Uint8Array[];
  readonly patterns: readonly Uint8Array[];
  readonly onGap: SubscribeOptions['onGap'];
  readonly bufferBytesMax: number;
}

type Unread = ChannelMessage | GapReason;

export class SubscriptionStream extends Stream<ChannelMessage> implements Subscription {
  readonly type = SUBSCRIBE;
  readonly spec: SubscriptionSpec;
  /** A queue of two stacks: entries are pushed on `#newer`, and popped from `#older`. */
  #newer: Unread[] = [];
  #older: Unread[] = [];
  #unreadBytes = 0;
  #activation: { resolve(subscription: Subscription): void; reject(error: KvError): void } | undefined;

  constructor(spec: SubscriptionSpec, transport: StreamTransport) {
    super(transport);
    this.spec = { ...spec, onGap: spec.onGap && inCallersContext(spec.onGap) };
  }

  /** Resolves once a node has confirmed the subscription. */
  activate(): Promise<Subscription> {
    return new Promise((resolve, reject) => {
      this.#activation = { resolve, reject };
      this.start();
    });
  }

  open(): RequestOf<typeof SUBSCRIBE_REQUEST> {
    return { channels: this.spec.channels, patterns: this.spec.patterns };
  }

  onFrame(frame: Frame): boolean {
    if (frame.type === RESULT) {
      this.#onConfirmed();
      return true;
    }
    const fields = readMessage(frame);
    const { patterns, bufferBytesMax } = this.spec;
    if (fields === undefined || fields.pattern > patterns.length) return false;
    if (this.#unreadBytes >= bufferBytesMax) this.#add('overflow');
    else this.#add(new ChannelMessage(fields.channel, fields.payload, patterns[fields.pattern - 1] ?? null));
    return true;
  }

  protected hasUnread(): boolean {
    return this.#older.length + this.#newer.length > 0;
  }

  protected take(): ChannelMessage | undefined {
    if (this.#older.length === 0) [this.#older, this.#newer] = [this.#newer.reverse(), this.#older];
    const entry = this.#older.pop()!;
    if (typeof entry === 'string') return void this.spec.onGap?.(entry);
    this.#unreadBytes -= sizeOf(entry);
    return entry;
  }

  protected discard(error: KvError | undefined): void {
    this.#older = [];
    this.#newer = [];
    this.#activation?.reject(
      error ?? definite('CLOSED', `${this.spec.label} was not started: the client is closed`),
    );
  }

  #onConfirmed(): void {
    if (this.wasEstablished) this.#add('reconnected');
    this.onEstablished();
    this.#activation?.resolve(this);
    this.#activation = undefined;
  }

  #add(entry: Unread): void {
    if (typeof entry !== 'string') this.#unreadBytes += sizeOf(entry);
    // Adjacent gaps are one.
    else if (typeof (this.#newer.at(-1) ?? this.#older[0]) === 'string') return;
    this.#newer.push(entry);
    this.wake();
  }
}

function sizeOf({ channel, value }: ChannelMessage): number {
  return MESSAGE_OVERHEAD_BYTES + channel.length + value.length;
}
