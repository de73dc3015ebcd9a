/**
 * A minimal gRPC client: unary calls over cleartext HTTP/2 (RFC 9113).
 *
 * The load generator shares its cores with the servers, so a costly client would lower etcd's results. Like `connection.ts` for
 * Quoral, this client therefore writes frames directly, and sends everything from one event-loop turn in one write.
 *
 * It does not decode response headers. A gRPC server sends the message of a unary call only on success, so a stream that ends
 * with one complete message succeeded, and any other stream failed. A request must fit in one DATA frame.
 */
import { latin1Bytes, setU32At, u32At } from '../../src/base/bytes.ts';
import { assert } from '../../src/base/errors.ts';
import type { Address, Connection, Network } from '../../src/ports/network.ts';
import { type Flusher, Outbox } from '../../src/wire/outbox.ts';
import { ClientConnection } from './connection.ts';

const PREFACE = latin1Bytes('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const FRAME_HEADER_BYTES = 9;
const FRAME_PAYLOAD_BYTES_MAX = 16_384;
/** A compression flag and a 32-bit length precede each gRPC message. */
const MESSAGE_PREFIX_BYTES = 5;

const DATA = 0;
const HEADERS = 1;
const RST_STREAM = 3;
const SETTINGS = 4;
const PING = 6;
const GOAWAY = 7;
const WINDOW_UPDATE = 8;

const END_STREAM = 1;
const ACK = 1;
const END_HEADERS = 4;

const INITIAL_WINDOW_BYTES = 65_535;
/** Added to the connection's receive window at the start, and again whenever half of it is used. */
const RECEIVE_WINDOW_BYTES = 2 ** 24;

/** HPACK (RFC 7541). Indexes 3 and 6 of the static table are `:method: POST` and `:scheme: http`. */
const INDEXED = 0x80;
const LITERAL_WITH_INDEXING = 0x40;
const POST_OVER_HTTP = [INDEXED | 3, INDEXED | 6];
const FIRST_DYNAMIC_INDEX = 62;

const EMPTY = new Uint8Array(0);

/** The response message, or the reason why there is none. */
export type GrpcOutcome = Uint8Array | 'GRPC_ERROR' | 'CONNECTION_LOST';

export interface GrpcSettings {
  readonly network: Network;
  readonly flusher: Flusher;
}

interface Call {
  readonly method: string;
  readonly request: Uint8Array;
  readonly onOutcome: (outcome: GrpcOutcome) => void;
  response: Uint8Array;
}

export class GrpcConnection extends ClientConnection {
  readonly #settings: GrpcSettings;
  readonly #headers: HeaderEncoder;
  /** By stream id. */
  readonly #inFlight = new Map<number, Call>();
  /** Calls that wait for room in the connection's send window. */
  readonly #queued: Call[] = [];
  #nextStreamId = 1;
  #sendWindowBytes = INITIAL_WINDOW_BYTES;
  #receivedBytes = 0;
  #partialFrame: Uint8Array = EMPTY;

  constructor(address: Address, settings: GrpcSettings) {
    super(address, settings.network);
    this.#settings = settings;
    this.#headers = new HeaderEncoder(address);
  }

  /** Only while {@link isOpen}. `request` must not change afterwards; `onOutcome` is called exactly once. */
  call(method: string, request: Uint8Array, onOutcome: (outcome: GrpcOutcome) => void): void {
    assert(MESSAGE_PREFIX_BYTES + request.length <= FRAME_PAYLOAD_BYTES_MAX, 'the request fits in one frame');
    this.#queued.push({ method, request, onOutcome, response: EMPTY });
    this.#sendQueued();
  }

  onData(chunk: Uint8Array): void {
    const bytes = this.#partialFrame.length === 0 ? chunk : concat(this.#partialFrame, chunk);
    let at = 0;
    while (!this.isClosed && bytes.length - at >= FRAME_HEADER_BYTES) {
      const end = at + FRAME_HEADER_BYTES + (u32At(bytes, at) >>> 8);
      if (end > bytes.length) break;
      const payload = bytes.subarray(at + FRAME_HEADER_BYTES, end);
      this.#onFrame(bytes[at + 3]!, bytes[at + 4]!, u32At(bytes, at + 5), payload);
      at = end;
    }
    this.#partialFrame = at === bytes.length ? EMPTY : concat(EMPTY, bytes.subarray(at));
  }

  /** The connection is open once the server's SETTINGS arrive. */
  protected onConnect(socket: Connection): void {
    this.outbox = new Outbox(socket, this.#settings.flusher);
    const at = this.outbox.reserve(PREFACE.length);
    this.outbox.bytes.set(PREFACE, at);
    this.#writeFrame(SETTINGS, 0, 0, EMPTY);
    this.#growReceiveWindow(RECEIVE_WINDOW_BYTES);
  }

  protected failPending(): void {
    const calls = [...this.#inFlight.values(), ...this.#queued.splice(0)];
    this.#inFlight.clear();
    for (const call of calls) call.onOutcome('CONNECTION_LOST');
  }

  #onFrame(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    switch (type) {
      case DATA:
        return this.#onResponseBytes(streamId, payload);
      case HEADERS:
        if (flags & END_STREAM) this.#finish(streamId, true);
        return;
      case RST_STREAM:
        return this.#finish(streamId, false);
      case SETTINGS:
        if (!(flags & ACK)) this.#onSettings();
        return;
      case PING:
        if (!(flags & ACK)) this.#writeFrame(PING, ACK, 0, payload);
        return;
      case GOAWAY:
        // Unlike close(), this keeps the owner, which must learn of the lost calls.
        this.isOpen = false;
        this.isClosed = true;
        return this.socket?.destroy();
      case WINDOW_UPDATE:
        // Stream windows need no accounting: a single frame is smaller than their initial size.
        if (streamId === 0) this.#sendWindowBytes += u32At(payload, 0);
        return this.#sendQueued();
    }
  }

  #onSettings(): void {
    this.#writeFrame(SETTINGS, ACK, 0, EMPTY);
    this.markOpen();
  }

  #onResponseBytes(streamId: number, payload: Uint8Array): void {
    const call = this.#inFlight.get(streamId);
    if (call !== undefined) call.response = concat(call.response, payload);
    this.#receivedBytes += payload.length;
    if (this.#receivedBytes < RECEIVE_WINDOW_BYTES / 2) return;
    this.#growReceiveWindow(this.#receivedBytes);
    this.#receivedBytes = 0;
  }

  #finish(streamId: number, hasTrailers: boolean): void {
    const call = this.#inFlight.get(streamId);
    if (call === undefined) return;
    this.#inFlight.delete(streamId);
    const { response } = call;
    const length = response.length - MESSAGE_PREFIX_BYTES;
    const isComplete = hasTrailers && length >= 0 && response[0] === 0 && u32At(response, 1) === length;
    call.onOutcome(isComplete ? response.subarray(MESSAGE_PREFIX_BYTES) : 'GRPC_ERROR');
  }

  #sendQueued(): void {
    for (let call = this.#queued[0]; call !== undefined; call = this.#queued[0]) {
      const size = MESSAGE_PREFIX_BYTES + call.request.length;
      if (size > this.#sendWindowBytes) return;
      this.#sendWindowBytes -= size;
      this.#queued.shift();
      const streamId = this.#nextStreamId;
      this.#nextStreamId += 2;
      this.#inFlight.set(streamId, call);
      this.#writeFrame(HEADERS, END_HEADERS, streamId, this.#headers.encode(call.method));
      const at = this.#beginFrame(DATA, END_STREAM, streamId, size);
      const { bytes } = this.outbox!;
      bytes[at] = 0;
      setU32At(bytes, at + 1, call.request.length);
      bytes.set(call.request, at + MESSAGE_PREFIX_BYTES);
    }
  }

  #growReceiveWindow(byBytes: number): void {
    const at = this.#beginFrame(WINDOW_UPDATE, 0, 0, 4);
    setU32At(this.outbox!.bytes, at, byBytes);
  }

  #writeFrame(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    const at = this.#beginFrame(type, flags, streamId, payload.length);
    this.outbox!.bytes.set(payload, at);
  }

  /** Writes a frame header, and returns the offset of the payload in the outbox. */
  #beginFrame(type: number, flags: number, streamId: number, payloadBytes: number): number {
    const at = this.outbox!.reserve(FRAME_HEADER_BYTES + payloadBytes);
    const { bytes } = this.outbox!;
    setU32At(bytes, at, (payloadBytes << 8) | type);
    bytes[at + 4] = flags;
    setU32At(bytes, at + 5, streamId);
    return at + FRAME_HEADER_BYTES;
  }
}

/**
 * Encodes request headers through HPACK's dynamic table, as gRPC libraries do, so that the server parses one byte per header.
 * The few short headers never fill the table, and each length fits in one byte.
 */
class HeaderEncoder {
  readonly #authority: string;
  /** The header values in the server's dynamic table, newest first. */
  readonly #table: string[] = [];

  constructor(authority: string) {
    this.#authority = authority;
  }

  encode(method: string): Uint8Array {
    const block = [...POST_OVER_HTTP];
    this.#append(block, ':path', method);
    this.#append(block, ':authority', this.#authority);
    this.#append(block, 'content-type', 'application/grpc');
    this.#append(block, 'te', 'trailers');
    return new Uint8Array(block);
  }

  #append(block: number[], name: string, value: string): void {
    const position = this.#table.indexOf(value);
    if (position >= 0) {
      block.push(INDEXED | (FIRST_DYNAMIC_INDEX + position));
      return;
    }
    this.#table.unshift(value);
    block.push(LITERAL_WITH_INDEXING, name.length, ...latin1Bytes(name), value.length, ...latin1Bytes(value));
  }
}

/** Always copies, because the network reuses its read buffer. `Buffer.concat` allocates from a pool. */
function concat(first: Uint8Array, second: Uint8Array): Uint8Array {
  return Buffer.concat([first, second]);
}
