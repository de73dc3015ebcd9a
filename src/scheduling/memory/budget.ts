/**
 * The one budget for the memory that a node holds for its clients, whatever their protocol (`src/docs/waits.md`). At the limit,
 * requests wait, and the largest clients that make no progress are disconnected. No timer runs while nothing waits.
 */

import { CLIENT_MEMORY_COUNTERS, newCounters } from '../../base/counters.ts';
import { definite, type KvError, stoppingError } from '../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import {
  type AccountOptions,
  type Arbiter,
  clientGoneError,
  MemoryAccount,
  type ReservationKind,
  type Waiter,
} from './account.ts';
import { FairQueue } from './fair-queue.ts';
import { Holders } from './holders.ts';
import { Intake } from './intake.ts';
import { clientMemoryLimit, MemoryLedger } from './ledger.ts';

const CHECK_MS = 100;
/** If no reservation is granted for this long, the waiters are refused even if they have no deadline. */
const STARVED_CHECKS_MAX = REQUEST_TIMEOUT_MS_MAX / CHECK_MS;

export class MemoryBudget implements Arbiter {
  readonly ledger: MemoryLedger;
  /** For the reads of watches, transactions and background tasks. */
  readonly nodeAccount: MemoryAccount;
  /** Since the start. */
  readonly counters = newCounters(CLIENT_MEMORY_COUNTERS);
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #queue = new FairQueue();
  readonly #intake: Intake;
  readonly #holders = new Holders();
  readonly #releasing: MemoryAccount[] = [];
  #timer: Timer | undefined;
  #starvedChecks = 0;
  #isScheduled = false;
  #isClosed = false;
  readonly #freeReleased = (): void => {
    for (const account of this.#releasing.splice(0)) account.freeReleased();
    if (this.hasWaiters) this.#serve();
  };
  readonly #endTurn = (): void => {
    this.#isScheduled = false;
    if (this.ledger.hasTooManyReplies)
      this.#shed(
        () => this.ledger.hasTooManyReplies,
        ({ replyBytes }) => replyBytes,
      );
    if (this.hasWaiters) this.#serve();
  };

  constructor(clock: Clock, log: Log, limitBytes = clientMemoryLimit(0)) {
    this.#clock = clock;
    this.#log = log;
    this.ledger = new MemoryLedger(limitBytes);
    this.#intake = new Intake(this.ledger);
    this.nodeAccount = this.open({});
  }

  open(options: AccountOptions): MemoryAccount {
    return new MemoryAccount(this, options);
  }

  /** The coordinator's requests hold this many more bytes of records or, if negative, fewer. */
  addRecords(bytes: number): void {
    this.ledger.records += bytes;
    if (bytes < 0 && this.#timer !== undefined) this.#schedule();
  }

  /** The same for the records that postponed reads keep. */
  addKept(bytes: number): void {
    this.ledger.kept += bytes;
    this.onChange(this.nodeAccount);
  }

  /** A blocking command starts or, if negative, stops holding this much. */
  addBlocked(bytes: number): void {
    this.ledger.blocked += bytes;
    this.onChange(this.nodeAccount);
  }

  addTracked(bytes: number): void {
    this.ledger.tracked += bytes;
    this.onChange(this.nodeAccount);
  }

  status() {
    const { usedBytes, limitBytes } = this.ledger;
    return { usedBytes, limitBytes, ...this.counters };
  }

  /** Refuses all waiters, for shutdown. */
  close(): void {
    this.#isClosed = true;
    if (this.#timer !== undefined) this.#clock.clearTimer(this.#timer);
    this.#serve();
  }

  // The rest is for the accounts.

  isContended(kind: ReservationKind): boolean {
    return this.#queue.isStarved || (kind === 'loading' && this.#queue.isWindowFull);
  }

  nowMs(): number {
    return this.#clock.monotonicMs();
  }

  onChange(account: MemoryAccount): void {
    const { ledger, counters } = this;
    counters.peakBytes = Math.max(counters.peakBytes, ledger.usedBytes);
    this.#holders.update(account);
    if (this.#timer !== undefined || ledger.hasTooManyReplies) this.#schedule();
  }

  onAbandoned(): void {
    this.counters.abandoned++;
  }

  onWait(account: MemoryAccount): void {
    this.#queue.add(account);
    this.#onWaiting();
  }

  onRelease(account: MemoryAccount): void {
    if (this.#releasing.push(account) === 1 && !this.#isClosed) this.#clock.setTimer(0, this.#freeReleased);
  }

  mayReceive(account: MemoryAccount): boolean {
    return this.#intake.mayReceive(account);
  }

  waitToReceive(account: MemoryAccount, resume: () => void, isFirst = false): void {
    this.#intake.pause(account, resume, isFirst);
    this.#onWaiting();
  }

  onReceived(account: MemoryAccount): void {
    if (this.#intake.onReceived(account)) this.#schedule();
  }

  makeRoomForEvent(): void {
    this.#shed(
      () => this.ledger.hasTooManyEvents,
      ({ eventBytes }) => eventBytes,
    );
  }

  get hasWaiters(): boolean {
    return this.#queue.size + this.#intake.size > 0;
  }

  #onWaiting(): void {
    this.counters.waits++;
    this.#schedule();
    this.#startTimer();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(this.#endTurn);
  }

  #startTimer(): void {
    if (!this.#isClosed) this.#timer ??= this.#clock.setTimer(CHECK_MS, () => this.#check());
  }

  #serve(): void {
    for (const account of this.#queue.accounts()) {
      if (this.#isClosed) this.#refuse(account, () => true, stoppingError);
      else if (account.isClosed)
        this.#refuse(
          account,
          ({ isWrite }) => !isWrite,
          () => account.closeCause ?? clientGoneError(),
        );
    }
    if (this.#queue.serve()) this.#starvedChecks = 0;
    this.#intake.serve();
  }

  #check(): void {
    this.#holders.check((account) => this.#intake.isPaused(account));
    this.#intake.onCheck();
    this.#serve();
    this.#disconnectStalled();
    this.#refuseOverdue();
    this.#timer = undefined;
    if (this.hasWaiters) this.#startTimer();
    else this.#starvedChecks = 0;
  }

  /** A stalled client stays connected for as long as no other client waits for its memory. */
  #disconnectStalled(): void {
    const holders = this.#holders;
    for (const account of holders.largest((each) => (holders.isStalled(each) ? each.heldBytes : 0))) {
      if (!this.#queue.isStarved && this.#intake.size <= Number(this.#intake.isPaused(account))) return;
      this.#disconnect(account);
      this.#serve();
    }
  }

  #refuseOverdue(): void {
    const nowMs = this.nowMs();
    const accounts = this.#queue.accounts();
    // A client that has replies to read is waiting for itself.
    const isBlocked = ({ unreadBytes }: MemoryAccount): boolean => unreadBytes === 0;
    this.#starvedChecks = accounts.some(isBlocked) ? this.#starvedChecks + 1 : 0;
    for (const account of accounts) {
      const isHopeless = this.#starvedChecks > STARVED_CHECKS_MAX && isBlocked(account);
      this.#refuse(account, ({ deadlineMs }) => isHopeless || deadlineMs <= nowMs, overdueError);
    }
  }

  #refuse(account: MemoryAccount, isRefused: (waiter: Waiter) => boolean, errorOf: () => KvError): void {
    const count = account.refuse(isRefused, errorOf);
    // The reads of a failed attempt are not requests of their own.
    if (account.closeCause === undefined) this.counters.dropped += count;
  }

  /** Disconnects the largest holders at once, for memory that cannot wait. */
  #shed(isOver: () => boolean, bytesOf: (account: MemoryAccount) => number): void {
    this.#holders.measure();
    for (const account of this.#holders.largest(bytesOf)) if (isOver()) this.#disconnect(account);
  }

  #disconnect(account: MemoryAccount): void {
    this.counters.disconnects++;
    this.#log.warn('disconnected a client', {
      from: account.consumer?.remote,
      reason: 'the memory for clients is used up, and it is not reading its replies or finishing its request',
      heldBytes: account.heldBytes,
      limitBytes: this.ledger.limitBytes,
    });
    account.close();
    account.consumer?.disconnect();
  }
}

export function overdueError(): KvError {
  return definite(
    'BUSY',
    'the request timed out waiting for memory behind other large requests; try again after a pause',
  );
}
