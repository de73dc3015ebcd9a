/**
 * One watch, from the consumer's side: the unread events, and the iterator that yields them.
 *
 * The queue holds only the latest state of each key. Its size is bounded by flow control: the node sends no more than the
 * credit that this class grants, and a consumer that stops reading earns no credit. Other watches are not affected.
 */
import '../async-dispose.js';
import { latin1 } from '../../base/bytes.js';
import type { KvError } from '../../base/errors.js';
import type { Body } from '../../wire/body.js';
import { parseState, type WatchedState } from '../../wire/watch-event.js';
import { WatchEvent } from './watch-event.js';
import { WatchHistory } from './watch-history.js';

/** The bytes of events that may be unread or in transit, apart from one more event of any size. */
const WINDOW_BYTES = 256 * 1024;
/** Marks the end of the first listing in the queue. No key is empty. */
const SYNCED = '';
const DONE = { done: true, value: undefined } as const;

/** A running watch. It starts when its first event is requested. */
export interface Watch extends AsyncIterableIterator<WatchEvent> {
  /** Ends the watch, and with it a loop that is waiting for an event. Leaving the loop has the same effect. */
  close(): void;
  /** Closes the watch at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** The validated arguments of a watch. */
export interface WatchSpec {
  /** For messages, such as `WATCH "user:7"`. */
  readonly label: string;
  readonly body: { readonly key?: Uint8Array; readonly prefix?: Uint8Array; readonly values: boolean };
  readonly signal: AbortSignal | undefined;
  readonly onSynced: (() => void) | undefined;
}

/** Connects streams to nodes. */
export interface WatchTransport {
  start(stream: WatchStream): void;
  grant(stream: WatchStream, credit: number): void;
  stop(stream: WatchStream): void;
}

export class WatchStream implements Watch {
  readonly spec: WatchSpec;
  /** Failed attempts since the last complete listing. */
  failures = 0;
  /** Those of the failures that a retry on the same node cannot fix. */
  refusals = 0;
  /** A listing has been complete at least once. */
  hasSynced = false;
  readonly #transport: WatchTransport;
  #history: WatchHistory;
  readonly #queue = new Map<string, { readonly event: WatchEvent | undefined; readonly bytes: number }>();
  /** Never exhausted, so it also visits later entries. A new iterator would have to skip the deleted ones each time. */
  readonly #cursor = this.#queue.entries();
  #queuedBytes = 0;
  #credit = 0;
  #state: 'new' | 'open' | 'ended' = 'new';
  #error: KvError | undefined;
  readonly #readers: (() => void)[] = [];

  constructor(spec: WatchSpec, transport: WatchTransport) {
    this.spec = spec;
    this.#transport = transport;
    this.#history = new WatchHistory(spec.body.key !== undefined);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<WatchEvent, undefined>> {
    if (this.#state === 'new') {
      this.#state = 'open';
      this.#transport.start(this);
    }
    while (this.#state === 'open') {
      if (this.#queue.size === 0) await new Promise<void>((resolve) => this.#readers.push(resolve));
      else {
        const value = this.#take();
        if (value !== undefined) return { done: false, value };
        this.#reportSynced();
      }
    }
    const error = this.#error;
    this.#error = undefined;
    if (error !== undefined) throw error;
    return DONE;
  }

  async return(): Promise<IteratorResult<WatchEvent, undefined>> {
    this.close();
    return DONE;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  close(): void {
    this.end(undefined);
  }

  /** Discards the unread events. The consumer's next read throws `error`, if there is one. */
  end(error: KvError | undefined): void {
    if (this.#state === 'ended') return;
    if (this.#state === 'open') this.#transport.stop(this);
    this.#state = 'ended';
    this.#error = error;
    this.#queue.clear();
    this.#history = new WatchHistory(false);
    this.#wake();
  }

  /** The body of the WATCH for a new attempt. */
  open(): Body {
    this.#credit = Math.max(0, WINDOW_BYTES - this.#queuedBytes);
    return { ...this.spec.body, credit: this.#credit };
  }

  /** @returns false if the event is malformed. A kind from a later release is ignored. */
  onEvent(body: Body, bytes: number): boolean {
    this.#credit -= bytes;
    if (body.kind === 'reset') this.#history.onReset();
    else if (body.kind === 'synced') this.#onSynced();
    else if (body.kind === 'state') {
      const state = parseState(body);
      if (state === undefined) return false;
      const change = this.#history.onState(state);
      if (change !== undefined) this.#enqueue(change, bytes);
    }
    this.#grantCredit();
    if (this.#queue.size > 0) this.#wake();
    return true;
  }

  #onSynced(): void {
    for (const state of this.#history.onSynced()) this.#enqueue(state, state.key.length);
    if (!this.hasSynced) this.#queue.set(SYNCED, { event: undefined, bytes: 0 });
    this.hasSynced = true;
    this.failures = 0;
    this.refusals = 0;
  }

  #enqueue(state: WatchedState, bytes: number): void {
    const id = latin1(state.key);
    this.#queuedBytes += bytes - (this.#queue.get(id)?.bytes ?? 0);
    this.#queue.set(id, { event: new WatchEvent(state), bytes });
  }

  #take(): WatchEvent | undefined {
    const [id, { event, bytes }] = this.#cursor.next().value!;
    this.#queue.delete(id);
    this.#queuedBytes -= bytes;
    this.#grantCredit();
    return event;
  }

  /** A loop does not close an iterator that throws. */
  #reportSynced(): void {
    try {
      this.spec.onSynced?.();
    } catch (error) {
      this.close();
      throw error;
    }
  }

  #grantCredit(): void {
    const room = WINDOW_BYTES - this.#queuedBytes - this.#credit;
    if (room < WINDOW_BYTES / 2) return;
    this.#credit += room;
    this.#transport.grant(this, room);
  }

  #wake(): void {
    for (const resolve of this.#readers.splice(0)) resolve();
  }
}
