/**
 * Shares the event loop between scripts and everything else. A run cannot be interrupted, so the pacer decides before it
 * starts how many steps it may take.
 *
 * Normally that is the whole limit. Once the scripts of one turn have taken {@link TURN_STEPS}, the node rests for as long
 * as that turn took. Meanwhile a script gets a short trial, which is enough for an ordinary one. If it needs more, its run
 * is discarded, and it queues for the whole limit.
 */
import type { Clock } from '../../../ports/clock.js';
import { SCRIPT_STEPS_MAX } from '../../../scripting/limits.js';
import type { TransactionView } from '../../../transactions/view.js';

/** The steps after which a turn starts no more runs of one kind: whole ones, or trials. */
export const TURN_STEPS = SCRIPT_STEPS_MAX / 10;
export const TRIAL_STEPS = SCRIPT_STEPS_MAX / 200;
/** Queued requests are woken in groups, so that those of moderate length do not cost a round trip each. */
const WAKE_COUNT = 16;
const WAKE_INTERVAL_MS = 2;
/** A turn may also be long because the whole process was stopped. */
const REST_MS_MAX = 1000;

type PacedView = Pick<TransactionView, 'postpone'>;

/** One request, across its runs. */
export interface Ticket {
  /** A trial was too short for it. */
  isLong: boolean;
}

/** The steps of one run of a transaction. All scripts in a MULTI share them, because they all run in one turn. */
export interface Allowance {
  readonly isTrial: boolean;
  /** That of the first script. */
  readonly ticket: Ticket;
  stepsLeft: number;
}

export class ScriptPacer {
  readonly #clock: Clock;
  readonly #allowances = new WeakMap<PacedView, Allowance>();
  /** Wakes each queued request, oldest first. */
  readonly #queue: (() => void)[] = [];
  /** In this turn. */
  #wholeSteps = 0;
  #trialSteps = 0;
  #isInTurn = false;
  #isResting = false;
  #isWakeScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @returns undefined if the view has been postponed instead. */
  admit(view: PacedView, ticket: Ticket): Allowance | undefined {
    const earlier = this.#allowances.get(view);
    if (earlier !== undefined) return earlier;
    const isTrial = this.#isResting || (this.#queue.length > 0 && !ticket.isLong);
    if (isTrial && ticket.isLong) view.postpone(this.#wait('unshift'));
    else if (isTrial && this.#trialSteps >= TURN_STEPS) view.postpone();
    else {
      const allowance = { isTrial, ticket, stepsLeft: isTrial ? TRIAL_STEPS : SCRIPT_STEPS_MAX };
      this.#allowances.set(view, allowance);
      this.#beginTurn();
      return allowance;
    }
    return undefined;
  }

  charge(allowance: Allowance, steps: number): void {
    allowance.stepsLeft = Math.max(0, allowance.stepsLeft - steps);
    if (allowance.isTrial) this.#trialSteps += steps;
    else this.#wholeSteps += steps;
    if (this.#wholeSteps >= TURN_STEPS) this.#isResting = true;
  }

  /** Postpones a view whose trial was too short, until it can have the whole limit. */
  enqueue(view: PacedView, { ticket }: Allowance): void {
    ticket.isLong = true;
    view.postpone(this.#wait('push'));
  }

  #wait(end: 'push' | 'unshift'): Promise<void> {
    this.#scheduleWake();
    return new Promise((resolve) => void this.#queue[end](resolve));
  }

  #beginTurn(): void {
    if (this.#isInTurn) return;
    this.#isInTurn = true;
    const startMs = this.#clock.monotonicMs();
    this.#clock.defer(() => {
      if (this.#wholeSteps >= TURN_STEPS) this.#rest(this.#clock.monotonicMs() - startMs);
      this.#isInTurn = false;
      this.#wholeSteps = 0;
      this.#trialSteps = 0;
    });
  }

  #rest(ms: number): void {
    this.#clock.setTimer(Math.min(ms, REST_MS_MAX), () => {
      this.#isResting = false;
      this.#wake();
    });
  }

  #scheduleWake(): void {
    if (this.#isWakeScheduled || this.#isResting) return;
    this.#isWakeScheduled = true;
    this.#clock.setTimer(WAKE_INTERVAL_MS, () => {
      this.#isWakeScheduled = false;
      if (!this.#isResting) this.#wake();
    });
  }

  #wake(): void {
    for (const wake of this.#queue.splice(0, WAKE_COUNT)) wake();
    if (this.#queue.length > 0) this.#scheduleWake();
  }
}
