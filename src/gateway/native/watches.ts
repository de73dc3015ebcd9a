/**
 * The watches of one native connection: WATCH opens a stream of EVENT frames, and UNWATCH or an ERROR ends it.
 *
 * A watch pauses for two reasons, and the service then merges its changes. Either it has used up its credit, because its
 * own consumer is slow, or the connection has too much unsent output. Watches are not requests in flight, so they delay
 * neither other requests nor a shutdown.
 */
import { asKvError, definite, type KvError } from '../../base/errors.js';
import { KEY_BYTES_MAX, requireKey } from '../../base/limits.js';
import type { Clock } from '../../ports/clock.js';
import type { ServiceSession } from '../../service/session.js';
import type { Watch, WatchEvent, WatchTarget } from '../../service/watch/events.js';
import { type Body, bytesField, integerField, writeBody } from '../../wire/body.js';
import { writeError } from '../../wire/error-message.js';
import { type Frame, HEADER_BYTES } from '../../wire/frame.js';
import type { FrameConnection } from '../../wire/frame-connection.js';
import { EVENT } from '../../wire/message-type.js';
import { CONNECTION_WATCHES_MAX, stateBody } from '../../wire/watch-event.js';
import { bodyOf } from './requests.js';

/** Well below the amount at which the session stops reading requests. */
const UNSENT_BYTES_MAX = 1024 * 1024;

interface Stream {
  readonly id: number;
  readonly hasValues: boolean;
  readonly watch: Watch;
  /** Bytes of event bodies that the client is ready for. The last event may overdraw it. */
  credit: number;
}

export class NativeWatches {
  readonly #channel: FrameConnection;
  readonly #store: ServiceSession;
  readonly #clock: Clock;
  readonly #streams = new Map<number, Stream>();
  /** The event of each watch that waits for the connection, oldest first. Unlike frames, events share their values. */
  readonly #held = new Map<Stream, WatchEvent>();
  #isRecheckScheduled = false;

  constructor(channel: FrameConnection, store: ServiceSession, clock: Clock) {
    this.#channel = channel;
    this.#store = store;
    this.#clock = clock;
  }

  /** Opens a watch, or adds to the credit of an open one. */
  onWatch(frame: Frame): void {
    try {
      const body = bodyOf(frame);
      const credit = integerField(body, 'credit', 0, 0xffffffff);
      if (body.credit !== undefined && credit === undefined)
        throw definite('BAD_REQUEST', 'credit must be a number of bytes');
      if (credit !== undefined && body.key === undefined && body.prefix === undefined)
        this.#addCredit(frame.id, credit);
      else this.#open(frame.id, body, credit ?? Number.POSITIVE_INFINITY);
    } catch (error) {
      this.#end(frame.id, asKvError(error));
    }
  }

  /** An unknown id is not an error, because the watch's own ERROR may be in transit. */
  close(id: number): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    this.#streams.delete(id);
    this.#held.delete(stream);
    stream.watch.close();
  }

  closeAll(): void {
    for (const id of this.#streams.keys()) this.close(id);
  }

  /** Sends the held events while the connection has room, and resumes their watches. */
  onDrain(): void {
    for (const [stream, event] of this.#held) {
      if (this.#isFull) return this.#scheduleRecheck();
      this.#held.delete(stream);
      if (this.#send(stream, event)) stream.watch.resume();
    }
  }

  #open(id: number, body: Body, credit: number): void {
    if (id === 0 || this.#streams.has(id)) throw definite('BAD_REQUEST', `the request id ${id} is in use`);
    if (this.#streams.size >= CONNECTION_WATCHES_MAX) {
      const message = `a connection may have ${CONNECTION_WATCHES_MAX} watches; watch a prefix instead of many keys`;
      throw definite('TOO_LARGE', message);
    }
    const hasValues = body.values !== false;
    const sink = {
      onEvent: (event: WatchEvent) => this.#onEvent(stream, event),
      onEnd: (error: KvError) => this.#end(id, error),
    };
    const watch = this.#store.watch(targetOf(body), sink, { values: hasValues });
    const stream: Stream = { id, hasValues, watch, credit };
    this.#streams.set(id, stream);
  }

  #addCredit(id: number, credit: number): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    stream.credit += credit;
    if (stream.credit > 0 && !this.#held.has(stream)) stream.watch.resume();
  }

  #end(id: number, { code, message }: KvError): void {
    this.close(id);
    writeError(this.#channel.outbox, id, code, message, true);
  }

  #onEvent(stream: Stream, event: WatchEvent): boolean {
    // A busy watch must not overtake those that are waiting.
    if (this.#held.size === 0 && !this.#isFull) return this.#send(stream, event);
    this.#held.set(stream, event);
    this.#scheduleRecheck();
    return false;
  }

  /** @returns whether the watch has credit left. */
  #send(stream: Stream, event: WatchEvent): boolean {
    const body = event.kind === 'state' ? stateBody(event, stream.hasValues) : { kind: event.kind };
    const { outbox } = this.#channel;
    const start = outbox.writtenBytes;
    writeBody(outbox, EVENT, stream.id, body);
    stream.credit -= outbox.writtenBytes - start - HEADER_BYTES;
    return stream.credit > 0;
  }

  get #isFull(): boolean {
    return this.#channel.outbox.pendingBytes >= UNSENT_BYTES_MAX;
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

function targetOf(body: Body): WatchTarget {
  const [key, prefix] = [bytesField(body, 'key'), bytesField(body, 'prefix')];
  if (key !== undefined && body.prefix === undefined) return { key: requireKey(key) };
  if (prefix === undefined || body.key !== undefined)
    throw definite('BAD_REQUEST', 'WATCH takes either a key or a prefix, as bytes');
  if (prefix.length > KEY_BYTES_MAX)
    throw definite('TOO_LARGE', `the prefix is over the limit of ${KEY_BYTES_MAX} bytes`);
  return { prefix };
}
