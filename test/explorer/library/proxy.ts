/**
 * The network of one client library in an exploration: a proxy that keeps every attempt of an atomic operation, and every reply to one,
 * until a step delivers it. An attempt outlives its connection, its operation and its node, and can be delivered to any node, as
 * behind a load balancer. All other frames (greetings, pings, the ring) pass at once.
 */
import type { Address, Connection, ConnectionHandler, Network } from '../../../src/ports/network.ts';
import { frameBody, writeBody } from '../../../src/wire/body.ts';
import type { Frame } from '../../../src/wire/frame.ts';
import { FrameDecoder } from '../../../src/wire/frame-decoder.ts';
import { CHANGE, HELLO, PING, WELCOME } from '../../../src/wire/message-type.ts';
import { type Answer, answerOf } from '../../support/frame-client.ts';
import { rawFrame, written } from '../../support/wire.ts';

export interface Attempt {
  /** Attempts of one library are numbered from 1. */
  readonly number: number;
  readonly sentAtMs: number;
  readonly bytes: Uint8Array;
  /** Of an append: what it appends, which identifies the operation. */
  readonly appended: string | undefined;
  readonly line: Line;
}

export interface Reply {
  readonly attempt: Attempt;
  readonly bytes: Uint8Array;
  readonly answer: Answer;
}

export interface ProxyHost {
  nowMs(): number;
  /** Opens a connection to a node; undefined if the node is down or stalled. */
  accept(address: Address, connection: Connection): ConnectionHandler | undefined;
  isStalled(address: Address): boolean;
  /** Sees each reply when its node sends it, whether or not the library will read it. */
  onReply(reply: Reply): void;
}

/** One connection of the library. */
interface Line {
  readonly address: Address;
  readonly library: ConnectionHandler;
  /** The library's HELLO, with which every connection that delivers one of its attempts begins. */
  greeting: Uint8Array | undefined;
}

export class LibraryProxy implements Network {
  /** Sent and not delivered, oldest first. */
  attempts: Attempt[] = [];
  /** Sent by nodes and not delivered, oldest first. */
  readonly replies: Reply[] = [];
  /** Delivered to the node at an address, which has not replied yet. */
  readonly running = new Map<Attempt, Address>();
  /** How many attempts the library has sent. */
  sent = 0;
  readonly #host: ProxyHost;
  readonly #lines = new Set<Line>();

  constructor(host: ProxyHost) {
    this.#host = host;
  }

  listen(): never {
    throw new Error('a client does not listen');
  }

  connect(address: Address, library: ConnectionHandler, onConnect: (connection: Connection) => void): void {
    const line: Line = { address, library, greeting: undefined };
    const toLibrary = (frame: Frame): void => this.#toLibrary(line, bytesOf(frame));
    queueMicrotask(() => {
      const node = this.#host.accept(
        address,
        connectionTo(toLibrary, () => this.#reset(line)),
      );
      if (node === undefined) return library.onClose(new Error('the connection was refused'));
      this.#lines.add(line);
      onConnect(
        connectionTo(
          (frame) => this.#fromLibrary(line, node, frame),
          () => this.#lines.delete(line),
        ),
      );
    });
  }

  /** Hands an attempt to a node, on a connection of its own. @returns false if the node does not accept connections. */
  deliver(attempt: Attempt, address: Address): boolean {
    const onFrame = (frame: Frame): void => {
      if (frame.type === WELCOME || !this.running.delete(attempt)) return;
      const reply = { attempt, bytes: bytesOf(frame), answer: answerOf(frame) };
      this.replies.push(reply);
      this.#host.onReply(reply);
    };
    const node = this.#host.accept(
      address,
      connectionTo(onFrame, () => this.running.delete(attempt)),
    );
    if (node === undefined) return false;
    this.attempts = this.attempts.filter((each) => each !== attempt);
    this.running.set(attempt, address);
    node.onData(Buffer.concat([attempt.line.greeting!, attempt.bytes]));
    return true;
  }

  /** Hands a reply to the library, unless the connection of its attempt is gone. */
  answer(reply: Reply): void {
    this.replies.splice(this.replies.indexOf(reply), 1);
    this.#toLibrary(reply.attempt.line, reply.bytes);
  }

  /** Resets the connections that carry an unanswered attempt. The attempts themselves can still be delivered. */
  resetBusyLines(): void {
    for (const line of [...this.#lines]) if (this.#isBusy(line)) this.#reset(line);
  }

  onCrash(address: Address): void {
    for (const [attempt, at] of this.running) if (at === address) this.running.delete(attempt);
    for (const line of [...this.#lines]) if (line.address === address) this.#reset(line);
  }

  #fromLibrary(line: Line, node: ConnectionHandler, frame: Frame): void {
    if (!this.#lines.has(line)) return;
    if (frame.type === CHANGE) {
      const bytes = askingForPreviousValue(frame);
      const { op, value } = frameBody(frame)!;
      const appended = op === 'append' ? Buffer.from(value as Uint8Array).toString() : undefined;
      this.attempts.push({ number: ++this.sent, sentAtMs: this.#host.nowMs(), bytes, appended, line });
      return;
    }
    if (frame.type === HELLO) line.greeting = bytesOf(frame);
    // A ping would wait behind the attempt, so the library finds the node silent.
    const isLost = this.#host.isStalled(line.address) || (frame.type === PING && this.#isBusy(line));
    if (!isLost) node.onData(Buffer.from(bytesOf(frame)));
  }

  #toLibrary(line: Line, bytes: Uint8Array): void {
    if (this.#lines.has(line)) line.library.onData(Buffer.from(bytes));
  }

  #isBusy(line: Line): boolean {
    const unanswered = [
      ...this.attempts,
      ...this.running.keys(),
      ...this.replies.map(({ attempt }) => attempt),
    ];
    return unanswered.some((attempt) => attempt.line === line);
  }

  #reset(line: Line): void {
    if (this.#lines.delete(line)) line.library.onClose(new Error('the connection was reset'));
  }
}

/** The same request with `get`, so that its reply tells the checker which value the operation found. */
function askingForPreviousValue(frame: Frame): Uint8Array {
  return written((outbox) =>
    writeBody(outbox, CHANGE, frame.id, { ...frameBody(frame), get: true }, frame.key(), frame.flags),
  );
}

function bytesOf(frame: Frame): Uint8Array {
  const { type, flags, id } = frame;
  return rawFrame({ type, flags, id, key: frame.key(), body: frame.body() });
}

/** A connection whose other end takes each frame as soon as it is written. */
function connectionTo(onFrame: (frame: Frame) => void, onEnd: () => void): Connection {
  const decoder = new FrameDecoder({
    onFrame,
    onRefused: (error) => {
      throw error;
    },
  });
  return {
    remote: 'proxy:0',
    bufferedBytes: 0,
    write(bytes) {
      decoder.push(Uint8Array.from(bytes));
      return true;
    },
    pause() {},
    resume() {},
    end: onEnd,
    destroy: onEnd,
  };
}
