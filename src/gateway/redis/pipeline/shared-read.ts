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
import { holdsRoot } from '../../../version/record.js';
import { answerInOrder } from './tree-reads.js';

/** Replies that are larger together are written within the work and memory budgets. */
const SMALL_BYTES_MAX = 128 * 1024;

/** The command that starts a shared read. */
export interface ReadLeader {
  /**
   * Keeps later commands off the key until all that share the read have ended.
   * @returns a function that reads the key again.
   */
  holdKey(): (responder: Responder) => void;
}

/** Reusable: any responder may start the next read on it from within its callback. */
export class SharedRead implements Responder {
  readonly origin: Origin;
  readonly account: MemoryAccount;
  /** Set for a repeated read, which later requests have overtaken. */
  replyIndex: number | undefined;
  readonly #budgets: Pick<Service, 'work' | 'memory'>;
  readonly #faults: Pick<FaultBoundary, 'onFault'>;
  readonly #leader: ReadLeader;
  #first: Responder | undefined;
  #others: Responder[] | undefined;

  constructor(
    { origin, account }: Pick<ServiceSession, 'origin' | 'account'>,
    budgets: Pick<Service, 'work' | 'memory'>,
    faults: Pick<FaultBoundary, 'onFault'>,
    leader: ReadLeader,
  ) {
    this.#leader = leader;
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
    if (length > 0 && holdsRoot(bytes, start)) return this.#onRoot(bytes.subarray(start, start + length));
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

  #onRoot(record: Uint8Array): void {
    const readAgain = this.#leader.holdKey();
    answerInOrder(this.#takeAll(), record)
      .then(([first, ...others]) => {
        if (first === undefined) return;
        // This object may serve another command by now.
        const again = new SharedRead(this, this.#budgets, this.#faults, { holdKey: () => readAgain });
        again.replyIndex = first.replyIndex;
        again.start(first);
        for (const responder of others) again.share(responder);
        readAgain(again);
      })
      .catch(this.#faults.onFault);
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
