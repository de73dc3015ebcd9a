/** Runs an attempt's participants one after another on its locked states. Each sees the writes of those before it. */
import { latin1Bytes } from '../../base/bytes.js';
import { asKvError } from '../../base/errors.js';
import { isPaged } from '../../collections/collection.js';
import type { FoundKey, KeyState } from '../../ops/key-view.js';
import type { Job } from '../job.js';
import { LimitError, type SizeLimits } from '../limits.js';
import { heldBytesOf } from '../pages/sizes.js';
import { failedRun, type Run, type RunInput, WATCH_CHANGED } from '../running/run.js';
import type { ViewStates, ViewWrites } from '../view.js';
import type { Locks } from './locks.js';
import { ALONE, CONFLICT, DEFERRED, isPresent, type Participant } from './participant.js';

/** Once this many participants have had to load pages, the others load theirs together. */
const PREFETCH_AFTER = 2;
/** A transaction that needs more loads would hold up the others. */
const SHARED_LOADS_MAX = 16;

export class Series {
  /** In order. They count only together. */
  readonly runs = new Map<Participant, Run<unknown>>();
  /** The final state of each key that is written. */
  readonly writes = new Map<string, FoundKey>();
  /** A participant has missed keys, so the later ones ran on a guess. */
  isVoid = false;
  readonly locks: Locks;
  readonly nowMs: number;
  readonly #mayDiscover: boolean;
  #bytes = 0;
  #hasEvicted = false;

  /** @param mayDiscover otherwise a participant that misses keys leaves. */
  constructor(locks: Locks, nowMs: number, mayDiscover: boolean) {
    this.locks = locks;
    this.nowMs = nowMs;
    this.#mayDiscover = mayDiscover;
    // Unless the expiries are committed, a node with a slower clock finds the values again.
    this.#append(locks.expired);
  }

  /** Whether the runs may be committed: none is void, and none builds on a participant that has left. */
  get isIntact(): boolean {
    for (const { hasLeft } of this.runs.keys()) if (hasLeft) return false;
    return !this.isVoid;
  }

  /** Whether the runs have used a key that is not locked yet. */
  get lacksLocks(): boolean {
    return false;
  }

  async runAll(participants: readonly Participant[]): Promise<void> {
    let coldRuns = 0;
    for (const [i, participant] of participants.entries()) {
      const { job } = participant;
      const { loads } = job.runner.pages;
      while (!participant.hasLeft && !this.#tryRun(participant)) {
        await this.#proceed(participant).catch((error) =>
          participant.leave({ kind: 'failed', error: asKvError(error) }),
        );
        if (job.isLong) break;
      }
      job.runner.pages.release();
      if (job.runner.pages.loads > loads && ++coldRuns === PREFETCH_AFTER)
        await this.#prefetch(participants.slice(i + 1));
    }
  }

  /** Call it before the commit, so that the record and the releases have the same pages. */
  namePages(): void {
    const { registers, trees } = this.locks.steps;
    for (const [name, state] of this.writes)
      if (isPaged(state.value) || trees.isOversized(state.value))
        this.writes.set(name, { ...state, value: registers.namePages(latin1Bytes(name), state.value) });
  }

  /** The states at the next position. */
  statesFor({ keys }: Job<unknown>): ViewStates {
    return { size: keys.size, get: (name) => this.writes.get(name) ?? this.locks.states.get(name) };
  }

  hasWatchChanged(job: Job<unknown>): boolean {
    for (const name of job.watched.keys()) if (this.writes.has(name)) return true;
    return job.hasWatchChanged(this.locks.states);
  }

  /** An earlier participant's write gets its version only at the release. */
  lacksVersions({ returnsVersions, keys }: Job<unknown>): boolean {
    return returnsVersions && [...keys.keys()].some((name) => this.writes.get(name)?.value !== undefined);
  }

  #inputOf({ job, lockedBytes }: Participant): RunInput {
    return { states: this.statesFor(job), nowMs: this.nowMs, stateBytes: lockedBytes };
  }

  /** Does what a run that could not complete at once is waiting for. */
  #proceed(participant: Participant): Promise<void> {
    const { job } = participant;
    if (job.isLong) return this.#runLong(participant);
    return job.runner.lacksPages ? this.#loadPages(participant) : job.runner.beforeRerun();
  }

  async #runLong(participant: Participant): Promise<void> {
    if (this.locks.batch.isShared) return participant.leave(ALONE);
    const run = await participant.job.runner.runLong(this.#inputOf(participant));
    if (run === undefined) participant.leave(CONFLICT);
    else if (!participant.hasLeft) this.onEnd(participant, run);
  }

  async #loadPages(participant: Participant): Promise<void> {
    const { job } = participant;
    if (this.locks.batch.isShared && job.runner.pages.loads >= SHARED_LOADS_MAX) participant.leave(ALONE);
    // An intent keeps its pages, so a plain write has probably replaced it.
    else if (!(await job.runner.loadPages())) participant.leave(CONFLICT);
  }

  #prefetch(participants: readonly Participant[]): Promise<unknown> {
    return Promise.all(
      participants.filter(isPresent).map((each) => each.job.runner.prefetch(this.#inputOf(each))),
    );
  }

  /** @returns false if the run must wait for pages, for the worker, or for the next event-loop turn. */
  #tryRun(participant: Participant): boolean {
    const { job } = participant;
    if (this.hasWatchChanged(job)) this.runs.set(participant, WATCH_CHANGED);
    else if (this.lacksVersions(job)) participant.leave(DEFERRED);
    else {
      const run = job.runner.runAt(this.#inputOf(participant));
      if (run === 'brief pause' || run === 'lacks pages' || run === 'long') return false;
      if (run !== 'postponed') this.onEnd(participant, run);
      // A large attempt would lose too much if it released its keys.
      else if (job.isLarge) return false;
      else participant.leave({ kind: 'postponed' });
    }
    return true;
  }

  protected onEnd(participant: Participant, run: Run<unknown>): void {
    const { job } = participant;
    if (run.isVoid) this.#onVoid(participant, run);
    else if (job.mustYield(run, (name) => this.statesFor(job).get(name)))
      participant.leave({ kind: 'postponed' });
    else this.#onRun(participant, run);
  }

  #onVoid(participant: Participant, { writes }: Run<unknown>): void {
    const { keys, limits } = participant.job;
    if (keys.size >= limits.keysMax && this.#outgrows(participant, 'keysMax')) return;
    if (this.#mayDiscover) {
      this.isVoid = true;
      // The next participant may name its keys after a counter that this one has incremented.
      this.#append(writes);
    } else {
      // The later ones may miss keys only because of the first.
      participant.leave(this.#hasEvicted ? DEFERRED : ALONE);
      this.#hasEvicted = true;
    }
  }

  #onRun(participant: Participant, run: Run<unknown>): void {
    if (run.exceeded !== undefined && this.#outgrows(participant, run.exceeded)) return;
    let bytes = 0;
    for (const [name, state] of run.writes) bytes += bytesOf(name, state);
    const { keys, isAlone, limits } = participant.job;
    const { writtenBytesMax } = limits;
    // The size of a paged collection includes the new pages of earlier participants.
    if (
      bytes > writtenBytesMax &&
      [...run.writes.keys()].some((name) => isPaged(this.writes.get(name)?.value))
    )
      participant.leave(DEFERRED);
    // On its own, a transaction on one key needs no record.
    else if (bytes > writtenBytesMax && keys.size === 1 && !isAlone) participant.leave(ALONE);
    else if (bytes > writtenBytesMax)
      this.#onRun(participant, failedRun(new LimitError('writtenBytesMax', limits)));
    else if (this.#bytesWith(run.writes) > writtenBytesMax) participant.leave(DEFERRED);
    else {
      this.runs.set(participant, run);
      this.#append(run.writes);
    }
  }

  /** Whether the participant leaves in order to become large. No client sees its error, so it needs no validation. */
  #outgrows(participant: Participant, limit: keyof SizeLimits): boolean {
    const { job } = participant;
    if (job.mayExceed(limit)) participant.leave({ kind: 'failed', error: new LimitError(limit, job.limits) });
    return participant.hasLeft;
  }

  #bytesWith(writes: ViewWrites): number {
    let bytes = this.#bytes;
    for (const [name, state] of writes) bytes += bytesOf(name, state) - bytesOf(name, this.writes.get(name));
    return bytes;
  }

  #append(writes: ViewWrites): void {
    this.#bytes = this.#bytesWith(writes);
    for (const [name, state] of writes) this.writes.set(name, state);
  }
}

export function bytesOf(name: string, state: KeyState | undefined): number {
  return state === undefined ? 0 : name.length + heldBytesOf(state.value);
}
