/**
 * Shares a node's event loop between long requests and everything else; see `src/docs/waits.md`.
 *
 * The cost of a run is not known in advance, so the budget gives it an allowance. Normally that is the whole limit. Once the
 * long runs of a turn have taken `turnSteps`, the node rests from them. Meanwhile a run gets a trial, which is enough for an
 * ordinary request. If it needs more, it is discarded, and queues for the whole limit.
 */

import { newCounters, WORK_COUNTERS } from '../base/counters.ts';
import { definite, type KvError } from '../base/errors.ts';
import { LONG_STEPS_DEFAULT } from '../base/limits.ts';
import { type Allowance, spend, WorkMeter } from '../base/work-meter.ts';
import type { Clock, Timer } from '../ports/clock.ts';
import { type Lane, WorkQueue } from './work-queue.ts';

export interface WorkLimits {
  /** One run that cannot leave the event loop may take this many steps. */
  readonly atomicSteps: number;
  /** One that can leaves for the worker thread after this many. */
  readonly loopSteps: number;
  /** It may take this many there, and more for its data. */
  readonly longSteps: number;
  /** After this many steps of long runs, a turn starts no more of them. Short runs have as many again. */
  readonly turnSteps: number;
}

export const WORK_LIMITS: WorkLimits = {
  atomicSteps: 100_000_000,
  loopSteps: 4_000_000,
  longSteps: LONG_STEPS_DEFAULT,
  turnSteps: 2_000_000,
};

/** The run was discarded or has not begun. Call {@link WorkBudget.wait}, and then repeat it. */
export const POSTPONED = Symbol('postponed');

/** The run was discarded, and must leave the event loop. */
export const TOO_LONG = Symbol('too long');

/** When a run leaves the event loop: after `loopSteps`, or only before it would hold the loop until clients fail over. */
export type GiveUp = 'early' | 'late';
/** Of `atomicSteps`: up to half a second. */
const LATE_SHARE = 1 / 4;
/** Locking a value of this size and passing it to the worker costs about `loopSteps`, so its run may take as many more instead. */
const VALUE_BYTES_PER_LOOP = 256 * 1024;
const VALUE_BYTES_MIN = VALUE_BYTES_PER_LOOP / 4;

const FEW_ITEMS_MAX = 4096;
const ITEM_STEPS = 400;
const TRIALS_PER_TURN = 20;
const MINIMAL_RUNS_PER_TURN = 400;
/** Each batch writes its whole record, so it may take the steps of several turns. */
const TURNS_PER_BATCH = 8;
/** A rest takes about half the time of the work before it. Other requests need several turns, and replies from peers. */
const STEPS_PER_REST_MS = 200_000;
/** A woken request may have to load its keys again, or may have ended. The queue moves on after this long. */
const WAKE_TIMEOUT_MS = 50;
/** Each loss doubles the timeout, up to this. */
const WAKE_TIMEOUT_MS_MAX = 1000;
/** After this many losses, no other request is woken until this one has run. */
const LOSSES_MAX = 2;
const SHORT_WAKES_PER_TURN = 128;

/** One request or batch, across its runs. Only the budget changes it. */
export class Ticket {
  readonly lane: Lane;
  /**
   * - `long`: a trial was too short.
   * - `woken`: it has left the queue.
   * - `admitted`: it has had a long run. It may repeat that during the rest, or a conflict would postpone it for ever.
   */
  state: 'short' | 'long' | 'woken' | 'admitted' = 'short';
  /** The turn of its last whole allowance, and its steps in that turn. */
  turn = -1;
  steps = 0;
  /** How often it was woken, and then found the node resting. */
  losses = 0;
  isCancelled = false;

  constructor(lane: Lane) {
    this.lane = lane;
  }
}

export class WorkBudget {
  readonly limits: WorkLimits;
  /** A run of more steps is long. */
  readonly trialSteps: number;
  /** Since the node started. */
  readonly counters = newCounters(WORK_COUNTERS);
  readonly #clock: Clock;
  readonly #allowances: Readonly<Record<Allowance['kind'] | 'unlimited' | GiveUp, Allowance>>;
  readonly #long = new WorkQueue<{ readonly ticket: Ticket; readonly resume: () => void }>();
  /** Runs that wait only for a turn with room for their trial. */
  readonly #short: (() => void)[] = [];
  readonly #woken = new Set<Ticket>();
  #turn = 0;
  #longSteps = 0;
  #shortSteps = 0;
  /** The estimate for each woken request. */
  #lastLongSteps = 0;
  #isTurnOpen = false;
  #isResting = false;
  /** Ends the rest, or the wait for the woken requests. */
  #timer: Timer | undefined;

  constructor(clock: Clock, limits: Partial<WorkLimits> = {}) {
    this.#clock = clock;
    this.limits = { ...WORK_LIMITS, ...limits };
    const { atomicSteps, turnSteps } = this.limits;
    const loopSteps = Math.min(atomicSteps, this.limits.loopSteps);
    this.trialSteps = Math.min(loopSteps, turnSteps / TRIALS_PER_TURN);
    const error = workLimitError(atomicSteps);
    const common = { batchSteps: turnSteps * TURNS_PER_BATCH, error };
    this.#allowances = {
      unlimited: { ...common, kind: 'whole', stepsMax: Number.POSITIVE_INFINITY },
      whole: { ...common, kind: 'whole', stepsMax: atomicSteps },
      early: { ...common, kind: 'whole', stepsMax: loopSteps },
      late: { ...common, kind: 'whole', stepsMax: Math.max(loopSteps, LATE_SHARE * atomicSteps) },
      trial: { ...common, kind: 'trial', stepsMax: this.trialSteps },
      minimal: {
        ...common,
        kind: 'minimal',
        stepsMax: Math.min(loopSteps, turnSteps / MINIMAL_RUNS_PER_TURN),
      },
    };
  }

  status() {
    return { ...this.counters, waiting: this.#long.size + this.#short.length };
  }

  /**
   * Runs atomic work now, if there is room for it.
   * @param run must be pure, because it may be discarded at any step.
   * @throws KvError `TOO_LARGE`, or what `run` throws.
   */
  attempt<T>(ticket: Ticket, run: () => T): T | typeof POSTPONED {
    const allowance = this.#admit(ticket);
    return allowance === undefined ? POSTPONED : (this.#runWithin(allowance, ticket, run) as T);
  }

  /**
   * {@link attempt} for a run that can move to the worker instead.
   * @param valueBytes of the largest value that would move with it. The run gives up later for it, but never after `late`.
   * @throws what `run` throws.
   */
  attemptIfShort<T>(
    ticket: Ticket,
    run: () => T,
    when: GiveUp = 'early',
    valueBytes = 0,
  ): T | typeof POSTPONED | typeof TOO_LONG {
    const allowance = this.#admit(ticket);
    if (allowance === undefined) return POSTPONED;
    return this.#runWithin(
      allowance.kind === 'whole' ? this.#loopAllowance(when, valueBytes) : allowance,
      ticket,
      run,
    );
  }

  /** {@link attempt} for a caller that cannot wait. Other long work makes up for it. */
  runNow<T>(run: () => T): T {
    return this.#runWithin(this.#allowances.whole, new Ticket('other'), run) as T;
  }

  /** Runs work that can be neither discarded nor paused. @returns whether the caller must {@link wait} before it does more. */
  runAndCharge(ticket: Ticket, run: () => void): boolean {
    const meter = new WorkMeter(this.#allowances.unlimited);
    if (ticket.turn !== this.#turn) ticket.state = 'short';
    meter.measure(run);
    this.#charge(ticket, meter.allowance, Math.ceil(meter.steps));
    return ticket.state === 'admitted' && this.#isResting;
  }

  /** Repeats {@link attempt} until the run counts. The first attempt is synchronous. */
  run<T>(run: () => T, ticket = new Ticket('other')): Promise<T> {
    return this.#repeat(ticket, () => this.attempt(ticket, run));
  }

  /** The same with {@link attemptIfShort}. */
  runIfShort<T>(run: () => T, ticket: Ticket): Promise<T | typeof TOO_LONG> {
    return this.#repeat<T | typeof TOO_LONG>(ticket, () => this.attemptIfShort(ticket, run));
  }

  /** Runs work that may pause wherever it yields, and so has no limit. The first slice is synchronous. */
  inSlices<T>(task: Iterator<void, T>): Promise<T> {
    const ticket = new Ticket('other');
    return this.#repeat(ticket, () => this.#runSlice(ticket, task));
  }

  /** Visits the items {@link inSlices}. */
  forEach<T>(items: Iterable<T>, visit: (item: T) => void): Promise<void> {
    return this.inSlices(visitAll(items, visit));
  }

  /** {@link forEach} for items that take a few microseconds each. @returns undefined if they were few, and have all been visited. */
  forEachOfMany<T>(items: readonly T[], visit: (item: T) => void): Promise<void> | undefined {
    if (items.length <= FEW_ITEMS_MAX) return void items.forEach((item) => void visit(item));
    return this.forEach(items, (item) => {
      spend(ITEM_STEPS);
      visit(item);
    });
  }

  async filter<T>(items: Iterable<T>, isKept: (item: T) => boolean): Promise<T[]> {
    const kept: T[] = [];
    await this.forEach(items, (item) => {
      if (isKept(item)) kept.push(item);
    });
    return kept;
  }

  /** Calls `resume` when a postponed run should be attempted again. It must not throw. */
  wait(ticket: Ticket, resume: () => void): void {
    this.counters.yields++;
    if (ticket.state === 'woken') ticket.losses++;
    if (ticket.state === 'short') this.#short.push(resume);
    else this.#long.add(ticket.lane, { ticket, resume }, ticket.state === 'woken' ? 'front' : 'back');
    this.#openTurn();
  }

  /** The request has stopped waiting, so no turn is reserved for it. */
  cancel(ticket: Ticket): void {
    ticket.isCancelled = true;
    if (this.#woken.delete(ticket)) this.#openTurn();
  }

  #repeat<T>(ticket: Ticket, attempt: () => T | typeof POSTPONED): Promise<T> {
    return new Promise((resolve, reject) => {
      const resume = (): void => {
        try {
          const result = attempt();
          if (result === POSTPONED) this.wait(ticket, resume);
          else resolve(result);
        } catch (error) {
          reject(error);
        }
      };
      resume();
    });
  }

  #admit(ticket: Ticket): Allowance | undefined {
    if (ticket.state === 'woken' && this.#woken.delete(ticket)) this.#openTurn();
    if (this.#mayRunLong(ticket)) return this.#allowances.whole;
    if (ticket.state !== 'short') return undefined;
    return this.#shortSteps < this.limits.turnSteps ? this.#allowances.trial : this.#allowances.minimal;
  }

  #loopAllowance(when: GiveUp, valueBytes: number): Allowance {
    const base = this.#allowances[when];
    if (valueBytes < VALUE_BYTES_MIN) return base;
    const steps = Math.floor(base.stepsMax * (1 + valueBytes / VALUE_BYTES_PER_LOOP));
    return { ...base, stepsMax: Math.min(steps, this.#allowances.late.stepsMax) };
  }

  #mayRunLong({ state, turn, steps }: Ticket): boolean {
    const { turnSteps } = this.limits;
    if (state === 'admitted')
      return turn === this.#turn ? steps < turnSteps * TURNS_PER_BATCH : this.#longSteps < turnSteps;
    if (this.#isResting) return false;
    return state === 'woken' || (this.#long.size + this.#woken.size === 0 && this.#shortSteps < turnSteps);
  }

  #runWithin<T>(allowance: Allowance, ticket: Ticket, run: () => T): T | typeof POSTPONED | typeof TOO_LONG {
    const meter = new WorkMeter(allowance);
    try {
      const result = meter.measure(run);
      if (!meter.isExhausted) return result;
    } catch (error) {
      if (!meter.isExhausted) throw error;
    } finally {
      this.#charge(ticket, allowance, Math.ceil(meter.steps));
    }
    if (allowance.kind === 'trial') ticket.state = 'long';
    if (allowance.kind !== 'whole') return POSTPONED;
    if (allowance !== this.#allowances.whole) return TOO_LONG;
    this.counters.refusals++;
    throw allowance.error;
  }

  #runSlice<T>(ticket: Ticket, task: Iterator<void, T>): T | typeof POSTPONED {
    const allowance = this.#admit(ticket);
    // Nothing bounds the work up to the first pause, so a minimal allowance is not enough to begin.
    if (allowance === undefined || allowance.kind === 'minimal') return POSTPONED;
    const stepsMax = allowance.kind === 'whole' ? this.limits.turnSteps : allowance.stepsMax;
    const meter = new WorkMeter(this.#allowances.unlimited);
    try {
      return meter.measure(() => {
        for (; meter.steps < stepsMax; meter.steps++) {
          const next = task.next();
          if (next.done === true) return next.value;
        }
        return POSTPONED;
      });
    } finally {
      this.#charge(ticket, allowance, Math.ceil(meter.steps));
      ticket.state = 'long';
    }
  }

  #charge(ticket: Ticket, { kind }: Allowance, steps: number): void {
    if (kind === 'whole') {
      ticket.steps = steps + (ticket.turn === this.#turn ? ticket.steps : 0);
      ticket.turn = this.#turn;
      if (ticket.state !== 'short' || ticket.steps > this.trialSteps) ticket.state = 'admitted';
    }
    if (ticket.state === 'admitted') {
      this.#longSteps += steps;
      this.#lastLongSteps = ticket.steps;
      if (this.#longSteps >= this.limits.turnSteps) this.#isResting = true;
    } else this.#shortSteps += steps;
    const turnSteps = this.#longSteps + this.#shortSteps;
    this.counters.steps += steps;
    this.counters.turnStepsMax = Math.max(this.counters.turnStepsMax, turnSteps);
    // Turns with little work count as one, which saves a callback in each.
    if (turnSteps > this.trialSteps) this.#openTurn();
  }

  #openTurn(): void {
    if (this.#isTurnOpen) return;
    this.#isTurnOpen = true;
    this.#clock.defer(() => this.#endTurn());
  }

  #endTurn(): void {
    const { turnSteps } = this.limits;
    if (this.#longSteps >= turnSteps) this.#wakeAfter(this.#longSteps / STEPS_PER_REST_MS);
    this.#isTurnOpen = false;
    this.#turn++;
    this.#longSteps = 0;
    this.#shortSteps = 0;
    for (let i = 0; i < SHORT_WAKES_PER_TURN && this.#shortSteps < turnSteps; i++) this.#short.shift()?.();
    if (this.#short.length > 0) this.#openTurn();
    this.#wakeLong();
  }

  /** Wakes as many requests as probably fit in a turn, so that those of moderate length do not cost a round trip each. */
  #wakeLong(): void {
    let timeoutMs = 0;
    while (this.#long.size > 0 && !this.#isResting && !this.#isTurnReserved()) {
      const { ticket, resume } = this.#long.take();
      if (ticket.isCancelled) continue;
      ticket.state = 'woken';
      this.#woken.add(ticket);
      timeoutMs = Math.min(WAKE_TIMEOUT_MS * 2 ** ticket.losses, WAKE_TIMEOUT_MS_MAX);
      resume();
    }
    if (timeoutMs > 0 && this.#woken.size > 0 && !this.#isResting) this.#wakeAfter(timeoutMs);
  }

  #isTurnReserved(): boolean {
    const steps = this.#woken.size * Math.max(this.trialSteps, this.#lastLongSteps);
    return steps >= this.limits.turnSteps || [...this.#woken].some(({ losses }) => losses >= LOSSES_MAX);
  }

  #wakeAfter(ms: number): void {
    if (this.#timer !== undefined) this.#clock.clearTimer(this.#timer);
    this.#timer = this.#clock.setTimer(ms, () => {
      this.#timer = undefined;
      this.#isResting = this.#longSteps >= this.limits.turnSteps;
      this.#woken.clear();
      this.#openTurn();
    });
  }
}

export function workLimitError(steps: number): KvError {
  return definite('TOO_LARGE', `the request exceeds the work limit of ${steps} steps; split it`);
}

function* visitAll<T>(items: Iterable<T>, visit: (item: T) => void): Generator<void, void> {
  for (const item of items) yield visit(item);
}
