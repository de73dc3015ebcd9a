/** One read of the store whose result goes to the command that started it, and to the later commands that share it. */

import { copyBytes } from '../../../base/bytes.js';
import { assert, type ErrorCode, requireKvError } from '../../../base/errors.js';
import type { Origin } from '../../../base/origin.js';
import { spendOnCopy } from '../../../base/work-meter.js';
import type { MemoryAccount } from '../../../scheduling/memory/account.js';
import { ResultMemory } from '../../../scheduling/memory/result-memory.js';
import type { FaultBoundary } from '../../../service/fault-boundary.js';
import type { Service } from '../../../service/service.js';
import type { ServiceSession } from '../../../service/session.js';
import { PromiseResponder, type Responder } from '../../../service/session.js';

/** Replies that are larger together are written within the work and memory budgets. */
const SMALL_BYTES_MAX = 128 * 1024;

/** Reusable: any responder may start the next read on it from within its callback. */
export class SharedRead implements Responder {
  readonly origin: Origin;
  readonly account: MemoryAccount;
  readonly #budgets: Pick<Service, 'work' | 'memory'>;
  readonly #faults: Pick<FaultBoundary, 'onFault'>;
  #first: Responder | undefined;
  #others: Responder[] | undefined;

  constructor(
    { origin, account }: Pick<ServiceSession, 'origin' | 'account'>,
    budgets: Pick<Service, 'work' | 'memory'>,
    faults: Pick<FaultBoundary, 'onFault'>,
  ) {
    this.#faults = faults;
    this.origin = origin;
    this.account = account;
    this.#budgets = budgets;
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
    if (length * this.#others.length > SMALL_BYTES_MAX)
      return this.#answerInSlices(this.#takeAll(), token, record);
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
    const { memory } = this.#budgets;
    memory.addKept(record.length);
    this.#answerGets(gets, token, record)
      .catch(this.#faults.onFault)
      .finally(() => memory.addKept(-record.length));
  }

  async #answerGets(gets: readonly Responder[], token: number, record: Uint8Array): Promise<void> {
    for (const responder of gets) {
      const payer = { account: this.account, replyIndex: responder.replyIndex ?? 0 };
      try {
        await new ResultMemory(payer, { recordBytes: record.length }).run((memory) => {
          memory.cover(record.length);
          return this.#budgets.work.run(() => spendOnCopy(record.length));
        });
        responder.onRead(token, record, 0, record.length);
      } catch (error) {
        const { code, message } = requireKvError(error);
        responder.onError(token, code, message, true);
      }
    }
  }

  #takeAll(): Responder[] {
    const all = [this.#first!, ...(this.#others ?? [])];
    this.#first = undefined;
    this.#others = undefined;
    return all;
  }
}
