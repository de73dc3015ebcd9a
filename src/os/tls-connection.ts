/**
 * The connection port on a TLS socket whose handshake is complete.
 *
 * Input comes from 'data' events. Node ignores `onread` on accepted TLS sockets, and on outgoing ones it delivers reads
 * after `pause()`.
 */
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { ConnectionHandler } from '../ports/network.js';
import { forwardData, TcpConnection } from './tcp-connection.js';

/** The `tls-exporter` channel binding of RFC 9266. */
const BINDING_LABEL = 'EXPORTER-Channel-Binding';
const BINDING_BYTES = 32;
/** Writes count as taken while less than this is buffered. It is at least Node's high-water mark, so 'drain' follows otherwise. */
const TAKEN_BYTES_MAX = 64 * 1024;

interface WriteQueue {
  readonly writeQueueSize?: number;
  /** The TCP handle under a TLS handle. */
  readonly _parent?: WriteQueue | null;
}

export class TlsConnection extends TcpConnection {
  channelBinding: Uint8Array | undefined;

  override open(socket: Socket, handler: ConnectionHandler): void {
    const binding = (socket as TLSSocket).exportKeyingMaterial(BINDING_BYTES, BINDING_LABEL, Buffer.alloc(0));
    this.channelBinding = new Uint8Array(binding);
    forwardData(socket, handler);
    super.open(socket, handler);
  }

  /** Callers wait for `onDrain` while this is above 0, so the small writes that end without one do not count. */
  override get bufferedBytes(): number {
    return this.socket?.writableNeedDrain === true ? this.socket.writableLength : 0;
  }

  /** The TLS handle's queue shrinks only when a whole TCP write completes, so the TCP handle's queue counts too. */
  override get unsentMark(): number {
    const { _handle: handle } = (this.socket ?? {}) as { _handle?: WriteQueue | null };
    return (handle?.writeQueueSize ?? 0) + (handle?._parent?.writeQueueSize ?? 0);
  }

  /**
   * A TLS write never completes synchronously, even if the kernel takes it all. Reporting each as not taken would make
   * the caller allocate a new buffer and count as congested after every flush, so small writes are copied instead.
   */
  override write(bytes: Uint8Array): boolean {
    const { socket } = this;
    if (socket === undefined || socket.destroyed) return true;
    const isTaken = socket.writableLength + bytes.length < TAKEN_BYTES_MAX;
    socket.write(isTaken ? Buffer.from(bytes) : bytes);
    return isTaken;
  }
}
