/**
 * A watch as a body of server-sent events. It buffers a bounded number of events for the client, and then pauses the
 * watch. Events are encoded only when the client can take them, so the watchers of one key share its value until then.
 */
import type { KvError } from '../../base/errors.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Watch, WatchEvent, WatchSink } from '../../service/watch/events.js';
import type { HttpContext, HttpNode } from './context.js';
import { eventOf, RETRY_FIELD } from './event-stream.js';
import { problemOf } from './problem.js';

const BUFFER_BYTES_MAX = 64 * 1024;
/** The approximate size of an event without its key and value. */
const EVENT_BYTES = 100;
const TICK_MS = 1000;
/** A comment keeps proxies from closing an idle stream. Only a write reveals that the client has gone. */
const HEARTBEAT_TICKS = 5;
const HEARTBEAT = Buffer.from(':\n\n');

export class WatchStream implements WatchSink {
  readonly #clock: Clock;
  readonly #node: HttpNode;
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
  constructor({ host, node, faults }: HttpContext, open: (sink: WatchSink) => Watch) {
    this.#clock = faults.guardClock(host.clock);
    this.#node = node;
    this.#watch = open(this);
    this.#timer = this.#clock.setTimer(TICK_MS, () => this.#onTick());
    faults.addCleanup(() => this.#close());
  }

  onEvent(event: WatchEvent): boolean {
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
  async *body(encode: (event: WatchEvent) => Uint8Array | undefined): AsyncGenerator<Uint8Array> {
    this.#isRead = true;
    try {
      // The headers go out with the first chunk.
      yield RETRY_FIELD;
      while (!this.#isClosed) {
        const chunks = this.#take().flatMap((event) => encode(event) ?? []);
        if (this.#idleTicks >= HEARTBEAT_TICKS) chunks.push(HEARTBEAT);
        if (chunks.length === 0) await new Promise<void>((resolve) => (this.#wake = resolve));
        else {
          this.#idleTicks = 0;
          yield Buffer.concat(chunks);
        }
      }
      if (this.#error !== undefined) yield eventOf('problem', problemOf(this.#error));
    } finally {
      this.#close();
    }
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
    if (!this.#isRead || this.#node.isStopping) return this.#close();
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
