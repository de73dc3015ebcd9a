/** A connection for the few requests that are not load (RING, STATUS): one promise per request, MessagePack bodies. */
import { type ErrorCode, indefinite, KvError } from '../../src/base/errors.ts';
import type { Timer } from '../../src/ports/clock.ts';
import type { Address, Connection } from '../../src/ports/network.ts';
import { type Body, frameBody, stringField, writeBody } from '../../src/wire/body.ts';
import type { Frame } from '../../src/wire/frame.ts';
import { FrameDecoder, type FrameHandler } from '../../src/wire/frame-decoder.ts';
import { ERROR, HELLO, RESULT, typeName, WELCOME } from '../../src/wire/message-type.ts';
import { Flusher, Outbox } from '../../src/wire/outbox.ts';
import type { Shell } from '../harness/shell.ts';
import { ClientConnection } from './connection.ts';
import { HELLO_BODY } from './native-connection.ts';

const TIMEOUT_MS = 10_000;

interface PendingRequest {
  readonly resolve: (body: Body) => void;
  readonly reject: (error: Error) => void;
  readonly timer: Timer;
}

export class ControlConnection extends ClientConnection implements FrameHandler {
  readonly #shell: Shell;
  readonly #decoder = new FrameDecoder(this);
  readonly #pending = new Map<number, PendingRequest>();
  #nextId = 1;

  private constructor(address: Address, shell: Shell) {
    super(address, shell.network);
    this.#shell = shell;
  }

  /** @throws KvError `CONNECT_FAILED`, or the node's error if it rejects the handshake. */
  static async open(address: Address, shell: Shell): Promise<ControlConnection> {
    const control = new ControlConnection(address, shell);
    await control.open();
    try {
      await control.request(HELLO, { ...HELLO_BODY, ...shell.login });
    } catch (error) {
      control.close();
      throw error;
    }
    return control;
  }

  /** @throws KvError the node's error, `TIMEOUT` after 10 s, or `CONNECTION_LOST`. */
  request(type: number, body: object = {}): Promise<Body> {
    return new Promise((resolve, reject) => {
      if (!this.isOpen) {
        reject(this.#lost());
        return;
      }
      const id = this.#nextId++;
      const timer = this.#shell.clock.setTimer(TIMEOUT_MS, () => {
        this.#pending.delete(id);
        const what = `${this.address} did not reply to ${typeName(type)} within ${TIMEOUT_MS / 1000} s`;
        reject(indefinite('TIMEOUT', what));
      });
      this.#pending.set(id, { resolve, reject, timer });
      writeBody(this.outbox!, type, id, body);
    });
  }

  onData(bytes: Uint8Array): void {
    this.#decoder.push(bytes);
  }

  onFrame(frame: Frame): void {
    const request = this.#pending.get(frame.id);
    if (request === undefined) return; // The request has timed out.
    this.#pending.delete(frame.id);
    this.#shell.clock.clearTimer(request.timer);
    const body = frameBody(frame);
    if ((frame.type === RESULT || frame.type === WELCOME) && body !== undefined) request.resolve(body);
    else request.reject(errorOf(frame, body));
  }

  onRefused(error: KvError): void {
    this.abort(error);
  }

  protected onConnect(socket: Connection): void {
    this.outbox = new Outbox(socket, new Flusher(this.#shell.clock));
    this.markOpen();
  }

  protected failPending(): void {
    for (const request of this.#pending.values()) {
      this.#shell.clock.clearTimer(request.timer);
      request.reject(this.#lost());
    }
    this.#pending.clear();
  }

  #lost(): KvError {
    const reason = this.failure?.message ?? 'connection closed';
    return indefinite('CONNECTION_LOST', `lost the connection to ${this.address}: ${reason}`, this.failure);
  }
}

function errorOf(frame: Frame, body: Body | undefined): KvError {
  const code = body && stringField(body, 'code');
  if (frame.type !== ERROR || body === undefined || code === undefined) {
    return indefinite('PROTOCOL', `unexpected response of type ${typeName(frame.type)}`);
  }
  const message = stringField(body, 'message') ?? code;
  return new KvError(code as ErrorCode, message, { definite: body.definite === true });
}
