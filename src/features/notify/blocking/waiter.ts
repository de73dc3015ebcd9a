/**
 * One blocking command, from its arrival to its reply. Its {@link Phase} says how far the command is from its reply, and its
 * {@link Activity} says what it has in flight. The two change independently, because an attempt can outlast its client.
 *
 *     phase:     checking → (recording poll →) waiting, and from each of them → (cancelled →) ended
 *     activity:  (pinning →) idle ⇄ attempting, and after a failure → resting until the next tick
 *
 * Invariant: while a run of an attempt may take effect, the attempt holds that run's proposal, and only the loss of the client ends the
 * waiter. A timeout could otherwise reply nil for an element that was popped. Once the waiter has ended, its runs do nothing.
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
  /** The reply in RESP, which is a nil array after a timeout. If it rejects with a KvError, that error is definite. */
  readonly reply: Promise<Uint8Array>;
  /**
   * Ends the wait with nil or with an error. A pop that is already committing may still succeed, so the caller must deliver
   * {@link reply}, whatever it is. A caller that cannot deliver it passes `gone`, and the node then puts popped elements back.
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

type Phase =
  /** Some key has not been found empty yet, so a timeout cannot reply nil. It replies with the last failure, if there was one. */
  | { readonly name: 'checking'; readonly lastFailure: KvError | undefined }
  /** Each key was found empty, and XREADGROUP is storing the time at which its consumer was last seen. */
  | { readonly name: 'recording poll' }
  /** Each key was found empty, so a timeout replies nil. */
  | { readonly name: 'waiting' }
  /** The waiter ends for this reason as soon as it holds no proposal, unless that proposal commits. */
  | { readonly name: 'cancelled'; readonly reason: 'timeout' | KvError }
  | { readonly name: 'ended' };

type Activity =
  /** The command resolves its arguments, such as the `$` of XREAD, before the waiter joins its lines. */
  | { readonly name: 'pinning' }
  /** A line may start an attempt. */
  | { readonly name: 'idle' }
  | Attempting
  /** The pin or an attempt has failed, and the next tick tries again. */
  | { readonly name: 'resting' };

interface Attempting {
  readonly name: 'attempting';
  /** The later waiters of its lines wait for this, until the attempt ends or has lasted {@link TURN_TICKS}. */
  turn: PromiseWithResolvers<void> | undefined;
  ticks: number;
  /** What the latest run has found, while that run may take effect. */
  proposal: Proposal | undefined;
}

// A node may have many thousands of waiters, so they share the states that have no data of their own.
const CHECKING: Phase = { name: 'checking', lastFailure: undefined };
const RECORDING_POLL: Phase = { name: 'recording poll' };
const WAITING: Phase = { name: 'waiting' };
const ENDED: Phase = { name: 'ended' };
const PINNING: Activity = { name: 'pinning' };
const IDLE: Activity = { name: 'idle' };
const RESTING: Activity = { name: 'resting' };

/** An attempt that is still in flight after this many ticks no longer holds up other waiters. */
const TURN_TICKS = 3;
/** Timers count in 32 bits. */
const TIMER_MS_MAX = 2 ** 30;

export class Waiter implements Blocked, LineMember {
  readonly reply: Promise<Uint8Array>;
  readonly #command: BlockedCommand;
  readonly #parts: WaiterParts;
  #resolve!: (reply: Uint8Array) => void;
  #reject!: (error: unknown) => void;
  /** One line for each source, in the command's order. Empty until the arguments are pinned. */
  #lines: readonly Line[] = [];
  #phase = CHECKING;
  #activity = IDLE;
  /** Undefined if the command has no timeout. */
  #timeout: Timer | 'elapsed' | undefined;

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
    return this.#activity.name === 'idle';
  }

  get turn(): Promise<void> | undefined {
    return this.#attempting?.turn?.promise;
  }

  get count(): number {
    return this.#command.wait.count;
  }

  /** The stored keys of its sources, in Latin-1. */
  get storedKeys(): string[] {
    return this.#command.wait.sources.map(({ key }) => this.#command.storedName(key));
  }

  get needsKeys(): boolean {
    return this.#command.wait.needsKeys === true;
  }

  cancel(reason: 'gone' | 'timeout' | KvError): void {
    if (reason === 'gone') return this.#succeed(this.#command.timeoutReply());
    if (this.#phase.name !== 'cancelled' && !this.#isEnded) this.#phase = { name: 'cancelled', reason };
    this.#endIfDue();
  }

  attempt(line: Line): void {
    const attempt: Attempting = {
      name: 'attempting',
      turn: Promise.withResolvers(),
      ticks: 0,
      proposal: undefined,
    };
    void this.#perform(attempt, () => this.#pop(attempt, line));
  }

  onFoundEmpty(): void {
    if (!this.#lines.some((line) => line.isNewcomer(this))) {
      const hasPoll = this.#command.wait.poll !== undefined;
      if (this.#phase.name === 'checking') this.#phase = hasPoll ? RECORDING_POLL : WAITING;
      if (hasPoll) void this.#recordPoll();
    }
    this.#endIfDue();
  }

  onFailure(error: KvError): void {
    if (!isTransient(error)) return this.cancel(error);
    // A key that a transaction holds is no failure. As on Redis, the command outlasts its timeout until it has read that key.
    if (this.#phase.name === 'checking' && !isHeldError(error))
      this.#phase = { name: 'checking', lastFailure: error };
    this.#endIfDue();
  }

  /**
   * Decides what the client gets if the node cannot learn whether a proposal took effect. It gets the proposal, because an element
   * that is delivered twice does less harm than one that is lost.
   */
  onDoubt(proposal: Proposal): Proposal | undefined {
    this.#parts.counts.inDoubt++;
    return proposal;
  }

  onTick(): void {
    const attempt = this.#attempting;
    if (attempt !== undefined && ++attempt.ticks === TURN_TICKS) passTurn(attempt);
    this.#checkCaller();
    if (this.#activity.name === 'resting' && !this.#isEnded) this.#resume();
  }

  /** The node is stopping, and cannot wait any longer for the outcome of an attempt. */
  abandon(): void {
    const attempt = this.#attempting;
    if (this.#isEnded || attempt?.proposal === undefined) return;
    const proposal = this.onDoubt(attempt.proposal);
    if (proposal === undefined) return;
    attempt.proposal = undefined;
    this.#succeed(proposal.reply);
  }

  get #isEnded(): boolean {
    return this.#phase.name === 'ended';
  }

  get #attempting(): Attempting | undefined {
    return this.#activity.name === 'attempting' ? this.#activity : undefined;
  }

  #resume(): void {
    const command = this.#command;
    this.#activity = IDLE;
    if (command.wait.pin !== undefined) return void this.#perform(PINNING, () => this.#pin());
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

  async #perform(activity: Activity, work: () => Promise<void>): Promise<void> {
    this.#activity = activity;
    let hasFailed = false;
    try {
      await work();
    } catch (error) {
      hasFailed = true;
      // A line without supply reads its key before it starts attempts. An outage thus costs a read per line, and not an attempt per waiter.
      for (const line of this.#lines) line.supply = 0;
      if (error instanceof KvError) this.onFailure(error);
      else this.#fail(error);
    }
    this.#endIfDue();
    if (activity.name === 'attempting') passTurn(activity);
    this.#activity = RESTING;
    if (this.#isEnded) this.#parts.onReleased(this);
    else if (!hasFailed) this.#resume();
  }

  /**
   * Stores the time at which the consumer of an XREADGROUP was last seen. That write creates the consumer if it is absent, so it must
   * not follow the reply: the client may delete the consumer next, and the write would bring it back. The timeout therefore waits for the
   * write. If the waiter ends for another reason, any later run of the write's transaction does nothing.
   */
  async #recordPoll(): Promise<void> {
    try {
      await this.#command.recordPoll(() => !this.#isEnded);
    } catch (error) {
      if (!(error instanceof KvError)) this.#fail(error);
    }
    if (this.#phase.name === 'recording poll') this.#phase = WAITING;
    this.#endIfDue();
  }

  async #pin(): Promise<void> {
    await this.#command.pin();
    this.#parts.onPinned(this);
  }

  async #pop(attempt: Attempting, ready: Line): Promise<void> {
    let proposal: Proposal | undefined;
    try {
      await this.#transact(attempt, ready);
      proposal = attempt.proposal;
    } catch (error) {
      if (!(error instanceof KvError) || error.definite || attempt.proposal === undefined) throw error;
      proposal = this.onDoubt(attempt.proposal);
    } finally {
      attempt.proposal = undefined;
    }
    if (proposal === undefined) return;
    if (this.#command.isDisconnected) this.cancel('gone');
    if (!this.#isEnded) this.#succeed(proposal.reply);
    else if (proposal.taken !== undefined) await this.#parts.returns.add(proposal.taken);
  }

  /** The transaction covers the command's keys only up to the first that has a supply, and confirms that the earlier ones are empty. */
  async #transact(attempt: Attempting, ready: Line): Promise<void> {
    const lines = this.#lines;
    const arrivals = lines.map((line) => line.arrivals);
    const first = lines.findIndex((line) => line === ready || line.supply > 0);
    const supplies = await this.#command.attempt({
      depth: this.#command.wait.usesAll === true ? lines.length : first + 1,
      hasWaitedFor: (index) => !lines[index]!.isNewcomer(this),
      onRun: () => {
        attempt.proposal = undefined;
        this.#checkCaller();
        this.#endIfDue();
        return !this.#isEnded;
      },
      onProposal: (proposal) => {
        attempt.proposal = proposal;
      },
    });
    for (const [i, supply] of supplies.entries())
      if (supply !== undefined) lines[i]!.onSupply(supply, arrivals[i]!);
  }

  #checkCaller(): void {
    if (this.#isEnded) return;
    const reason = this.#command.isDisconnected ? 'gone' : this.#command.accessProblem();
    if (reason !== undefined) this.cancel(reason);
  }

  #arm(leftMs: number): void {
    this.#timeout = this.#parts.clock.setTimer(Math.min(leftMs, TIMER_MS_MAX), () => {
      if (leftMs > TIMER_MS_MAX) return this.#arm(leftMs - TIMER_MS_MAX);
      this.#timeout = 'elapsed';
      this.#endIfDue();
    });
  }

  #endIfDue(): void {
    if (this.#attempting?.proposal !== undefined) return;
    const reason = this.#reasonToEnd();
    if (reason === 'timeout') this.#succeed(this.#command.timeoutReply());
    else if (reason !== undefined)
      this.#fail(reason.definite ? reason : definite(reason.code, reason.message, reason));
  }

  #reasonToEnd(): 'timeout' | KvError | undefined {
    const phase = this.#phase;
    const isOverdue = this.#timeout === 'elapsed';
    switch (phase.name) {
      case 'checking':
        return isOverdue ? phase.lastFailure : undefined;
      case 'waiting':
        return isOverdue ? 'timeout' : undefined;
      case 'cancelled':
        return phase.reason;
      case 'recording poll':
      case 'ended':
        return undefined;
    }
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
    this.#phase = ENDED;
    const { clock, counts, onReleased } = this.#parts;
    counts.waiters--;
    if (this.#timeout !== undefined && this.#timeout !== 'elapsed') clock.clearTimer(this.#timeout);
    for (const line of this.#lines) line.leave(this);
    // Work that is in flight releases the waiter when it completes.
    if (this.#activity.name === 'idle' || this.#activity.name === 'resting') onReleased(this);
  }
}

function passTurn(attempt: Attempting): void {
  attempt.turn?.resolve();
  attempt.turn = undefined;
}
