/**
 * The watches of one native connection: WATCH opens a stream of EVENT frames, and UNWATCH or an ERROR ends it.
 *
 * A watch pauses for two reasons, and the service then merges its changes. Either it has used up its credit, because its
 * own consumer is slow, or the connection has too much unsent output. Watches are not requests in flight, so they delay
 * neither other requests nor a shutdown.
 *
 * A watch that waits for the connection holds one event. If too many values are held, the next watch is *suspended*: it is
 * closed in the service, and reopened when the connection has room. Its client sees only a `reset`.
 */

import { definite, type KvError, requireKvError } from '../../base/errors.ts';
import { KEY_BYTES_MAX, requireKey } from '../../base/limits.ts';
import { isCollection, type Value } from '../../collections/collection.ts';
import type {
  Watch,
  WatchEvent,
  WatchOptions,
  WatchSink,
  WatchTarget,
} from '../../features/notify/watch/events.ts';
import type { Clock } from '../../ports/clock.ts';
import type { MemoryAccount } from '../../scheduling/memory/account.ts';
import { type Body, encodeBody, writeBody } from '../../wire/body.ts';
import { writeError } from '../../wire/error-message.ts';
import { type Frame, HEADER_BYTES } from '../../wire/frame.ts';
import type { FrameConnection } from '../../wire/frame-connection.ts';
import { EVENT } from '../../wire/message-type.ts';
import type { RequestOf } from '../../wire/requests/client-rpc.ts';
import { WATCH_REQUEST } from '../../wire/requests/messaging.ts';
import { CONNECTION_WATCHES_MAX, stateBody } from '../../wire/watch-event.ts';
import { COPIED_EVENT_BYTES_MAX, type ConnectionMemory } from '../connection-memory.ts';
import { valueFor } from './field-order.ts';
import { requestIn } from './requests.ts';

/** Well below the amount at which the session stops reading requests. */
const UNSENT_BYTES_MAX = 1024 * 1024;
/** The distinct values of the held events. At least two of the largest fit. */
const HELD_BYTES_MAX = 32 * 1024 * 1024;

/** The body of the event with each large value. A value belongs to one state of one key, which all its watchers share. */
const largeBodies = new WeakMap<Value, Uint8Array>();
/** Keeps a value alive while its body is unsent, so that a watcher that joins meanwhile gets the same one. */
const valuesOfBodies = new WeakMap<Uint8Array, Value>();

type WatchBody = RequestOf<typeof WATCH_REQUEST>;

interface Stream {
  readonly id: number;
  readonly hasValues: boolean;
  readonly target: WatchTarget;
  /** Undefined while the watch is suspended. */
  watch: Watch | undefined;
  /** Bytes of event bodies that the client is ready for. The last event may overdraw it. */
  credit: number;
}

/** Opens a watch for the connection's caller. @throws KvError */
export type OpenWatch = (target: WatchTarget, sink: WatchSink, options: WatchOptions) => Watch;

export class NativeWatches {
  readonly #channel: FrameConnection;
  readonly #openWatch: OpenWatch;
  readonly #clock: Clock;
  readonly #streams = new Map<number, Stream>();
  readonly #memory: ConnectionMemory;
  readonly #knowsOrder: boolean;
  readonly #held: HeldEvents;
  readonly #suspended = new Set<Stream>();
  /** The reopened watch that has had no event yet. If all were reopened at once, most would be suspended again. */
  #reopening: Stream | undefined;
  /** The large events sent since the last drain or recheck. They bypass the outbox, but must not fill a turn. */
  #burstBytes = 0;
  #isRecheckScheduled = false;

  constructor(
    channel: FrameConnection,
    openWatch: OpenWatch,
    clock: Clock,
    memory: ConnectionMemory,
    knowsOrder: boolean,
  ) {
    this.#knowsOrder = knowsOrder;
    this.#memory = memory;
    this.#held = new HeldEvents(memory.account);
    this.#channel = channel;
    this.#openWatch = openWatch;
    this.#clock = clock;
  }

  /** Opens a watch, or adds to the credit of an open one. */
  onWatch(frame: Frame): void {
    try {
      const body = requestIn(frame, WATCH_REQUEST);
      const { credit } = body;
      if (credit !== undefined && body.key === undefined && body.prefix === undefined)
        this.#addCredit(frame.id, credit);
      else this.#open(frame.id, body, credit ?? Number.POSITIVE_INFINITY);
    } catch (error) {
      this.#end(frame.id, requireKvError(error));
    }
  }

  /** An unknown id is not an error, because the watch's own ERROR may be in transit. */
  close(id: number): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    this.#streams.delete(id);
    this.#held.delete(stream);
    this.#suspended.delete(stream);
    stream.watch?.close();
    this.#endReopening(stream);
  }

  closeAll(): void {
    this.#suspended.clear();
    for (const id of this.#streams.keys()) this.close(id);
  }

  /** Sends the held events while the connection has room, and resumes their watches. */
  onDrain(): void {
    this.#burstBytes = 0;
    this.#reopenNext();
    for (const [stream, event] of this.#held.events) {
      if (this.#isFull) return this.#scheduleRecheck();
      this.#held.delete(stream);
      if (this.#send(stream, event)) stream.watch?.resume();
    }
  }

  #open(id: number, body: WatchBody, credit: number): void {
    if (id === 0 || this.#streams.has(id)) throw definite('BAD_REQUEST', `the request id ${id} is in use`);
    if (this.#streams.size >= CONNECTION_WATCHES_MAX) {
      const message = `a connection may have ${CONNECTION_WATCHES_MAX} watches; watch a prefix instead of many keys`;
      throw definite('TOO_LARGE', message);
    }
    const [target, hasValues] = [targetOf(body), body.values !== false];
    const stream: Stream = { id, hasValues, target, watch: undefined, credit };
    this.#attach(stream);
    this.#streams.set(id, stream);
  }

  /** @throws KvError if the service refuses the watch. */
  #attach(stream: Stream): void {
    const sink = {
      onEvent: (event: WatchEvent) => this.#onEvent(stream, event),
      onEnd: (error: KvError) => this.#end(stream.id, error),
    };
    stream.watch = this.#openWatch(stream.target, sink, { values: stream.hasValues });
  }

  #suspend(stream: Stream): void {
    stream.watch?.close();
    stream.watch = undefined;
    this.#suspended.add(stream);
  }

  #reopenNext(): void {
    for (const stream of this.#suspended) {
      if (this.#reopening !== undefined) return;
      if (this.#isFull) return this.#scheduleRecheck();
      this.#suspended.delete(stream);
      try {
        this.#attach(stream);
        this.#reopening = stream;
      } catch (error) {
        this.#end(stream.id, requireKvError(error));
      }
    }
  }

  #endReopening(stream: Stream): void {
    if (this.#reopening !== stream) return;
    this.#reopening = undefined;
    this.#reopenNext();
  }

  #addCredit(id: number, credit: number): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    stream.credit += credit;
    if (stream.credit > 0 && !this.#held.events.has(stream)) stream.watch?.resume();
  }

  #end(id: number, { code, message }: KvError): void {
    this.close(id);
    writeError(this.#channel.outbox, id, code, message, true);
  }

  #onEvent(stream: Stream, event: WatchEvent): boolean {
    this.#endReopening(stream);
    // A busy watch must not overtake those that are waiting.
    if (this.#held.events.size === 0 && !this.#isFull) return this.#send(stream, event);
    if (!this.#held.add(stream, event)) this.#suspend(stream);
    this.#scheduleRecheck();
    return false;
  }

  /** @returns whether the watch has credit left. */
  #send(stream: Stream, event: WatchEvent): boolean {
    const value = event.kind === 'state' ? event.value : undefined;
    const body = (): Body =>
      event.kind === 'state'
        ? stateBody({ ...event, value: value && valueFor(this.#knowsOrder, value) }, stream.hasValues)
        : { kind: event.kind };
    const { outbox } = this.#channel;
    const start = outbox.writtenBytes;
    // An ordered hash is small, and its body depends on the client.
    if (
      value === undefined ||
      value.length <= COPIED_EVENT_BYTES_MAX ||
      (isCollection(value) && value.hasOrder)
    )
      writeBody(outbox, EVENT, stream.id, body());
    else {
      const encoded = largeBodies.getOrInsertComputed(value, () => encodeBody(body()));
      valuesOfBodies.set(encoded, value);
      outbox.begin(EVENT, 0, stream.id, 0, encoded.length, encoded.length);
      this.#memory.sendEvent(encoded);
      this.#burstBytes += encoded.length;
      this.#scheduleRecheck();
    }
    stream.credit -= outbox.writtenBytes - start - HEADER_BYTES;
    return stream.credit > 0;
  }

  get #isFull(): boolean {
    const { pendingBytes } = this.#channel.outbox;
    return (
      Math.max(pendingBytes, this.#burstBytes) >= UNSENT_BYTES_MAX ||
      this.#memory.account.isBackedUp(pendingBytes)
    );
  }

  /** No drain event follows if the socket accepts the whole outbox at the end of the turn. */
  #scheduleRecheck(): void {
    if (this.#channel.connection.bufferedBytes > 0 || this.#isRecheckScheduled) return;
    this.#isRecheckScheduled = true;
    this.#clock.defer(() => {
      this.#isRecheckScheduled = false;
      this.onDrain();
    });
  }
}

/** The event of each watch that waits for the connection. Unlike frames, events share their values. */
class HeldEvents {
  /** Oldest first. */
  readonly events = new Map<Stream, WatchEvent>();
  readonly #references = new Map<Value, number>();
  readonly #account: MemoryAccount;
  #bytes = 0;

  constructor(account: MemoryAccount) {
    this.#account = account;
  }

  /** @returns false if the event's value does not fit. */
  add(stream: Stream, event: WatchEvent): boolean {
    if (event.kind === 'state' && event.value !== undefined) {
      const references = this.#references.get(event.value) ?? 0;
      const bytes = references === 0 ? event.value.length : 0;
      if (this.#bytes + bytes > HELD_BYTES_MAX) return false;
      this.#bytes += bytes;
      this.#account.share(event.value, 1);
      this.#references.set(event.value, references + 1);
    }
    this.events.set(stream, event);
    return true;
  }

  delete(stream: Stream): void {
    const event = this.events.get(stream);
    this.events.delete(stream);
    if (event?.kind !== 'state' || event.value === undefined) return;
    this.#account.share(event.value, -1);
    const references = this.#references.get(event.value)! - 1;
    if (references > 0) this.#references.set(event.value, references);
    else {
      this.#references.delete(event.value);
      this.#bytes -= event.value.length;
    }
  }
}

function targetOf({ key, prefix }: WatchBody): WatchTarget {
  if (key !== undefined && prefix === undefined) return { key: requireKey(key) };
  if (prefix === undefined || key !== undefined)
    throw definite('BAD_REQUEST', 'WATCH takes either a key or a prefix, as bytes');
  if (prefix.length > KEY_BYTES_MAX)
    throw definite('TOO_LARGE', `the prefix is over the limit of ${KEY_BYTES_MAX} bytes`);
  return { prefix };
}
