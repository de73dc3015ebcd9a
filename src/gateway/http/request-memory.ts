/** Counts one HTTP request against the memory budget: its body, what its response is made from, and what the client has yet to read. */

import type { HttpRequest, HttpResponse } from '../../ports/http.ts';
import type { Consumer, MemoryAccount } from '../../scheduling/memory/account.ts';
import type { MemoryBudget } from '../../scheduling/memory/budget.ts';
import { ALLOWANCE_BYTES } from '../../scheduling/memory/ledger.ts';

export class RequestMemory implements Consumer {
  readonly account: MemoryAccount;
  readonly #request: HttpRequest;
  #unsentBytes = 0;
  #bodyBytes = 0;

  constructor(budget: MemoryBudget, request: HttpRequest) {
    this.#request = request;
    this.account = budget.open({ consumer: this });
    request.client.onEnded(() => this.account.close());
    request.client.onLeft(() => this.account.presence.leave());
  }

  get remote(): string {
    return this.#request.remote;
  }

  get isCaughtUp(): boolean {
    return this.#request.client.isCaughtUp;
  }

  measureSent(): number {
    return this.#request.client.sentBytes;
  }

  disconnect(): void {
    this.#request.client.disconnect();
  }

  /** See {@link HttpRequest.readBody}. The body counts until the response has ended. */
  async readBody(bytesMax: number): Promise<Uint8Array> {
    const { account } = this;
    try {
      const body = await this.#request.readBody(bytesMax, (receivedBytes) => {
        account.setReceiving(receivedBytes);
        return account.mayReceive ? undefined : new Promise((resume) => account.waitToReceive(resume));
      });
      this.#bodyBytes = body.length;
      account.addRunning(body.length);
      return body;
    } finally {
      account.setReceiving(0);
    }
  }

  /**
   * Passes the request to a session with an account of its own, once there is room, as if the session were receiving it.
   * @param bytes the size of the request now.
   * @param startedBytes an estimate of what the session will hold.
   */
  async handOver<T>(bytes: number, startedBytes: number, start: () => T): Promise<T> {
    const { account } = this;
    account.addRunning(-this.#bodyBytes);
    account.setReceiving(bytes);
    while (startedBytes > ALLOWANCE_BYTES && !account.arbiter.mayReceive(account))
      await new Promise<void>((resume) => account.arbiter.waitToReceive(account, resume, true));
    account.setReceiving(0);
    return start();
  }

  /** This many more bytes, or if negative fewer, stay in memory until the client reads on. */
  addUnsent(bytes: number): void {
    this.#unsentBytes += bytes;
    this.account.setUnsent(this.#unsentBytes);
  }

  /** The same body, which counts while it is being sent. */
  counted(body: HttpResponse['body']): HttpResponse['body'] {
    if (!(body instanceof Uint8Array)) return this.#countedChunks(body);
    this.addUnsent(body.length);
    return body;
  }

  async *#countedChunks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      this.addUnsent(chunk.length);
      yield chunk;
      this.addUnsent(-chunk.length);
    }
  }
}
