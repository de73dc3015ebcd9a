/**
 * One connection of the load generator. It speaks the wire directly: the client library's promises would cost more
 * than the requests that are measured.
 *
 * A request in flight is a slot: its kind, key and start are in typed arrays, its request id is the slot + 1, and
 * nothing is allocated from sending it to its answer. Every answer is checked; whatever is not the right one is a
 * failure, never an operation.
 *
 * States: new → (open) opening → ready → closed.
 */
import { readU64 } from '../../src/base/bytes.js';
import { indefinite, type KvError } from '../../src/base/errors.js';
import { parseError } from '../../src/client/errors.js';
import type { Clock } from '../../src/ports/clock.js';
import type { Address, Connection } from '../../src/ports/network.js';
import { frameBody, stringField, writeBody } from '../../src/wire/body.js';
import { type SetFields, writeGet, writeSet } from '../../src/wire/client-messages.js';
import type { Frame } from '../../src/wire/frame.js';
import { FrameDecoder, type FrameHandler } from '../../src/wire/frame-decoder.js';
import {
  ABSENT,
  CHANGE,
  DONE,
  ERROR,
  HELLO,
  PROTOCOL_VERSION,
  RESULT,
  VALUE,
  WELCOME,
} from '../../src/wire/message-type.js';
import { Outbox } from '../../src/wire/outbox.js';
import type { Payload } from '../load/payload.js';
import { INCREMENT, INCREMENT_ONCE, type Kind, READ, SWAP, WRITE } from '../load/workload.js';
import type { ConnectionSettings, DrivenConnection } from './connection.js';
import { ClientConnection, openEach } from './connection.js';
import { RequestIds } from './request-ids.js';

/** The first message of every connection. */
export const HELLO_BODY = { protocol: PROTOCOL_VERSION, role: 'client', software: 'quoral-bench' };

const FREE = 0;
const INCREMENT_BODY = { op: 'increment' };
const INTEGER = /^-?\d+$/;

export class LoadConnection extends ClientConnection implements DrivenConnection, FrameHandler {
  readonly #settings: ConnectionSettings;
  readonly #clock: Clock;
  readonly #payload: Payload;
  readonly #setFields: SetFields;
  readonly #ids: RequestIds;
  readonly #decoder = new FrameDecoder(this);

  readonly #kinds: Uint8Array;
  readonly #keys: Uint32Array;
  readonly #starts: Float64Array;
  /** A stack of free slots; the first `#freeCount` are valid. */
  readonly #free: Uint32Array;
  #freeCount: number;
  /** When the bytes at hand arrived: the clock is read once per arrival, not per frame. */
  #nowMs = 0;

  constructor(address: Address, settings: ConnectionSettings) {
    super(address, settings.network);
    this.#settings = settings;
    this.#clock = settings.clock;
    this.#ids = new RequestIds(settings.clock);
    this.#payload = settings.payload;
    this.#setFields = { w: settings.w, budgetMs: 0, expiry: 0, absolute: false };
    this.#kinds = new Uint8Array(settings.pipeline);
    this.#keys = new Uint32Array(settings.pipeline);
    this.#starts = new Float64Array(settings.pipeline);
    this.#free = Uint32Array.from({ length: settings.pipeline }, (_, slot) => slot);
    this.#freeCount = settings.pipeline;
  }

  protected onConnect(socket: Connection): void {
    this.outbox = new Outbox(socket, this.#settings.flusher);
    writeBody(this.outbox, HELLO, 0, { ...HELLO_BODY, ...this.#settings.login });
  }

  get canSend(): boolean {
    return this.isOpen && this.#freeCount > 0;
  }

  send(kind: Kind, key: number, startMs: number): void {
    const slot = this.#free[--this.#freeCount]!;
    this.#kinds[slot] = kind;
    this.#keys[slot] = key;
    this.#starts[slot] = startMs;
    const { payload, r } = this.#settings;
    if (kind === READ || kind === SWAP) writeGet(this.outbox!, slot + 1, payload.key(key), r, 0, false);
    else if (kind === WRITE)
      writeSet(this.outbox!, slot + 1, payload.key(key), payload.value(key), this.#setFields);
    else this.#increment(slot);
  }

  #increment(slot: number): void {
    const key = this.#payload.counter(this.#keys[slot]!);
    const body =
      this.#kinds[slot] === INCREMENT ? INCREMENT_BODY : { ...INCREMENT_BODY, ...this.#ids.open(slot, key) };
    writeBody(this.outbox!, CHANGE, slot + 1, body, key);
  }

  onData(bytes: Uint8Array): void {
    this.#nowMs = this.#clock.monotonicMs();
    this.#decoder.push(bytes);
  }

  onFrame(frame: Frame): void {
    if (!this.isOpen) {
      this.#onHandshake(frame);
      return;
    }
    const slot = frame.id - 1;
    if (slot < 0 || slot >= this.#kinds.length || this.#kinds[slot] === FREE) {
      this.#drop(indefinite('PROTOCOL', `${this.address} replied to unknown request ${frame.id}`));
      return;
    }
    const kind = this.#kinds[slot] as Kind;
    if (kind === SWAP && this.#swap(frame, slot)) return;
    if (kind === INCREMENT_ONCE && this.#ids.close(slot, frameBody(frame))) return this.#increment(slot);
    const problem = this.#problemOf(frame, kind, this.#keys[slot]!);
    this.#release(slot);
    if (problem === undefined) this.owner?.onSuccess(this, kind, this.#starts[slot]!, this.#nowMs);
    else this.owner?.onFailure(this, this.#keys[slot]!, problem, this.#nowMs);
  }

  onRefused(error: KvError): void {
    this.#drop(error);
  }

  #onHandshake(frame: Frame): void {
    if (frame.type === WELCOME) {
      this.#ids.readClock(frameBody(frame) ?? {});
      this.markOpen();
      return;
    }
    const body = frameBody(frame);
    const message = (body && stringField(body, 'message')) ?? 'the server does not use the Quoral protocol';
    this.#drop(parseError(body) ?? indefinite('PROTOCOL', message));
  }

  /** Goes on with a swap that is not at its end: writes what was read, or reads again when somebody was faster. */
  #swap(frame: Frame, slot: number): boolean {
    const key = this.#keys[slot]!;
    const { payload, r } = this.#settings;
    if (frame.type === VALUE && payload.problemOf(frame, key) === undefined) {
      const version = [readU64(frame.view, frame.bodyStart), frame.view.getUint32(frame.bodyStart + 8)];
      const body = { op: 'set', value: payload.value(key), if: version };
      writeBody(this.outbox!, CHANGE, slot + 1, body, payload.key(key));
      return true;
    }
    if (frame.type !== RESULT || frameBody(frame)?.done !== false) return false;
    writeGet(this.outbox!, slot + 1, payload.key(key), r, 0, false);
    return true;
  }

  /** What is wrong with the answer, as an error code; undefined when it is the right one. */
  #problemOf(frame: Frame, kind: Kind, key: number): string | undefined {
    if ((kind === READ || kind === SWAP) && frame.type === VALUE) return this.#payload.problemOf(frame, key);
    if (kind === WRITE && frame.type === DONE) return undefined;
    if ((kind === INCREMENT || kind === INCREMENT_ONCE) && frame.type === RESULT)
      return INTEGER.test(String(frameBody(frame)?.value)) ? undefined : 'WRONG_VALUE';
    if (kind === SWAP && frame.type === RESULT)
      return frameBody(frame)?.done === true ? undefined : 'PROTOCOL';
    if ((kind === READ || kind === SWAP) && frame.type === ABSENT) return 'ABSENT';
    if (frame.type !== ERROR) return 'PROTOCOL';
    const body = frameBody(frame);
    return (body && stringField(body, 'code')) ?? 'PROTOCOL';
  }

  #release(slot: number): void {
    this.#kinds[slot] = FREE;
    this.#free[this.#freeCount++] = slot;
  }

  protected failPending(): void {
    const nowMs = this.#clock.monotonicMs();
    for (let slot = 0; slot < this.#kinds.length; slot++) {
      if (this.#kinds[slot] === FREE) continue;
      this.owner?.onFailure(this, this.#keys[slot]!, 'CONNECTION_LOST', nowMs);
    }
  }

  #drop(error: Error): void {
    this.#decoder.stop();
    this.abort(error);
  }
}

export function openConnections(
  addresses: readonly Address[],
  count: number,
  settings: ConnectionSettings,
): Promise<LoadConnection[]> {
  return openEach(addresses, count, (address) => new LoadConnection(address, settings));
}
