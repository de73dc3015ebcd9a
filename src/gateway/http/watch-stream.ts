/**
 * A watch as a body of server-sent events. It buffers a bounded number of events for the client, and then pauses the
 * watch. Events are encoded only when the client can take them, so the watchers of one key share its value until then.
 */

import type { KvError } from '../../base/errors.ts';
import type { Value } from '../../collections/collection.ts';
import type { Watch, WatchEvent, WatchSink } from '../../features/notify/watch/events.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import type { HttpContext } from './context.ts';
import { eventOf, RETRY_FIELD } from './event-stream.ts';
import { problemOf } from './problem.ts';
import { sharedValueChunks } from './shared-values.ts';

const BUFFER_BYTES_MAX = 64 * 1024;
/** The approximate size of an event without its key and value. */
const EVENT_BYTES = 100;
const TICK_MS = 1000;
/** A comment keeps proxies from closing an idle stream. Only a write reveals that the client has gone. */
const HEARTBEAT_TICKS = 5;
const HEARTBEAT = Buffer.from(':\n\n');

/** The text of an event, or the text around the JSON fields of its large value. */
export type EncodedEvent =
  Uint8Array | { readonly head: string; readonly value: Value; readonly tail: string };

export class WatchStream implements WatchSink {
  readonly #clock: Clock;
  readonly #context: HttpContext;
  readonly #watch: Watch;
  #events: WatchEvent[] = [];
  #bytes = 0;
  #idleTicks = 0;
  #timer: Timer;
  #isRead = false;
  #isClosed = false;
  #error: KvError | undefined;
  #wake: (() => void) | undefined;

  /** @throws the error of `open`. */
  constructor(context: HttpContext, open: (sink: WatchSink) => Watch) {
    const { host, faults } = context;
    this.#clock = faults.guardClock(host.clock);
    this.#context = context;
    this.#watch = open(this);
    this.#timer = this.#clock.setTimer(TICK_MS, () => this.#onTick());
    faults.addCleanup(() => this.#close());
  }

  onEvent(event: WatchEvent): boolean {
    this.#share(event, 1);
    this.#events.push(event);
    this.#bytes += EVENT_BYTES + (event.kind === 'state' ? event.key.length + (event.value?.length ?? 0) : 0);
    this.#wake?.();
    return this.#bytes < BUFFER_BYTES_MAX;
  }

  onEnd(error: KvError): void {
    this.#error = error;
    this.#close();
  }

  /** @param encode returns undefined to omit an event. */
  async *body(encode: (event: WatchEvent) => EncodedEvent | undefined): AsyncGenerator<Uint8Array> {
    this.#isRead = true;
    try {
      // The headers go out with the first chunk.
      yield RETRY_FIELD;
      while (!this.#isClosed) {
        if (this.#events.length === 0 && this.#idleTicks < HEARTBEAT_TICKS)
          await new Promise<void>((resolve) => (this.#wake = resolve));
        else yield* this.#send(this.#take(), encode);
      }
      if (this.#error !== undefined) yield eventOf('problem', problemOf(this.#error));
    } finally {
      this.#close();
    }
  }

  async *#send(
    events: readonly WatchEvent[],
    encode: (event: WatchEvent) => EncodedEvent | undefined,
  ): AsyncGenerator<Uint8Array> {
    const chunks: Uint8Array[] = [];
    for (const encoded of events.flatMap((event) => encode(event) ?? [])) {
      if (encoded instanceof Uint8Array) chunks.push(encoded);
      else {
        yield Buffer.concat([...chunks.splice(0), Buffer.from(encoded.head)]);
        yield* sharedValueChunks(this.#context, encoded.value);
        chunks.push(Buffer.from(encoded.tail));
      }
    }
    for (const event of events) this.#share(event, -1);
    if (this.#idleTicks >= HEARTBEAT_TICKS) chunks.push(HEARTBEAT);
    if (chunks.length === 0) return;
    this.#idleTicks = 0;
    yield Buffer.concat(chunks);
  }

  #share(event: WatchEvent, change: 1 | -1): void {
    if (event.kind === 'state' && event.value !== undefined)
      this.#context.memory.account.share(event.value, change);
  }

  #take(): WatchEvent[] {
    const events = this.#events;
    if (this.#bytes >= BUFFER_BYTES_MAX) this.#watch.resume();
    this.#events = [];
    this.#bytes = 0;
    return events;
  }

  #onTick(): void {
    // The server never reads the body of a HEAD request, or of a client that has already gone.
    if (!this.#isRead || this.#context.node.isStopping) return this.#close();
    this.#idleTicks++;
    this.#timer = this.#clock.setTimer(TICK_MS, () => this.#onTick());
    this.#wake?.();
  }

  #close(): void {
    this.#isClosed = true;
    this.#events = [];
    this.#clock.clearTimer(this.#timer);
    this.#watch.close();
    this.#wake?.();
  }
}
