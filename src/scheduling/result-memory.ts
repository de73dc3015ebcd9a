/**
 * The reservation of a request that learns its size as it runs, such as MGET or a transaction. If it cannot grow, the attempt fails without
 * effect, frees everything, waits for a larger reservation and runs again. No request waits for a reservation while it holds one, so they
 * cannot deadlock.
 */

import { definite, KvError } from '../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../base/limits.ts';
import { clientGoneError, MemoryAccount } from './memory/account.ts';
import { overdueError } from './memory/budget.ts';
import { UNRESERVED_BYTES_MAX } from './memory/ledger.ts';
import type { Presence } from './presence.ts';
import type { Payer } from './request-terms.ts';

/** Not BUSY, at which a request on many keys would repeat only the step. No client sees this error. */
export const SHORT_RESERVATION = definite('TOO_LARGE', 'the result exceeds its reservation');

export interface ResultOptions {
  /** The request goes on after its client has gone. */
  readonly isWrite?: boolean;
  /** The request's timeout; 0 or absent for the default. */
  readonly timeoutMs?: number | undefined;
  /** The size of a record that the request has read, and keeps while it waits. */
  readonly recordBytes?: number;
}

export class ResultMemory {
  /** The request's timeout, less its waits. */
  timeoutMs: number;
  readonly terms: Payer;
  readonly #account: MemoryAccount;
  readonly #replyIndex: number;
  readonly #isWrite: boolean;
  readonly #recordBytes: number;
  #reservedBytes = 0;
  /** What the next attempt must reserve; 0 unless this attempt has run short. */
  #wantedBytes = 0;
  #readTerms: Payer | undefined;
  #isEnded = false;
  /** Set once it has left the budget: the size of its input. */
  #inputBytes: number | undefined;

  constructor(terms: Payer, { isWrite = false, timeoutMs = 0, recordBytes = 0 }: ResultOptions = {}) {
    const { account, replyIndex } = terms;
    this.terms = terms;
    this.#account = account;
    // A request with a record goes before the reads of the same index, which would load more.
    this.#replyIndex = recordBytes > 0 ? replyIndex - 0.5 : replyIndex;
    this.#isWrite = isWrite;
    this.#recordBytes = recordBytes;
    this.timeoutMs = timeoutMs;
  }

  get presence(): Presence {
    return this.#account.presence;
  }

  /** The attempt's reads have an account of their own. Those that still wait when the attempt fails are dropped. */
  get readTerms(): Payer {
    const { arbiter, presence } = this.#account;
    this.#readTerms ??= this.terms.with({ account: new MemoryAccount(arbiter, { presence }), replyIndex: 0 });
    return this.#readTerms;
  }

  /**
   * Call it before the attempt keeps this many bytes in total.
   * @throws KvError, definite, with which the attempt must fail.
   */
  cover(bytes: number): void {
    if (bytes <= UNRESERVED_BYTES_MAX || this.#isEnded) return;
    const problem = this.#growTo(bytes);
    if (problem === undefined) return;
    this.#readTerms?.account.close(problem);
    throw problem;
  }

  /** Call it before a result of unknown size is computed. While the client's earlier results wait, this one would be discarded too. */
  coverLikeEarlier(): void {
    const earlier = this.#account.firstWaiter;
    if (this.#account.isClosed && !this.#isWrite) throw clientGoneError();
    if (earlier?.kind === 'results' && this.#reservedBytes === 0) this.cover(earlier.bytes);
  }

  /** Call it during the work of a long read. @throws KvError, definite, if its client has gone. */
  requireClient(): void {
    const problem = this.#isWrite ? undefined : this.presence.problemOfRead();
    if (problem !== undefined) throw problem;
  }

  /** Runs `attempt`, again after each shortage of memory, and then ends the reservation. The first attempt starts synchronously. */
  async run<T>(attempt: (memory: ResultMemory) => T | Promise<T>): Promise<T> {
    try {
      for (;;) {
        if (this.#wantedBytes > 0) await this.wait();
        try {
          return await attempt(this);
        } catch (error) {
          if (!this.mayRetry(error)) throw error;
        }
      }
    } finally {
      this.end();
    }
  }

  /** Whether the attempt failed for a shortage of memory, and had no effect. */
  mayRetry(error: unknown): boolean {
    return this.#wantedBytes > 0 && error instanceof KvError && error.definite;
  }

  /** Waits for the memory that the failed attempt lacked. @throws KvError, definite. */
  async wait(): Promise<void> {
    const [account, bytes] = [this.#account, this.#wantedBytes];
    const waitMs = this.terms.counts('memory')
      ? this.timeoutMs || REQUEST_TIMEOUT_MS_MAX
      : Number.POSITIVE_INFINITY;
    const deadlineMs = account.arbiter.nowMs() + waitMs;
    const request = {
      replyIndex: this.#replyIndex,
      isWrite: this.#isWrite,
      keepsRecord: this.#recordBytes > 0,
    };
    this.free();
    await new Promise<void>((onGranted, onRefused) =>
      account.wait({ ...request, kind: 'results', bytes, deadlineMs, onGranted, onRefused }),
    );
    this.#reservedBytes = bytes;
    this.timeoutMs = Math.min(this.timeoutMs, Math.max(1, deadlineMs - account.arbiter.nowMs()));
  }

  /** Waits, without a reservation, for an earlier request that lacks memory. @throws KvError, definite. */
  async waitBehind(earlier: Promise<void>, deadlineMs: number): Promise<void> {
    this.free();
    await earlier;
    const leftMs = deadlineMs - this.#account.arbiter.nowMs();
    if (leftMs <= 0) throw overdueError();
    this.timeoutMs = Math.min(this.timeoutMs, leftMs);
  }

  /**
   * For the node's one large transaction, which may run for minutes, and would keep the budget full. Its input and its results no
   * longer count there, and it never waits. The limit for one request still holds.
   */
  leaveBudget(inputBytes: number): void {
    this.free();
    this.#inputBytes = inputBytes;
    this.#account.addRunning(-inputBytes);
  }

  end(): void {
    this.#isEnded = true;
    if (this.#inputBytes !== undefined) this.#account.addRunning(this.#inputBytes);
    this.#inputBytes = undefined;
    this.free();
  }

  #growTo(total: number): KvError | undefined {
    const account = this.#account;
    const { requestBytesMax } = account.arbiter.ledger;
    const reserved = this.#reservedBytes;
    if (account.isClosed && !this.#isWrite) return clientGoneError();
    if (total <= reserved) return undefined;
    if (total > requestBytesMax) return tooLarge(requestBytesMax);
    if (this.#inputBytes !== undefined) return undefined;
    if (account.tryReserve('results', total - reserved, this.#replyIndex, reserved + this.#recordBytes)) {
      this.#reservedBytes = total;
      return undefined;
    }
    // Doubling keeps the work of all failed attempts within that of the last one.
    this.#wantedBytes = Math.min(requestBytesMax, Math.max(this.#wantedBytes, total, 2 * reserved));
    return SHORT_RESERVATION;
  }

  /** Gives up the reservation, as a request must before any long wait. */
  free(): void {
    this.#account.release('results', this.#reservedBytes);
    this.#reservedBytes = this.#wantedBytes = 0;
    this.#readTerms = undefined;
  }
}

function tooLarge(bytesMax: number): KvError {
  const advice = 'ask for less at a time, or raise --max-memory';
  return definite('TOO_LARGE', `one request may hold at most ${bytesMax} bytes on this node; ${advice}`);
}
