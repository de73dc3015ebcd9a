/** One read of the store whose result goes to the command that started it, and to the later commands that share it. */
import { copyBytes } from '../../base/bytes.js';
import { assert, type ErrorCode } from '../../base/errors.js';
import type { Origin } from '../../base/origin.js';
import { spendOnCopy } from '../../base/work-meter.js';
import type { WorkBudget } from '../../scheduling/work-budget.js';
import type { FaultBoundary } from '../../service/fault-boundary.js';
import { PromiseResponder, type Responder } from '../../service/session.js';

/** Replies with a larger record are written within the work budget. */
const SMALL_BYTES_MAX = 16 * 1024;

/** Reusable: any responder may start the next read on it from within its callback. */
export class SharedRead implements Responder {
  readonly origin: Origin;
  readonly #work: WorkBudget;
  readonly #faults: Pick<FaultBoundary, 'onFault'>;
  #first: Responder | undefined;
  #others: Responder[] | undefined;

  constructor(origin: Origin, work: WorkBudget, faults: Pick<FaultBoundary, 'onFault'>) {
    this.#faults = faults;
    this.origin = origin;
    this.#work = work;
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

  #answerInSlices(waiting: readonly Responder[], token: number, record: Uint8Array): void {
    // An operation pays for itself, and waits without a copy of its own. GET copies the value into its reply.
    const gets = waiting.filter((responder) => !(responder instanceof PromiseResponder));
    for (const responder of waiting)
      if (responder instanceof PromiseResponder) responder.onRead(token, record, 0, record.length);
    if (gets.length === 0) return;
    this.#work
      .forEach(gets, (responder) => {
        spendOnCopy(record.length);
        responder.onRead(token, record, 0, record.length);
      })
      .catch(this.#faults.onFault);
  }

  #takeAll(): Responder[] {
    const all = [this.#first!, ...(this.#others ?? [])];
    this.#first = undefined;
    this.#others = undefined;
    return all;
  }
}
