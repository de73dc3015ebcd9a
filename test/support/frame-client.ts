/** A client that speaks frames and nothing more: no pool, no retry, no routing. Answers are values, errors included. */

import { parseCollection } from '../../src/collections/parse.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { Address, Connection, Network } from '../../src/ports/network.ts';
import type { Version } from '../../src/version/version.ts';
import { type Body, decodeBody, writeBody } from '../../src/wire/body.ts';
import { TYPE_SHIFT, writeDelete, writeGet, writeSet } from '../../src/wire/client-messages.ts';
import type { Frame } from '../../src/wire/frame.ts';
import { FrameConnection } from '../../src/wire/frame-connection.ts';
import { ABSENT, CHANGE, DONE, ERROR, FLAG_EXISTED, RESULT, VALUE } from '../../src/wire/message-type.ts';
import { Flusher, type Outbox } from '../../src/wire/outbox.ts';
import type { requestIdField } from '../../src/wire/request-id.ts';
import { decodeRecord } from './decoded-record.ts';
import { spelledIn } from './spelled-values.ts';

/** What a node answered. */
export type Answer =
  | { readonly kind: 'value'; readonly value: string; readonly version: Version; readonly expiryMs: number }
  | { readonly kind: 'absent' }
  | { readonly kind: 'done'; readonly version: Version; readonly existed: boolean }
  | { readonly kind: 'result'; readonly body: Body }
  | { readonly kind: 'error'; readonly code: string; readonly message: string; readonly definite: boolean };

/** With a request id, it may be sent again, and takes effect once. A refusal is returned as a `result`. */
export interface AppendOptions extends AskOptions {
  readonly request?: ReturnType<typeof requestIdField>;
}

export interface AskOptions {
  /** R or W; the cluster's by default. */
  readonly quorum?: number;
  readonly budgetMs?: number;
}

export interface SetOptions extends AskOptions {
  /** A moment: milliseconds since 1970. */
  readonly expiryMs?: number;
  readonly ttlMs?: number;
}

/** For what was asked on a connection that ended, and on one that was never accepted. */
export const LOST: Extract<Answer, { kind: 'error' }> = {
  kind: 'error',
  code: 'CONNECTION_LOST',
  message: 'it ended',
  definite: false,
};
export const REFUSED: Answer = {
  kind: 'error',
  code: 'CONNECT_FAILED',
  message: 'nobody there',
  definite: true,
};
const encoder = new TextEncoder();
const decoder = new TextDecoder();

export class FrameClient {
  readonly #network: Network;
  readonly #address: Address;
  readonly #flusher: Flusher;
  readonly #waiting = new Map<number, (answer: Answer) => void>();
  #channel: FrameConnection | undefined;
  #connecting: Promise<FrameConnection | undefined> | undefined;
  #nextId = 1;
  /** Grows when an attempt to connect is given up before its connection is open. */
  #attempt = 0;

  constructor(clock: Clock, network: Network, address: Address) {
    this.#network = network;
    this.#address = address;
    this.#flusher = new Flusher(clock);
  }

  /** Requests that have not been answered. */
  get waiting(): number {
    return this.#waiting.size;
  }

  get connection(): Connection | undefined {
    return this.#channel?.connection;
  }

  get(key: string, options: AskOptions = {}): Promise<Answer> {
    const { quorum = 0, budgetMs = 0 } = options;
    return this.ask((outbox, id) => writeGet(outbox, id, encoder.encode(key), quorum, budgetMs, false));
  }

  /** Like {@link get}, but a collection gives the value that it spells. */
  getAny(key: string, { quorum = 0, budgetMs = 0 }: AskOptions = {}): Promise<Answer> {
    return this.ask((outbox, id) => writeGet(outbox, id, encoder.encode(key), quorum, budgetMs, false, true));
  }

  /** Whether there is a value; answered like {@link get}, without it. */
  exists(key: string, options: AskOptions = {}): Promise<Answer> {
    const { quorum = 0, budgetMs = 0 } = options;
    return this.ask((outbox, id) => writeGet(outbox, id, encoder.encode(key), quorum, budgetMs, true));
  }

  set(key: string, value: string, options: SetOptions = {}): Promise<Answer> {
    const { quorum = 0, budgetMs = 0, expiryMs, ttlMs } = options;
    const expiry = expiryMs ?? ttlMs ?? 0;
    const fields = { w: quorum, budgetMs, expiry, absolute: expiryMs !== undefined };
    return this.ask((outbox, id) => writeSet(outbox, id, encoder.encode(key), encoder.encode(value), fields));
  }

  delete(key: string, options: AskOptions = {}): Promise<Answer> {
    const { quorum = 0, budgetMs = 0 } = options;
    return this.ask((outbox, id) => writeDelete(outbox, id, encoder.encode(key), quorum, budgetMs));
  }

  /** Appends to a value; answered with the value before it, `absent` if there was none. */
  async append(key: string, mark: string, { budgetMs = 0, ...call }: AppendOptions = {}): Promise<Answer> {
    const body = { op: 'append', value: encoder.encode(mark), get: true, budget: budgetMs, ...call };
    const answer = await this.call(CHANGE, body, key);
    if (answer.kind !== 'result' || answer.body.refused === true) return answer;
    const before = answer.body.before as { value: Uint8Array; expiry: number } | null;
    if (before === null) return { kind: 'absent' };
    const [time, node] = answer.body.version as [number, number];
    return {
      kind: 'value',
      value: decoder.decode(before.value),
      version: { time, node },
      expiryMs: before.expiry,
    };
  }

  /** A request with a MessagePack body, and a key if it needs one. */
  call(type: number, body: Body, key?: string): Promise<Answer> {
    const bytes = key === undefined ? undefined : encoder.encode(key);
    return this.ask((outbox, id) => writeBody(outbox, type, id, body, bytes));
  }

  /** Any frame that is answered under its id. */
  async ask(write: (outbox: Outbox, id: number) => void): Promise<Answer> {
    const channel = this.#channel ?? (await this.#connect());
    if (channel === undefined) return REFUSED;
    const id = this.#nextId++;
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      write(channel.outbox, id);
    });
  }

  /** Connects, unless it is connected. Undefined: it could not. */
  async connect(): Promise<FrameConnection | undefined> {
    return this.#channel ?? this.#connect();
  }

  /** Sends bytes as they are. */
  async sendRaw(bytes: Uint8Array): Promise<void> {
    (await this.connect())?.connection.write(bytes);
  }

  close(): void {
    this.#channel?.connection.destroy();
    if (this.#channel === undefined) this.#attempt++;
  }

  #connect(): Promise<FrameConnection | undefined> {
    const attempt = this.#attempt;
    this.#connecting ??= new Promise((resolve) => {
      const consumer = { onFrame: (frame: Frame) => this.#onFrame(frame), onClosed: () => this.#onClosed() };
      let channel: FrameConnection | undefined;
      const handler = {
        onData: (bytes: Uint8Array) => channel?.onData(bytes),
        onDrain: () => channel?.onDrain(),
        onClose: (error?: Error) => {
          if (channel !== undefined) return channel.onClose(error);
          this.#connecting = undefined;
          resolve(undefined);
        },
      };
      this.#network.connect(this.#address, handler, (connection) => {
        if (this.#attempt !== attempt) {
          this.#connecting = undefined;
          connection.destroy();
          return resolve(undefined);
        }
        channel = new FrameConnection(connection, this.#flusher, consumer);
        this.#channel = channel;
        resolve(channel);
      });
    });
    return this.#connecting;
  }

  #onFrame(frame: Frame): void {
    const resolve = this.#waiting.get(frame.id);
    this.#waiting.delete(frame.id);
    resolve?.(answerOf(frame));
  }

  #onClosed(): void {
    this.#channel = undefined;
    this.#connecting = undefined;
    const waiting = [...this.#waiting.values()];
    this.#waiting.clear();
    for (const resolve of waiting) resolve(LOST);
  }
}

/** What a frame answers. */
export function answerOf(frame: Frame): Answer {
  switch (frame.type) {
    case VALUE: {
      // A VALUE is a record without its CRC.
      const record = decodeRecord(new Uint8Array([0, 0, 0, 0, ...frame.body()]));
      const isSpelled = frame.flags >> TYPE_SHIFT !== 0 && record.value.length > 0;
      return {
        kind: 'value',
        value: isSpelled ? spelledIn(parseCollection(record.value)) : decoder.decode(record.value),
        version: record.version,
        expiryMs: record.expiryMs,
      };
    }
    case ABSENT:
      return { kind: 'absent' };
    case DONE: {
      const { view, bodyStart } = frame;
      const time = view.getUint32(bodyStart) * 2 ** 32 + view.getUint32(bodyStart + 4);
      const version = { time, node: view.getUint32(bodyStart + 8) };
      return { kind: 'done', version, existed: (frame.flags & FLAG_EXISTED) !== 0 };
    }
    case RESULT:
      return { kind: 'result', body: decodeBody(frame.body()) ?? {} };
    case ERROR: {
      const { code, message, definite } = decodeBody(frame.body()) ?? {};
      return { kind: 'error', code: String(code), message: String(message), definite: definite === true };
    }
    default:
      return { kind: 'error', code: `type ${frame.type}`, message: '', definite: false };
  }
}

/** An answer in few words: the value, `absent`, `done`, or the error's code with `!` when it is definite. */
export function brief(answer: Answer): string {
  switch (answer.kind) {
    case 'value':
      return answer.value;
    case 'error':
      return `${answer.code}${answer.definite ? '!' : '?'}`;
    default:
      return answer.kind;
  }
}
