/**
 * Makes an open TLS socket decrypt into a static buffer, which saves an ArrayBuffer and a stream event per record.
 *
 * Node ignores its `onread` option when TLS wraps an existing socket, so this sets the private fields behind that
 * option. A runtime that lacks them keeps emitting 'data' events.
 */
import type { OnReadOpts, Socket } from 'node:net';
import { Duplex } from 'node:stream';

interface SocketInternals {
  readonly _handle?: { useUserBuffer?(buffer: Uint8Array): void } | null;
  [field: symbol]: unknown;
}

/**
 * The caller must also forward 'data' events. Node decrypts all received records even after `pause()`, and those wait
 * in the stream, which keeps them in order and ahead of its end.
 * @returns false if the runtime's sockets are not the known ones, in which case nothing has changed.
 */
export function useStaticReads(socket: Socket, reads: OnReadOpts): boolean {
  const buffer = reads.buffer as Uint8Array;
  const internals = socket as unknown as SocketInternals;
  const fields = Object.getOwnPropertySymbols(socket);
  const [bufferField, callbackField] = ['kBuffer', 'kBufferCb'].map((name) =>
    fields.find((field) => field.description === name && internals[field] === null),
  );
  if (!bufferField || !callbackField || internals._handle?.useUserBuffer === undefined) return false;
  internals._handle.useUserBuffer(buffer);
  internals[bufferField] = buffer;
  internals[callbackField] = (byteCount: number): boolean => {
    if (socket.readableFlowing && socket.readableLength === 0) return reads.callback(byteCount, buffer);
    return socket.push(Buffer.from(buffer.subarray(0, byteCount)));
  };
  // With `onread`, the socket's own `read` restarts reading however much input waits in the stream.
  socket.read = Duplex.prototype.read;
  return true;
}
