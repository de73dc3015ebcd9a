/**
 * A connection of the load generator that speaks HTTP: one request, its answer, and the next one. It reads of an answer what it needs,
 * so that the generator takes little of the processor from the nodes.
 *
 * States: new → (open) ready ⇄ (send, the answer) waiting → closed.
 */
import { indefinite } from '../../src/base/errors.js';
import type { Address, Connection, ConnectionHandler, Network } from '../../src/ports/network.js';
import { type Kind, READ } from '../load/workload.js';
import type { ConnectionOwner, ConnectionSettings, DrivenConnection } from './native-connection.js';

const HEAD_END = Buffer.from('\r\n\r\n');
const LENGTH = /\r\ncontent-length: (\d+)/i;
const NONE = Buffer.alloc(0);

export type HttpSettings = Pick<ConnectionSettings, 'clock' | 'payload'> & { readonly network: Network };

export class HttpConnection implements DrivenConnection, ConnectionHandler {
  readonly address: Address;
  owner: ConnectionOwner | undefined;
  readonly #settings: HttpSettings;
  #connection: Connection | undefined;
  #opening: { resolve: () => void; reject: (error: Error) => void } | undefined;
  #isWaiting = false;
  #kind: Kind = READ;
  #key = 0;
  #startMs = 0;
  #received: Buffer = NONE;

  constructor(address: Address, settings: HttpSettings) {
    this.address = address;
    this.#settings = settings;
  }

  /** @throws KvError `CONNECT_FAILED` when the node cannot be reached. */
  open(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#opening = { resolve, reject };
      this.#settings.network.connect(this.address, this, (connection) => {
        this.#connection = connection;
        this.#opening = undefined;
        resolve();
      });
    });
  }

  get canSend(): boolean {
    return this.isOpen && !this.#isWaiting;
  }

  get isOpen(): boolean {
    return this.#connection !== undefined;
  }

  send(kind: Kind, key: number, startMs: number): void {
    [this.#isWaiting, this.#kind, this.#key, this.#startMs] = [true, kind, key, startMs];
    const { payload } = this.#settings;
    const path = `/v1/kv/${Buffer.from(payload.key(key)).toString('latin1')}`;
    const head = `HTTP/1.1\r\nHost: ${this.address}\r\n`;
    if (kind === READ) this.#write(Buffer.from(`GET ${path} ${head}\r\n`));
    else {
      const request = `PUT ${path} ${head}Content-Length: ${payload.valueBytes}\r\n\r\n`;
      this.#write(Buffer.concat([Buffer.from(request), payload.value(key)]));
    }
  }

  close(): void {
    this.owner = undefined;
    this.#connection?.destroy();
  }

  onData(bytes: Uint8Array): void {
    this.#received = Buffer.concat([this.#received, bytes]);
    const headEnd = this.#received.indexOf(HEAD_END);
    if (headEnd < 0) return;
    const head = this.#received.toString('latin1', 0, headEnd);
    const start = headEnd + HEAD_END.length;
    const length = Number(LENGTH.exec(head)?.[1] ?? 0);
    if (this.#received.length < start + length) return;
    const body = this.#received.subarray(start, start + length);
    this.#received = NONE;
    this.#isWaiting = false;
    this.#report(this.#problemOf(head.slice(9, 12), body));
  }

  onDrain(): void {}

  onClose(error?: Error): void {
    this.#connection = undefined;
    const message = `cannot connect to ${this.address}: ${error?.message ?? 'connection closed by the server'}`;
    this.#opening?.reject(indefinite('CONNECT_FAILED', message, error));
    this.#opening = undefined;
    if (this.#isWaiting) this.#report('CONNECTION_LOST');
    this.#isWaiting = false;
  }

  #write(bytes: Uint8Array): void {
    this.#connection!.write(bytes);
  }

  /** As an error code; undefined: it is the right answer. */
  #problemOf(status: string, body: Uint8Array): string | undefined {
    if (status !== (this.#kind === READ ? '200' : '204')) return `HTTP_${status}`;
    if (this.#kind !== READ) return undefined;
    return this.#settings.payload.problemWithin(body, 0, body.length, this.#key);
  }

  #report(problem: string | undefined): void {
    const nowMs = this.#settings.clock.monotonicMs();
    if (problem === undefined) this.owner?.onSuccess(this, this.#kind, this.#startMs, nowMs);
    else this.owner?.onFailure(this, this.#key, problem, nowMs);
  }
}
