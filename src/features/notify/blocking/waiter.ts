/**
 * One blocking command, from its arrival to its reply. It has at most one attempt in flight.
 *
 * Invariant: while a run of that attempt may take effect, the waiter holds its proposal. Only the loss of the client ends the
 * waiter then. Once it has ended, its runs do nothing.
 */

import type { BlockingCounters } from '../../../base/counters.ts';
import { definite, isHeldError, KvError } from '../../../base/errors.ts';
import type { Clock, Timer } from '../../../ports/clock.ts';
import type { BlockedCommand, Proposal } from './blocked-command.ts';
import { isTransient } from './failures.ts';
import type { Line, LineMember } from './line.ts';
import type { Returns } from './returns.ts';
import type { WaitedKeys } from './waited-keys.ts';

export interface Blocked {
  /** In RESP; a nil array after a timeout. A KvError is always definite. */
  readonly reply: Promise<Uint8Array>;
  /**
   * Ends the wait with nil or with an error. A pop that is committing comes first, so deliver the reply whatever it is.
   * Only `gone` says that no reply can be delivered.
   */
  cancel(reason: 'gone' | 'timeout' | KvError): void;
}

export interface WaiterParts {
  readonly clock: Clock;
  readonly keys: WaitedKeys;
  readonly returns: Returns;
  readonly counts: BlockingCounters;
  /** The waiter has pinned its arguments, and is about to join its lines. */
  readonly onPinned: (waiter: Waiter) => void;
  /** The waiter has ended, and so has its last attempt. */
  readonly onReleased: (waiter: Waiter) => void;
}

/** An attempt that is still in flight at this tick no longer holds up other waiters. */
const TURN_TICKS = 3;
/** Timers count in 32 bits. */
const TIMER_MS_MAX = 2 ** 30;

export class Waiter implements Blocked, LineMember {
  readonly reply: Promise<Uint8Array>;
  turn: Promise<void> | undefined;
  readonly #command: BlockedCommand;
  readonly #parts: WaiterParts;
  #resolve!: (reply: Uint8Array) => void;
  #reject!: (error: unknown) => void;
  /** By source. Empty until the arguments are pinned. */
  #lines: readonly Line[] = [];
  /** After a failed attempt, it rests until the next tick. */
  #state: 'idle' | 'busy' | 'resting' = 'idle';
  #endTurn: (() => void) | undefined;
  #turnTicks = 0;
  #proposal: Proposal | undefined;
  #timer: Timer | undefined;
  #isOverdue = false;
  #isPolling = false;
  #lastFailure: KvError | undefined;
  #cancelled: 'timeout' | KvError | undefined;
  #isEnded = false;

  constructor(command: BlockedCommand, parts: WaiterParts) {
    this.#command = command;
    this.#parts = parts;
    this.reply = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    parts.counts.waiters++;
    if (command.wait.timeoutMs > 0) this.#arm(command.wait.timeoutMs);
    this.#resume();
  }

  get isIdle(): boolean {
    return this.#state === 'idle';
  }

  get count(): number {
    return this.#command.wait.count;
  }

  /** In Latin-1. */
  get storedKeys(): string[] {
    return this.#command.wait.sources.map(({ key }) => this.#command.storedName(key));
  }

  get needsKeys(): boolean {
    return this.#command.wait.needsKeys === true;
  }

  cancel(reason: 'gone' | 'timeout' | KvError): void {
    if (reason === 'gone') return this.#succeed(this.#command.timeoutReply());
    this.#cancelled ??= reason;
    this.#endIfDue();
  }

  attempt(line: Line): void {
    this.#turnTicks = 0;
    this.turn = new Promise((resolve) => {
      this.#endTurn = resolve;
    });
    void this.#whileBusy(() => this.#pop(line));
  }

  onFoundEmpty(): void {
    if (this.#hasWaited && this.#command.wait.poll !== undefined) void this.#recordPoll();
    this.#endIfDue();
  }

  onFailure(error: KvError): void {
    if (!isTransient(error)) return this.cancel(error);
    // As on Redis, a command outlasts its timeout while a transaction keeps it from its first look at a key.
    if (!isHeldError(error)) this.#lastFailure = error;
    this.#endIfDue();
  }

  /** The proposal may have taken effect. A duplicate is better than a loss. @returns what the client gets. */
  onDoubt(proposal: Proposal): Proposal | undefined {
    this.#parts.counts.inDoubt++;
    return proposal;
  }

  onTick(): void {
    if (++this.#turnTicks === TURN_TICKS) this.#passTurn();
    this.#checkCaller();
    if (this.#state === 'resting' && !this.#isEnded) this.#resume();
  }

  /** The node cannot wait any longer for the outcome of an attempt. */
  abandon(): void {
    const proposal = this.#isEnded ? undefined : this.#proposal && this.onDoubt(this.#proposal);
    if (proposal === undefined) return;
    this.#proposal = undefined;
    this.#succeed(proposal.reply);
  }

  #resume(): void {
    const command = this.#command;
    this.#state = 'idle';
    if (command.wait.pin !== undefined) return void this.#whileBusy(() => this.#pin());
    if (this.#lines.length > 0) for (const line of this.#lines) line.wake();
    else {
      this.#lines = command.wait.sources.map((each) =>
        this.#parts.keys.lineOf(command.storedName(each.key), each),
      );
      for (const [i, line] of this.#lines.entries()) {
        const served = line.isOccupied ? undefined : command.yieldOn(command.wait.sources[i]!);
        if (served !== undefined) line.pauseUntil(served);
        line.join(this);
      }
    }
  }

  async #whileBusy(work: () => Promise<void>): Promise<void> {
    this.#state = 'busy';
    let hasFailed = false;
    try {
      await work();
    } catch (error) {
      hasFailed = true;
      // The lines read before they try again, so an outage costs a read per line, and not an attempt per waiter.
      for (const line of this.#lines) line.supply = 0;
      if (error instanceof KvError) this.onFailure(error);
      else this.#fail(error);
    }
    this.#endIfDue();
    this.#passTurn();
    this.#state = 'resting';
    if (this.#isEnded) this.#parts.onReleased(this);
    else if (!hasFailed) this.#resume();
  }

  /** The timeout waits for it, and a later run does nothing. Otherwise it could bring back a consumer that the client deletes next. */
  async #recordPoll(): Promise<void> {
    this.#isPolling = true;
    try {
      await this.#command.recordPoll(() => !this.#isEnded);
    } catch (error) {
      if (!(error instanceof KvError)) this.#fail(error);
    }
    this.#isPolling = false;
    this.#endIfDue();
  }

  async #pin(): Promise<void> {
    await this.#command.pin();
    this.#parts.onPinned(this);
  }

  async #pop(ready: Line): Promise<void> {
    let proposal: Proposal | undefined;
    try {
      await this.#transact(ready);
      proposal = this.#proposal;
    } catch (error) {
      if (!(error instanceof KvError) || error.definite || this.#proposal === undefined) throw error;
      proposal = this.onDoubt(this.#proposal);
    } finally {
      this.#proposal = undefined;
    }
    if (proposal === undefined) return;
    if (this.#command.isDisconnected) this.cancel('gone');
    if (!this.#isEnded) this.#succeed(proposal.reply);
    else if (proposal.taken !== undefined) await this.#parts.returns.add(proposal.taken);
  }

  /** A pop needs its keys only up to the first that has something. The transaction confirms that the earlier ones are empty. */
  async #transact(ready: Line): Promise<void> {
    const lines = this.#lines;
    const arrivals = lines.map((line) => line.arrivals);
    const first = lines.findIndex((line) => line === ready || line.supply > 0);
    const supplies = await this.#command.attempt({
      depth: this.#command.wait.usesAll === true ? lines.length : first + 1,
      hasWaitedFor: (index) => !lines[index]!.isNewcomer(this),
      onRun: () => {
        this.#proposal = undefined;
        this.#checkCaller();
        this.#endIfDue();
        return !this.#isEnded;
      },
      onProposal: (proposal) => {
        this.#proposal = proposal;
      },
    });
    for (const [i, supply] of supplies.entries())
      if (supply !== undefined) lines[i]!.onSupply(supply, arrivals[i]!);
  }

  #passTurn(): void {
    this.#endTurn?.();
    this.turn = this.#endTurn = undefined;
  }

  #checkCaller(): void {
    if (this.#isEnded) return;
    const reason = this.#command.isDisconnected ? 'gone' : this.#command.accessProblem();
    if (reason !== undefined) this.cancel(reason);
  }

  #arm(leftMs: number): void {
    this.#timer = this.#parts.clock.setTimer(Math.min(leftMs, TIMER_MS_MAX), () => {
      if (leftMs > TIMER_MS_MAX) return this.#arm(leftMs - TIMER_MS_MAX);
      this.#timer = undefined;
      this.#isOverdue = true;
      this.#endIfDue();
    });
  }

  #endIfDue(): void {
    if (this.#isEnded || this.#proposal !== undefined) return;
    const reason =
      this.#cancelled ?? (this.#isOverdue && !this.#isPolling ? this.#timeoutOutcome() : undefined);
    if (reason === 'timeout') this.#succeed(this.#command.timeoutReply());
    else if (reason !== undefined)
      this.#fail(reason.definite ? reason : definite(reason.code, reason.message, reason));
  }

  /** However short the timeout, nil means that each key was found empty. */
  #timeoutOutcome(): 'timeout' | KvError | undefined {
    return this.#hasWaited ? 'timeout' : this.#lastFailure;
  }

  get #hasWaited(): boolean {
    return this.#lines.length > 0 && !this.#lines.some((line) => line.isNewcomer(this));
  }

  #succeed(reply: Uint8Array): void {
    this.#resolve(reply);
    this.#end();
  }

  #fail(error: unknown): void {
    this.#reject(error);
    this.#end();
  }

  #end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    const { clock, counts, onReleased } = this.#parts;
    counts.waiters--;
    if (this.#timer !== undefined) clock.clearTimer(this.#timer);
    for (const line of this.#lines) line.leave(this);
    if (this.#state !== 'busy') onReleased(this);
  }
}
