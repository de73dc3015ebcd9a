/**
 * A plaintext connection that writes straight to its socket's descriptor while the socket has nothing queued. A write through the stream
 * also allocates a request, two views and a callback for the next tick.
 */
import { writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { TcpConnection } from './tcp-connection.ts';

/** Other runtimes imitate Node's handles, without their descriptors. */
const HAS_DESCRIPTORS = process.versions.bun === undefined && process.versions.deno === undefined;

export class DirectConnection extends TcpConnection {
  /** −1 if the handle has none, as on Windows. */
  #fd: number | undefined;

  tryWrite(bytes: Uint8Array, length: number): number {
    const { socket } = this;
    // A socket stops being writable before its descriptor is closed and can be reused.
    if (socket?.writable !== true || socket.connecting || socket.writableLength > 0) return 0;
    this.#fd ??= descriptorOf(socket);
    if (this.#fd < 0) return 0;
    try {
      return writeSync(this.#fd, bytes, 0, length);
    } catch {
      // The caller writes through the stream, which waits for room or reports the failure.
      return 0;
    }
  }
}

function descriptorOf(socket: Socket): number {
  const fd = (socket as { _handle?: { fd?: unknown } | null })._handle?.fd;
  return HAS_DESCRIPTORS && typeof fd === 'number' ? fd : -1;
}
