/** One read of the store whose result goes to the command that started it, and to the later commands that share it. */
import { copyBytes } from '../../base/bytes.js';
import { assert, type ErrorCode } from '../../base/errors.js';
import type { Origin } from '../../base/origin.js';
import type { Clock } from '../../ports/clock.js';
import type { FaultBoundary } from '../../service/fault-boundary.js';
import type { Responder } from '../../service/session.js';

/** Commands such as HGETALL take long on a record above this size, so the node serves other requests between them. */
const SMALL_BYTES_MAX = 16 * 1024;
const SLICE_MS = 10;

/** Reusable: any responder may start the next read on it from within its callback. */
export class SharedRead implements Responder {
  readonly origin: Origin;
  readonly #clock: Pick<Clock, 'monotonicMs' | 'defer'>;
  readonly #faults: Pick<FaultBoundary, 'onFault'>;
  #first: Responder | undefined;
  #others: Responder[] | undefined;

  constructor(
    origin: Origin,
    clock: Pick<Clock, 'monotonicMs' | 'defer'>,
    faults: Pick<FaultBoundary, 'onFault'>,
  ) {
    this.#faults = faults;
    this.origin = origin;
    this.#clock = clock;
  }

  get isInFlight(): boolean {
    return this.#first !== undefined;
  }

  /** @returns the responder to pass to the store. */
  start(responder: Responder): Responder {
    this.#first = responder;
    return this;
  }

  share(responder: Responder): void {
    assert(this.isInFlight, 'a command issues its read before it awaits');
    this.#others ??= [];
    this.#others.push(responder);
  }

  onRead(token: number, bytes: Uint8Array, start: number, length: number): void {
    if (this.#others === undefined) {
      const first = this.#first!;
      this.#first = undefined;
      return first.onRead(token, bytes, start, length);
    }
    // A reply lets the next command start, which may reuse the store's buffer.
    const record = copyBytes(bytes.subarray(start, start + length));
    if (length > SMALL_BYTES_MAX) return this.#answerInSlices(this.#takeAll(), token, record);
    for (const responder of this.#takeAll()) responder.onRead(token, record, 0, length);
  }

  onWritten(): void {}

  onError(token: number, code: ErrorCode, message: string, definite: boolean): void {
    for (const responder of this.#takeAll()) responder.onError(token, code, message, definite);
  }

  #answerInSlices(waiting: Responder[], token: number, record: Uint8Array): void {
    this.#answerSlice(waiting, token, record).catch(this.#faults.onFault);
  }

  async #answerSlice(waiting: Responder[], token: number, record: Uint8Array): Promise<void> {
    const endMs = this.#clock.monotonicMs() + SLICE_MS;
    do {
      waiting.shift()!.onRead(token, record, 0, record.length);
      // The clock advances only between microtasks.
      await Promise.resolve();
    } while (waiting.length > 0 && this.#clock.monotonicMs() < endMs);
    if (waiting.length > 0) this.#clock.defer(() => this.#answerInSlices(waiting, token, record));
  }

  #takeAll(): Responder[] {
    const all = [this.#first!, ...(this.#others ?? [])];
    this.#first = undefined;
    this.#others = undefined;
    return all;
  }
}
