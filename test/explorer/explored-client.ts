/**
 * One client of an exploration: asks one thing at a time, over a connection of its own to each node. What it sends and what
 * it is answered arrive at once: how long that takes changes nothing for the cluster.
 */
import type { Connection, ConnectionHandler } from '../../src/ports/network.ts';
import { FrameDecoder } from '../../src/wire/frame-decoder.ts';
import type { Outbox } from '../../src/wire/outbox.ts';
import { type Answer, answerOf } from '../support/frame-client.ts';
import { written } from '../support/wire.ts';
import type { ExploredNetwork } from './explored-network.ts';

const LOST: Answer = { kind: 'error', code: 'CONNECTION_LOST', message: 'the node is gone', definite: false };

export class ExploredClient {
  readonly name: string;
  readonly #network: ExploredNetwork;
  readonly #lines = new Map<string, ClientLine>();
  #onAnswer: ((answer: Answer) => void) | undefined;
  #asked = '';
  #requests = 0;

  constructor(name: string, network: ExploredNetwork) {
    this.name = name;
    this.#network = network;
  }

  get isIdle(): boolean {
    return this.#onAnswer === undefined;
  }

  /** @returns false when no node listens there: nothing was asked. */
  ask(
    address: string,
    write: (outbox: Outbox, id: number) => void,
    onAnswer: (answer: Answer) => void,
  ): boolean {
    const line = this.#lines.get(address) ?? this.#connect(address);
    if (line === undefined) return false;
    this.#onAnswer = onAnswer;
    this.#asked = address;
    const id = ++this.#requests;
    line.handler.onData(Buffer.from(written((outbox) => write(outbox, id))));
    return true;
  }

  /** The node at this address is gone. */
  onCrash(address: string): void {
    this.#lines.delete(address);
    if (this.#asked === address) this.#answered(this.#requests, LOST);
  }

  #connect(address: string): ClientLine | undefined {
    const line = new ClientLine(
      (id, answer) => this.#answered(id, answer),
      () => this.onCrash(address),
    );
    const handler = this.#network.accept(address, line);
    if (handler === undefined) return undefined;
    line.handler = handler;
    this.#lines.set(address, line);
    return line;
  }

  #answered(id: number, answer: Answer): void {
    const onAnswer = this.#onAnswer;
    if (id !== this.#requests || onAnswer === undefined) return;
    this.#onAnswer = undefined;
    onAnswer(answer);
  }
}

/** The client's connection, as its node has it. */
class ClientLine implements Connection {
  readonly remote = 'client:0';
  readonly bufferedBytes = 0;
  handler!: ConnectionHandler;
  readonly #onEnd: () => void;
  readonly #decoder: FrameDecoder;

  constructor(onAnswer: (id: number, answer: Answer) => void, onEnd: () => void) {
    this.#onEnd = onEnd;
    this.#decoder = new FrameDecoder({
      onFrame: (frame) => onAnswer(frame.id, answerOf(frame)),
      onRefused: (error) => {
        throw error;
      },
    });
  }

  write(bytes: Uint8Array): boolean {
    this.#decoder.push(Uint8Array.from(bytes));
    return true;
  }

  pause(): void {}

  resume(): void {}

  end(): void {
    this.#onEnd();
  }

  destroy(): void {
    this.#onEnd();
  }
}
