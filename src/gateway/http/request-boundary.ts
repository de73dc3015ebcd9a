/** The fault boundary of one HTTP request. A fault ends the wait for its response, or for the next chunk of its body. */
import type { Log } from '../../ports/log.ts';
import { FaultBoundary } from '../../service/fault-boundary.ts';
import { isExpected } from './problem.ts';

export class RequestBoundary extends FaultBoundary {
  #fault: { readonly error: unknown } | undefined;
  #interrupt: ((error: unknown) => void) | undefined;

  constructor(log: Log, address: string) {
    super(log, address);
    this.addCleanup((error) => {
      this.#fault = { error };
      this.#interrupt?.(error);
    });
  }

  /** Like `pending`, but rejects at a fault, after which `pending` may never settle. One wait at a time. */
  wait<T>(pending: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#interrupt = reject;
      if (this.#fault !== undefined) reject(this.#fault.error);
      pending.then(resolve, reject);
    });
  }

  /** The server drops the connection when the body throws. */
  async *guardBody(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const chunks = body[Symbol.asyncIterator]();
    try {
      for (
        let next = await this.wait(chunks.next());
        next.done !== true;
        next = await this.wait(chunks.next())
      )
        yield next.value;
    } catch (error) {
      if (!isExpected(error)) this.onFault(error);
      throw error;
    } finally {
      const ended = chunks.return?.().catch(this.onFault);
      if (this.#fault === undefined) await ended;
    }
  }
}
