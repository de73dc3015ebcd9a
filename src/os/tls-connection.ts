/** The connection port on a TLS socket whose handshake is complete. */
import type { OnReadOpts, Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { ConnectionHandler } from '../ports/network.ts';
import { forwardData, TcpConnection } from './tcp-connection.ts';
import { useStaticReads } from './tls/static-reads.ts';

/** The `tls-exporter` channel binding of RFC 9266. */
const BINDING_LABEL = 'EXPORTER-Channel-Binding';
const BINDING_BYTES = 32;
/** Writes count as taken while less than this is buffered. It is at least Node's high-water mark, so 'drain' follows otherwise. */
const TAKEN_BYTES_MAX = 64 * 1024;
/** A write is encrypted into a copy at once, so shared bytes are written in slices as the socket drains. */
const SLICE_BYTES = 256 * 1024;

export class TlsConnection extends TcpConnection {
  channelBinding: Uint8Array | undefined;
  /** The rest of the shared bytes, and the writes behind them. While it is not empty, a 'drain' is due. */
  readonly #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  /** Node's own TLS socket, when idle, has consumed an array by the time `write` returns. Other runtimes may keep it. */
  #isNative = false;

  override open(socket: Socket, handler: ConnectionHandler): void {
    const binding = (socket as TLSSocket).exportKeyingMaterial(BINDING_BYTES, BINDING_LABEL, Buffer.alloc(0));
    this.channelBinding = new Uint8Array(binding);
    forwardData(socket, handler);
    super.open(socket, handler);
  }

  /** Makes the open connection read into a static buffer, if the runtime allows it. */
  readInto(reads: OnReadOpts): void {
    this.#isNative = useStaticReads(this.socket!, reads);
  }

  /** Callers wait for `onDrain` while this is above 0, so the small writes that end without one do not count. */
  override get bufferedBytes(): number {
    return this.socket?.writableNeedDrain === true ? this.socket.writableLength + this.#queuedBytes : 0;
  }

  /**
   * A TLS write never completes synchronously, even if the kernel takes it all. Reporting each as not taken would make
   * the caller allocate a new buffer and count as congested after every flush, so small writes are taken, and copied
   * if they must wait.
   */
  override write(bytes: Uint8Array): boolean {
    const { socket } = this;
    // An empty write makes Node decrypt pending input at once, over the bytes that a handler is still reading.
    if (socket === undefined || socket.destroyed || bytes.length === 0) return true;
    if (this.#queue.length > 0) return this.#enqueue(bytes);
    const { writableLength } = socket;
    const isTaken = writableLength + bytes.length < TAKEN_BYTES_MAX;
    const isKept = writableLength > 0 || !this.#isNative;
    socket.write(isTaken && isKept ? Buffer.from(bytes) : bytes);
    return isTaken;
  }

  writeShared(bytes: Uint8Array): boolean {
    const isSmall = bytes.length <= SLICE_BYTES && this.bufferedBytes === 0;
    if (isSmall || this.socket?.writable !== true) return this.write(bytes);
    this.#enqueue(bytes);
    this.#writeSlices();
    return false;
  }

  override end(): void {
    for (const bytes of this.#queue.splice(0)) this.socket?.write(bytes);
    this.#queuedBytes = 0;
    super.end();
  }

  protected override onDrain(handler: ConnectionHandler): void {
    this.#writeSlices();
    if (this.bufferedBytes === 0) handler.onDrain();
  }

  #enqueue(bytes: Uint8Array): false {
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    return false;
  }

  #writeSlices(): void {
    const [socket, queue] = [this.socket!, this.#queue];
    while (queue.length > 0 && !socket.writableNeedDrain) {
      const slice = queue[0]!.subarray(0, SLICE_BYTES);
      if (slice.length === queue[0]!.length) queue.shift();
      else queue[0] = queue[0]!.subarray(SLICE_BYTES);
      this.#queuedBytes -= slice.length;
      socket.write(slice);
    }
  }
}
