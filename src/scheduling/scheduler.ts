/**
 * Paces all background work of a node (`src/docs/waits.md`). A task works in steps of a millisecond or two,
 * and waits for its turn between them. While the node serves no requests, a turn comes in every event-loop turn. Under load, the
 * tasks together get a {@link BusyShare} of the time, divided among them by weight (start-time fair queueing: Goyal,
 * Vin and Cheng 1996).
 *
 * The duration of a step is estimated from its size. It cannot be measured, because a step also waits for disks and
 * peers, and an estimate keeps the simulator deterministic.
 */
import { definite, type KvError } from '../base/errors.ts';
import type { Clock, Timer } from '../ports/clock.ts';
import { BusyShare, type Latencies } from './busy-share.ts';

/** Work that restores lost redundancy, or that writes depend on, weighs most. No task starves. */
const WEIGHTS = {
  rebuild: 32,
  eviction: 32,
  hints: 16,
  move: 8,
  trees: 8,
  index: 8,
  backup: 8,
  antiEntropy: 4,
  collection: 4,
  scrub: 1,
} as const;

export type TaskName = keyof typeof WEIGHTS;
export const TASK_NAMES = Object.keys(WEIGHTS) as readonly TaskName[];

/** The size of one step. */
export interface Work {
  /** Records read from storage, or sent to a peer. */
  readonly read?: number;
  /** Records stored or removed. */
  readonly written?: number;
  readonly bytes?: number;
}

/** Estimated CPU time, in milliseconds. */
const READ_MS = 0.004;
const WRITE_MS = 0.012;
const BYTE_MS = 0.000_002;

/** The scrub has a whole day, so it does not use up what the other tasks leave of their share. */
export const SCRUB_SHARE = 1 / 32;
/** From this many requests per second, the node counts as busy. Below it, the pauses shrink in proportion. */
export const BUSY_RATE = 2000;
const RATE_WINDOW_MS = 50;
/** Shorter pauses accumulate until they are worth a timer. */
const PAUSE_MS_MIN = 2;
/** Bounds the pause after an oversized step, so that no task waits long enough for its RPC to time out. */
const PAUSE_MS_MAX = 250;

export interface SchedulerView {
  /** From 0 (idle) to 1 (busy). */
  readonly load: number;
  /** Per task, the estimated time that its steps have taken since the node started. */
  readonly workMs: Readonly<Record<TaskName, number>>;
}

interface Waiter {
  /** Its place in the fair order. */
  readonly tag: number;
  readonly task: TaskName;
  readonly costMs: number;
  readonly resume: () => void;
  readonly reject: (error: KvError) => void;
}

export class Scheduler {
  readonly #clock: Clock;
  readonly #requests: () => number;
  readonly #share: BusyShare;
  readonly #waiters: Waiter[] = [];
  readonly #workMs = perTask();
  /** Per task, the tag of its next step. */
  readonly #nextTags = perTask();
  /** The tag of the step that ran last. */
  #tag = 0;
  #pausedUntilMs = -Infinity;
  #scrubPausedUntilMs = -Infinity;
  #timer: Timer | undefined;
  #timerAtMs = 0;
  #isDeferred = false;
  #isStopped = false;
  #windowStartMs: number;
  #windowRequests: number;
  #lastRate = 0;

  /**
   * @param requests the number of client requests that the node has served so far.
   * @param latencies those of the requests that it coordinates.
   */
  constructor(clock: Clock, requests: () => number, latencies: readonly Latencies[] = []) {
    this.#share = new BusyShare(latencies);
    this.#clock = clock;
    this.#requests = requests;
    this.#windowStartMs = clock.monotonicMs();
    this.#windowRequests = requests();
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /**
   * Waits for the task's next turn, and charges it for one step: the one that follows, or the one before if its size
   * was not known in advance. Several callers may wait for one task.
   * @throws KvError CLOSED after {@link stop}, which ends the task.
   */
  turn(task: TaskName, { read = 0, written = 0, bytes = 0 }: Work): Promise<void> {
    if (this.#isStopped) return Promise.reject(stoppedError());
    const costMs = read * READ_MS + written * WRITE_MS + bytes * BYTE_MS;
    const tag = Math.max(this.#nextTags[task], this.#tag);
    this.#nextTags[task] = tag + costMs / WEIGHTS[task];
    this.#workMs[task] += costMs;
    return new Promise((resume, reject) => {
      this.#waiters.push({ tag, task, costMs, resume, reject });
      this.#schedule();
    });
  }

  /** Measures the latency while no task runs, too. */
  onTick(nowMs: number): void {
    this.#share.update(nowMs, 0);
  }

  /** Ends every task at its current or next turn. */
  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== undefined) this.#clock.clearTimer(this.#timer);
    for (const { reject } of this.#waiters.splice(0)) reject(stoppedError());
  }

  view(): SchedulerView {
    return { load: this.#load(), workMs: { ...this.#workMs } };
  }

  #schedule(): void {
    if (this.#isDeferred || this.#waiters.length === 0) return;
    const isOnlyScrub = this.#waiters.every(({ task }) => task === 'scrub');
    const atMs = Math.max(this.#pausedUntilMs, isOnlyScrub ? this.#scrubPausedUntilMs : -Infinity);
    if (this.#timer !== undefined) {
      if (this.#timerAtMs <= atMs) return;
      this.#clock.clearTimer(this.#timer);
      this.#timer = undefined;
    }
    this.#timerAtMs = atMs;
    const pauseMs = atMs - this.#clock.monotonicMs();
    if (pauseMs >= PAUSE_MS_MIN) this.#timer = this.#clock.setTimer(pauseMs, this.#runNext);
    else {
      this.#isDeferred = true;
      this.#clock.defer(this.#runNext);
    }
  }

  readonly #runNext = (): void => {
    this.#timer = undefined;
    this.#isDeferred = false;
    const waiters = this.#waiters;
    const nowMs = this.#clock.monotonicMs();
    const mayScrub = this.#scrubPausedUntilMs - nowMs < PAUSE_MS_MIN;
    const ready = waiters.filter(({ task }) => mayScrub || task !== 'scrub');
    if (ready.length === 0) return this.#schedule();
    const next = ready.reduce((first, waiter) => (waiter.tag < first.tag ? waiter : first));
    waiters.splice(waiters.indexOf(next), 1);
    this.#tag = Math.max(this.#tag, next.tag);
    this.#share.update(nowMs, next.costMs);
    const pauseMs = (share: number): number => Math.min((next.costMs * this.#load()) / share, PAUSE_MS_MAX);
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, nowMs) + pauseMs(this.#share.value);
    if (next.task === 'scrub')
      this.#scrubPausedUntilMs = Math.max(this.#scrubPausedUntilMs, nowMs) + pauseMs(SCRUB_SHARE);
    next.resume();
    this.#schedule();
  };

  /** Uses the higher rate of the last and the current window, so that a burst slows the tasks at once. */
  #load(): number {
    const [nowMs, requests] = [this.#clock.monotonicMs(), this.#requests()];
    const elapsedMs = nowMs - this.#windowStartMs;
    const rate = (1000 * (requests - this.#windowRequests)) / Math.max(elapsedMs, RATE_WINDOW_MS);
    if (elapsedMs >= RATE_WINDOW_MS) {
      this.#lastRate = rate;
      this.#windowStartMs = nowMs;
      this.#windowRequests = requests;
    }
    return Math.min(1, Math.max(rate, this.#lastRate) / BUSY_RATE);
  }
}

function stoppedError(): KvError {
  return definite('CLOSED', 'the node is stopping; try again when it is back');
}

function perTask(): Record<TaskName, number> {
  return Object.fromEntries(TASK_NAMES.map((task) => [task, 0])) as Record<TaskName, number>;
}
