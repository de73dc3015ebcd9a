/** An HTTP connection with one request in flight. It parses as little as possible, to leave the CPU to the nodes. */
import type { Address } from '../../src/ports/network.ts';
import { type Kind, READ } from '../load/workload.ts';
import type { ConnectionSettings, DrivenConnection } from './connection.ts';
import { ClientConnection } from './connection.ts';

const HEAD_END = Buffer.from('\r\n\r\n');
const LENGTH = /\r\ncontent-length: (\d+)/i;
const NONE = Buffer.alloc(0);

export type HttpSettings = Pick<ConnectionSettings, 'clock' | 'payload' | 'network'>;

export class HttpConnection extends ClientConnection implements DrivenConnection {
  readonly #settings: HttpSettings;
  #isWaiting = false;
  #kind: Kind = READ;
  #key = 0;
  #startMs = 0;
  #received: Buffer = NONE;

  constructor(address: Address, settings: HttpSettings) {
    super(address, settings.network);
    this.#settings = settings;
  }

  get canSend(): boolean {
    return this.isOpen && !this.#isWaiting;
  }

  send(kind: Kind, key: number, startMs: number): void {
    [this.#isWaiting, this.#kind, this.#key, this.#startMs] = [true, kind, key, startMs];
    const { payload } = this.#settings;
    const path = `/v1/kv/${Buffer.from(payload.key(key)).toString('latin1')}`;
    const head = `HTTP/1.1\r\nHost: ${this.address}\r\n`;
    if (kind === READ) this.socket!.write(Buffer.from(`GET ${path} ${head}\r\n`));
    else {
      const request = `PUT ${path} ${head}Content-Length: ${payload.valueBytes}\r\n\r\n`;
      this.socket!.write(Buffer.concat([Buffer.from(request), payload.value(key)]));
    }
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

  protected onConnect(): void {
    this.markOpen();
  }

  protected failPending(): void {
    if (this.#isWaiting) this.#report('CONNECTION_LOST');
    this.#isWaiting = false;
  }

  /** An error code, or undefined for a correct response. */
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
