/** The connection port on a TCP socket. */
import type { Socket } from 'node:net';
import type { Address, Connection, ConnectionHandler, Refusals } from '../ports/network.ts';

/** Idle time before TCP keep-alive probes start, so that a vanished peer does not hold a descriptor forever. */
const KEEP_ALIVE_MS = 60_000;
/** How long a half-closed connection lasts if the remote side keeps sending. Closing at once would reset it before it reads our last bytes. */
const SENDING_LINGER_MS = 2000;

export class TcpConnection implements Connection {
  readonly remote: Address;
  readonly refusal: Refusals['refusal'];
  readonly peerRefusal: Refusals['peerRefusal'];
  readonly #lingerMs: number;
  protected socket: Socket | undefined;

  constructor(remote: Address, lingerMs: number, { refusal, peerRefusal }: Refusals = {}) {
    this.refusal = refusal;
    this.peerRefusal = peerRefusal;
    this.remote = remote;
    this.#lingerMs = lingerMs;
  }

  open(socket: Socket, handler: ConnectionHandler): void {
    this.socket = socket;
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
    let failure: Error | undefined;
    socket.on('error', (error) => {
      failure = error;
    });
    socket.on('drain', () => this.onDrain(handler));
    const onEnd = (): void => {
      // A socket that delivers 'data' events reads ahead, and reports the end while its handler still holds back input.
      if (socket.isPaused()) socket.once('resume', onEnd);
      else if (handler.onEnd === undefined) socket.end();
      else handler.onEnd();
    };
    socket.once('end', onEnd);
    socket.once('close', () => handler.onClose(failure));
    socket.resume();
  }

  protected onDrain(handler: ConnectionHandler): void {
    handler.onDrain();
  }

  get local(): Address | undefined {
    const { localAddress, localPort } = this.socket ?? {};
    // A listener on `[::]` reports the connections of IPv4 clients with a mapped address.
    const host = localAddress?.replace(/^::ffff:(?=\d+\.)/, '');
    return host && `${host.includes(':') ? `[${host}]` : host}:${localPort}`;
  }

  get bufferedBytes(): number {
    return this.socket?.writableLength ?? 0;
  }

  get unsentMark(): number {
    return unsentMarkOf(this.socket);
  }

  write(bytes: Uint8Array): boolean {
    const socket = this.socket;
    if (socket === undefined || socket.destroyed) return true;
    socket.write(bytes);
    // The kernel usually accepts all bytes immediately. Only then may the caller reuse the array.
    return socket.writableLength === 0;
  }

  pause(): void {
    this.socket?.pause();
  }

  resume(): void {
    this.socket?.resume();
  }

  end(): void {
    const socket = this.socket;
    if (socket === undefined || socket.writableEnded) return;
    // The inactivity timeout never fires while the remote side keeps sending, so also set a deadline once our data is
    // flushed.
    socket.once('finish', () => {
      const timer = setTimeout(() => this.destroy(), this.#lingerMs);
      const { bytesRead } = socket;
      const check = setInterval(() => {
        if (socket.bytesRead > bytesRead) this.destroy();
      }, SENDING_LINGER_MS);
      socket.once('close', () => {
        clearTimeout(timer);
        clearInterval(check);
      });
    });
    socket.end();
    socket.setTimeout(this.#lingerMs, () => this.destroy());
  }

  destroy(): void {
    this.socket?.destroy();
  }
}

/** Delivers a socket's input from 'data' events, for sockets that cannot read into the static buffer. */
export function forwardData(socket: Socket, handler: ConnectionHandler): void {
  socket.on('data', (bytes: Buffer) => {
    if (!socket.destroyed) handler.onData(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
  });
}

interface WriteQueue {
  readonly writeQueueSize?: number;
  /** The TCP handle under a TLS handle. */
  readonly _parent?: WriteQueue | null;
}

/** A TLS handle's queue shrinks only when a whole TCP write completes, so the TCP handle's queue counts too. */
export function unsentMarkOf(socket: Socket | undefined): number {
  const { _handle: handle } = (socket ?? {}) as { _handle?: WriteQueue | null };
  return (handle?.writeQueueSize ?? 0) + (handle?._parent?.writeQueueSize ?? 0);
}
