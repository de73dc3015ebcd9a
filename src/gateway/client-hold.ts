/**
 * Holds back clients while a bootstrap node waits for members of an existing cluster. Requests are delayed instead of
 * rejected, so a program that connects as soon as the port is open sees a slow start and no error. A peer that opens
 * a link passes at once, because the node is waiting for exactly that.
 */
import { copyBytes } from '../base/bytes.ts';
import type { Connection, ConnectionHandler } from '../ports/network.ts';
import { FrameDecoder } from '../wire/frame-decoder.ts';
import { opensLink } from '../wire/peer-login-messages.ts';

/** A longer first frame does not open a link. */
const HELLO_BYTES_MAX = 64 * 1024;

export class ClientHold {
  /** Resolves at {@link release}; undefined afterwards. */
  released: Promise<void> | undefined;
  #resolve: () => void = () => {};
  readonly #held = new Set<HeldConnection>();

  constructor() {
    this.released = new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  /** The handler to use in place of `handler` for a new connection. */
  wrap(connection: Connection, handler: ConnectionHandler): ConnectionHandler {
    return this.released === undefined ? handler : new HeldConnection(connection, handler, this.#held);
  }

  release(): void {
    this.released = undefined;
    this.#resolve();
    for (const connection of this.#held) connection.release();
  }
}

class HeldConnection implements ConnectionHandler {
  readonly #connection: Connection;
  readonly #handler: ConnectionHandler;
  /** Contains this connection for as long as it is held. */
  readonly #held: Set<HeldConnection>;
  readonly #decoder: FrameDecoder;
  readonly #chunks: Uint8Array[] = [];
  #sender: 'peer' | 'client' | undefined;
  #hasEnded = false;

  constructor(connection: Connection, handler: ConnectionHandler, held: Set<HeldConnection>) {
    this.#connection = connection;
    this.#handler = handler;
    this.#held = held.add(this);
    this.#decoder = new FrameDecoder(
      {
        onFrame: (frame) => this.#identify(opensLink(frame)),
        onRefused: () => this.#identify(false),
      },
      HELLO_BYTES_MAX,
    );
  }

  onData(bytes: Uint8Array): void {
    if (!this.#held.has(this)) return this.#handler.onData(bytes);
    this.#chunks.push(copyBytes(bytes));
    if (this.#sender === undefined) this.#decoder.push(bytes);
    if (this.#sender === 'peer') this.release();
    else if (this.#sender === 'client') this.#connection.pause();
  }

  onDrain(): void {
    this.#handler.onDrain();
  }

  onEnd(): void {
    if (this.#held.has(this)) this.#hasEnded = true;
    else this.#handler.onEnd?.();
  }

  onClose(error?: Error): void {
    this.#held.delete(this);
    this.#handler.onClose(error);
  }

  release(): void {
    this.#held.delete(this);
    // First, because the handler may pause the connection again.
    this.#connection.resume();
    for (const bytes of this.#chunks.splice(0)) this.#handler.onData(bytes);
    if (this.#hasEnded) this.#handler.onEnd?.();
  }

  #identify(isPeer: boolean): void {
    this.#sender = isPeer ? 'peer' : 'client';
    this.#decoder.stop();
  }
}
