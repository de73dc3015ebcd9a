/**
 * One watch, from the consumer's side: the unread events.
 *
 * The queue holds only the latest state of each key. Its size is bounded by flow control: the node sends no more than the
 * credit that this class grants, and a consumer that stops reading earns no credit. Other watches are not affected.
 */
import '../async-dispose.ts';
import { latin1 } from '../../base/bytes.ts';
import { frameBody } from '../../wire/body.ts';
import type { Frame } from '../../wire/frame.ts';
import { EVENT, WATCH } from '../../wire/message-type.ts';
import type { RequestOf } from '../../wire/requests/client-rpc.ts';
import type { WATCH_REQUEST } from '../../wire/requests/messaging.ts';
import { parseState, type WatchedState } from '../../wire/watch-event.ts';
import { Stream, type StreamSpec, type StreamTransport } from './stream.ts';
import { WatchEvent } from './watch-event.ts';
import { WatchHistory } from './watch-history.ts';

/** The bytes of events that may be unread or in transit, apart from one more event of any size. */
const WINDOW_BYTES = 256 * 1024;
/** Marks the end of the first listing in the queue. No key is empty. */
const SYNCED = '';

/** A running watch. It starts when its first event is requested. */
export interface Watch extends AsyncIterableIterator<WatchEvent> {
  /** Ends the watch, and with it a loop that is waiting for an event. Leaving the loop has the same effect. */
  close(): void;
  /** Closes the watch at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** The validated arguments of a watch. */
export interface WatchSpec extends StreamSpec {
  readonly body: { readonly key?: Uint8Array; readonly prefix?: Uint8Array; readonly values: boolean };
  readonly onSynced: (() => void) | undefined;
}

export class WatchStream extends Stream<WatchEvent> implements Watch {
  readonly type = WATCH;
  readonly spec: WatchSpec;
  #history: WatchHistory;
  readonly #queue = new Map<string, { readonly event: WatchEvent | undefined; readonly bytes: number }>();
  /** Never exhausted, so it also visits later entries. A new iterator would have to skip the deleted ones each time. */
  readonly #cursor = this.#queue.entries();
  #queuedBytes = 0;
  #credit = 0;

  constructor(spec: WatchSpec, transport: StreamTransport) {
    super(transport);
    this.spec = spec;
    this.#history = new WatchHistory(spec.body.key !== undefined);
  }

  open(): RequestOf<typeof WATCH_REQUEST> {
    this.#credit = Math.max(0, WINDOW_BYTES - this.#queuedBytes);
    return { ...this.spec.body, credit: this.#credit };
  }

  /** An event of a kind from a later release is ignored. */
  onFrame(frame: Frame): boolean {
    const [body, bytes] = [frameBody(frame), frame.bodyLength];
    if (frame.type !== EVENT || body === undefined) return false;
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
    if (this.#queue.size > 0) this.wake();
    return true;
  }

  #onSynced(): void {
    for (const state of this.#history.onSynced()) this.#enqueue(state, state.key.length);
    if (!this.wasEstablished) this.#queue.set(SYNCED, { event: undefined, bytes: 0 });
    this.onEstablished();
  }

  #enqueue(state: WatchedState, bytes: number): void {
    const id = latin1(state.key);
    this.#queuedBytes += bytes - (this.#queue.get(id)?.bytes ?? 0);
    this.#queue.set(id, { event: new WatchEvent(state), bytes });
  }

  protected hasUnread(): boolean {
    return this.#queue.size > 0;
  }

  protected take(): WatchEvent | undefined {
    const [id, { event, bytes }] = this.#cursor.next().value!;
    this.#queue.delete(id);
    this.#queuedBytes -= bytes;
    this.#grantCredit();
    if (event === undefined) this.spec.onSynced?.();
    return event;
  }

  protected discard(): void {
    this.#queue.clear();
    this.#history = new WatchHistory(false);
  }

  #grantCredit(): void {
    const room = WINDOW_BYTES - this.#queuedBytes - this.#credit;
    if (room < WINDOW_BYTES / 2) return;
    this.#credit += room;
    this.transport.grant(this, room);
  }
}
