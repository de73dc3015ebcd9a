/**
 * Sends load over the native protocol directly, because the client library's promises would cost more than the requests.
 *
 * Each request in flight has an entry in typed arrays, and its frame id is the entry's index + 1, so a get or set allocates
 * nothing. Every response is checked, and a wrong one counts as a failure.
 */

import { readU64 } from '../../src/base/bytes.ts';
import { indefinite, type KvError } from '../../src/base/errors.ts';
import { parseError } from '../../src/client/transport/connection-errors.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { Address, Connection } from '../../src/ports/network.ts';
import { frameBody, stringField, writeBody } from '../../src/wire/body.ts';
import { type SetFields, writeGet, writeSet } from '../../src/wire/client-messages.ts';
import type { Frame } from '../../src/wire/frame.ts';
import { FrameDecoder, type FrameHandler } from '../../src/wire/frame-decoder.ts';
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
} from '../../src/wire/message-type.ts';
import { Outbox } from '../../src/wire/outbox.ts';
import { CLIENT_HELLO_FLAGS } from '../../src/wire/previous-release.ts';
import type { Payload } from '../load/payload.ts';
import { COMPARE_AND_SET, INCREMENT, INCREMENT_WITH_ID, type Kind, READ, WRITE } from '../load/workload.ts';
import type { ConnectionSettings, DrivenConnection } from './connection.ts';
import { ClientConnection, openEach } from './connection.ts';
import { RequestIds } from './request-ids.ts';

/** The first message of every connection. */
export const HELLO_BODY = {
  protocol: PROTOCOL_VERSION,
  role: 'client',
  software: 'quoral-bench',
  ...CLIENT_HELLO_FLAGS,
};

const FREE = 0;
const INCREMENT_BODY = { op: 'increment' };
const INTEGER = /^-?\d+$/;

export class NativeConnection extends ClientConnection implements DrivenConnection, FrameHandler {
  readonly #settings: ConnectionSettings;
  readonly #clock: Clock;
  readonly #payload: Payload;
  readonly #setFields: SetFields;
  readonly #ids: RequestIds;
  readonly #decoder = new FrameDecoder(this);

  readonly #kinds: Uint8Array;
  readonly #keys: Uint32Array;
  readonly #starts: Float64Array;
  /** A stack of free entries; the first `#freeCount` are valid. */
  readonly #free: Uint32Array;
  #freeCount: number;
  /** The arrival time of the current chunk. The clock is read once per chunk, not per frame. */
  #nowMs = 0;

  constructor(address: Address, settings: ConnectionSettings) {
    super(address, settings.network);
    this.#settings = settings;
    this.#clock = settings.clock;
    this.#ids = new RequestIds(settings.clock);
    this.#payload = settings.payload;
    this.#setFields = { w: settings.w, budgetMs: 0, expiry: settings.ttlMs ?? 0, absolute: false };
    this.#kinds = new Uint8Array(settings.pipeline);
    this.#keys = new Uint32Array(settings.pipeline);
    this.#starts = new Float64Array(settings.pipeline);
    this.#free = Uint32Array.from({ length: settings.pipeline }, (_, entry) => entry);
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
    const entry = this.#free[--this.#freeCount]!;
    this.#kinds[entry] = kind;
    this.#keys[entry] = key;
    this.#starts[entry] = startMs;
    const { payload, r } = this.#settings;
    if (kind === READ || kind === COMPARE_AND_SET)
      writeGet(this.outbox!, entry + 1, payload.key(key), r, 0, false);
    else if (kind === WRITE)
      writeSet(this.outbox!, entry + 1, payload.key(key), payload.value(key), this.#setFields);
    else this.#increment(entry);
  }

  #increment(entry: number): void {
    const key = this.#payload.counter(this.#keys[entry]!);
    const body =
      this.#kinds[entry] === INCREMENT
        ? INCREMENT_BODY
        : { ...INCREMENT_BODY, ...this.#ids.open(entry, key) };
    writeBody(this.outbox!, CHANGE, entry + 1, body, key);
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
    const entry = frame.id - 1;
    if (entry < 0 || entry >= this.#kinds.length || this.#kinds[entry] === FREE) {
      this.#drop(indefinite('PROTOCOL', `${this.address} replied to unknown request ${frame.id}`));
      return;
    }
    const kind = this.#kinds[entry] as Kind;
    if (kind === COMPARE_AND_SET && this.#swap(frame, entry)) return;
    if (kind === INCREMENT_WITH_ID && this.#ids.close(entry, frameBody(frame))) return this.#increment(entry);
    const problem = this.#problemOf(frame, kind, this.#keys[entry]!);
    this.#release(entry);
    if (problem === undefined) this.owner?.onSuccess(this, kind, this.#starts[entry]!, this.#nowMs);
    else this.owner?.onFailure(this, this.#keys[entry]!, problem, this.#nowMs);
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

  /** Continues a compare-and-set: writes after the read, or reads again after a conflict. Returns false once it has ended. */
  #swap(frame: Frame, entry: number): boolean {
    const key = this.#keys[entry]!;
    const { payload, r } = this.#settings;
    if (frame.type === VALUE && payload.problemOf(frame, key) === undefined) {
      const version = [readU64(frame.view, frame.bodyStart), frame.view.getUint32(frame.bodyStart + 8)];
      const body = { op: 'set', value: payload.value(key), if: version };
      writeBody(this.outbox!, CHANGE, entry + 1, body, payload.key(key));
      return true;
    }
    if (frame.type !== RESULT || frameBody(frame)?.done !== false) return false;
    writeGet(this.outbox!, entry + 1, payload.key(key), r, 0, false);
    return true;
  }

  /** An error code, or undefined for a correct response. */
  #problemOf(frame: Frame, kind: Kind, key: number): string | undefined {
    if ((kind === READ || kind === COMPARE_AND_SET) && frame.type === VALUE)
      return this.#payload.problemOf(frame, key);
    if (kind === WRITE && frame.type === DONE) return undefined;
    if ((kind === INCREMENT || kind === INCREMENT_WITH_ID) && frame.type === RESULT)
      return INTEGER.test(String(frameBody(frame)?.value)) ? undefined : 'WRONG_VALUE';
    if (kind === COMPARE_AND_SET && frame.type === RESULT)
      return frameBody(frame)?.done === true ? undefined : 'PROTOCOL';
    if ((kind === READ || kind === COMPARE_AND_SET) && frame.type === ABSENT) return 'ABSENT';
    if (frame.type !== ERROR) return 'PROTOCOL';
    const body = frameBody(frame);
    return (body && stringField(body, 'code')) ?? 'PROTOCOL';
  }

  #release(entry: number): void {
    this.#kinds[entry] = FREE;
    this.#free[this.#freeCount++] = entry;
  }

  protected failPending(): void {
    const nowMs = this.#clock.monotonicMs();
    for (let entry = 0; entry < this.#kinds.length; entry++) {
      if (this.#kinds[entry] === FREE) continue;
      this.owner?.onFailure(this, this.#keys[entry]!, 'CONNECTION_LOST', nowMs);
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
): Promise<NativeConnection[]> {
  return openEach(addresses, count, (address) => new NativeConnection(address, settings));
}
