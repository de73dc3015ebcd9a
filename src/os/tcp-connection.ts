/** The connection port on a TCP socket. */
import type { Socket } from 'node:net';
import type { Address, Connection, ConnectionHandler, Refusals } from '../ports/network.ts';

/** Idle time before TCP keep-alive probes start, so that a vanished peer does not hold a descriptor forever. */
const KEEP_ALIVE_MS = 60_000;
/** How long a half-closed connection lasts if the remote side keeps sending. Closing at once would reset it before it reads our last bytes. */
const SENDING_LINGER_MS = 2000;
/** A write fails with one of these once the remote side has closed. What it had sent can still be read. */
const RESET_CODES: readonly unknown[] = ['EPIPE', 'ECONNRESET'];

type OnWritten = (error?: NodeJS.ErrnoException | null) => void;

export class TcpConnection implements Connection {
  readonly remote: Address;
  readonly refusal: Refusals['refusal'];
  readonly peerRefusal: Refusals['peerRefusal'];
  readonly #lingerMs: number;
  protected socket: Socket | undefined;
  #handler: ConnectionHandler | undefined;
  #failure: Error | undefined;
  /** Set by {@link readToEnd}. */
  #onBroken: (() => void) | undefined;
  #isBroken = false;
  #isPaused = false;
  /** No further input matters: the remote side has sent it all, or the owner has ended the connection. */
  #hasEnded = false;
  #isDestroyed = false;
  /** The socket has closed, and the handler has not been told. */
  #owesClose = false;

  constructor(remote: Address, lingerMs: number, { refusal, peerRefusal }: Refusals = {}) {
    this.refusal = refusal;
    this.peerRefusal = peerRefusal;
    this.remote = remote;
    this.#lingerMs = lingerMs;
  }

  open(socket: Socket, handler: ConnectionHandler): void {
    this.socket = socket;
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
    this.#handler = handler;
    socket.on('error', (error) => {
      this.#failure = error;
    });
    socket.on('drain', () => this.onDrain(handler));
    const onEnd = (): void => {
      // A socket that delivers 'data' events reads ahead, and reports the end while its handler still holds back input.
      if (socket.isPaused()) return void socket.once('resume', onEnd);
      this.#hasEnded = true;
      if (this.#isBroken) this.destroy();
      else if (handler.onEnd === undefined) socket.end();
      else handler.onEnd();
    };
    socket.once('end', onEnd);
    socket.once('close', () => {
      this.#owesClose = true;
      this.#deliverClose();
    });
    socket.resume();
  }

  /** Node destroys a socket whose write fails, and the kernel then discards its input. So the socket does not learn of a reset that way. */
  readToEnd(onBroken: () => void): void {
    const socket = this.socket!;
    const { _write: write, _writev: writev } = socket;
    const hideReset =
      (onWritten: OnWritten): OnWritten =>
      (error) => {
        if (socket.destroyed || !RESET_CODES.includes(error?.code)) return onWritten(error);
        this.#failure = error!;
        this.#break();
        onWritten();
      };
    this.#onBroken = onBroken;
    socket._write = (chunk, encoding, onWritten) =>
      this.#isBroken ? onWritten() : write.call(socket, chunk, encoding, hideReset(onWritten));
    socket._writev = (chunks, onWritten) =>
      this.#isBroken ? onWritten() : writev!.call(socket, chunks, hideReset(onWritten));
  }

  #break(): void {
    if (this.#isBroken) return;
    this.#isBroken = true;
    process.nextTick(() => (this.#hasEnded || this.#isDestroyed ? this.destroy() : this.#onBroken!()));
  }

  /** A socket that reads ahead may have input in its stream when it closes. */
  #deliverClose(): void {
    const handler = this.#handler!;
    while (this.#owesClose && this.#onBroken !== undefined && !this.#hasEnded && !this.#isDestroyed) {
      if (this.#isPaused) return this.#break();
      const bytes: Buffer | null = this.socket!.read();
      if (bytes === null) break;
      handler.onData(viewOf(bytes));
    }
    if (!this.#owesClose) return;
    this.#owesClose = false;
    handler.onClose(this.#failure);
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
    this.#isPaused = true;
    this.socket?.pause();
  }

  resume(): void {
    this.#isPaused = false;
    // A destroyed socket that flows discards the input in its stream.
    if (this.socket?.destroyed === false) this.socket.resume();
    else if (this.#owesClose) process.nextTick(() => this.#deliverClose());
  }

  end(): void {
    const socket = this.socket;
    if (this.#isBroken) return this.destroy();
    if (socket === undefined || socket.writableEnded) return;
    this.#hasEnded = true;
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
    this.#isDestroyed = true;
    this.socket?.destroy();
    if (this.#owesClose) process.nextTick(() => this.#deliverClose());
  }
}

/** Delivers a socket's input from 'data' events, for sockets that cannot read into the static buffer. */
export function forwardData(socket: Socket, handler: ConnectionHandler): void {
  socket.on('data', (bytes: Buffer) => {
    if (!socket.destroyed) handler.onData(viewOf(bytes));
  });
}

function viewOf({ buffer, byteOffset, length }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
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
