/** What watches and subscriptions share: a request with any number of replies, which the consumer reads as an async iterator. */
import '../async-dispose.ts';
import type { KvError } from '../../base/errors.ts';
import type { Body } from '../../wire/body.ts';
import type { Frame } from '../../wire/frame.ts';
import { Refusals } from '../transport/refusals.ts';

const DONE = { done: true, value: undefined } as const;

export interface StreamSpec {
  /** For messages, such as `WATCH "user:7"`. */
  readonly label: string;
  readonly signal: AbortSignal | undefined;
}

/** Connects streams to nodes. */
export interface StreamTransport {
  start(stream: Stream): void;
  grant(stream: Stream, credit: number): void;
  stop(stream: Stream): void;
}

export abstract class Stream<T = unknown> {
  /** The message type of the request. */
  abstract readonly type: number;
  abstract readonly spec: StreamSpec;
  /** Failed attempts since a node last established the stream. */
  failures = 0;
  /** Those of the failures that a retry on the same node cannot fix. */
  readonly refusals = new Refusals();
  wasEstablished = false;
  protected readonly transport: StreamTransport;
  #state: 'new' | 'open' | 'ended' = 'new';
  #error: KvError | undefined;
  readonly #readers: (() => void)[] = [];

  constructor(transport: StreamTransport) {
    this.transport = transport;
  }

  /** The body of the request for a new attempt. */
  abstract open(): Body;

  /** Takes any reply but an ERROR. @returns false if it is malformed. */
  abstract onFrame(frame: Frame): boolean;

  protected abstract hasUnread(): boolean;

  /** Removes the oldest unread entry. Undefined if that is a notice, which goes to the consumer's callback instead. */
  protected abstract take(): T | undefined;

  protected abstract discard(error: KvError | undefined): void;

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<T, undefined>> {
    this.start();
    while (this.#state === 'open') {
      if (!this.hasUnread()) await new Promise<void>((resolve) => this.#readers.push(resolve));
      else {
        const value = this.#takeOrClose();
        if (value !== undefined) return { done: false, value };
      }
    }
    const error = this.#error;
    this.#error = undefined;
    if (error !== undefined) throw error;
    return DONE;
  }

  async return(): Promise<IteratorResult<T, undefined>> {
    this.close();
    return DONE;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  close(): void {
    this.end(undefined);
  }

  /** Discards the unread entries. The consumer's next read throws `error`, if there is one. */
  end(error: KvError | undefined): void {
    if (this.#state === 'ended') return;
    if (this.#state === 'open') this.transport.stop(this);
    this.#state = 'ended';
    this.#error = error;
    this.discard(error);
    this.wake();
  }

  protected start(): void {
    if (this.#state !== 'new') return;
    this.#state = 'open';
    this.transport.start(this);
  }

  protected onEstablished(): void {
    this.wasEstablished = true;
    this.failures = 0;
    this.refusals.onAccepted();
  }

  protected wake(): void {
    for (const resolve of this.#readers.splice(0)) resolve();
  }

  /** The consumer's callback may throw, and a loop does not close an iterator that throws. */
  #takeOrClose(): T | undefined {
    try {
      return this.take();
    } catch (error) {
      this.close();
      throw error;
    }
  }
}
