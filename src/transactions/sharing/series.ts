/** Runs an attempt's participants one after another on its locked states. Each sees the writes of those before it. */
import { latin1Bytes } from '../../base/bytes.ts';
import { assert } from '../../base/errors.ts';
import { isPaged, type Value } from '../../collections/collection.ts';
import type { FoundKey, KeyState } from '../../ops/key-view.ts';
import { asKvErrorOrCrash } from '../../ports/fatal-assertion.ts';
import type { Job } from '../job.ts';
import { nextRun, type WaitingStep } from '../next-run.ts';
import { heldBytesOf } from '../pages/sizes.ts';
import {
  ALONE,
  DEFERRED,
  type LacksKeys,
  OVERTAKES_WAITERS,
  overLimit,
  READY,
  type Run,
  type RunEnd,
  WATCH_CHANGED,
} from '../run-end.ts';
import type { RunInput } from '../running/run.ts';
import type { ViewStates, ViewWrites } from '../view.ts';
import type { Locks } from './locks.ts';
import { isPresent, type Participant } from './participant.ts';

/** Once this many participants have had to load pages, the others load theirs together. */
const PREFETCH_AFTER = 2;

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
    // Expiries are committed too, or a node with a slower clock would find the values again.
    this.#append(locks.expired);
    // What remains of a hash counts against no limit on writes, because no participant could make room for it.
    for (const { value } of locks.expired.values()) this.#bytes -= heldBytesOf(value);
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
      let step = this.#advance(participant, READY);
      while (step !== undefined)
        step = await this.#wait(participant, step)
          .then((end) => this.#advance(participant, end))
          .catch(
            (error) =>
              void participant.leave({ kind: 'failed', error: asKvErrorOrCrash(this.locks.clock, error) }),
          );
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
    return returnsVersions && [...keys.keys()].some((name) => this.#writtenByRun(name) !== undefined);
  }

  /** An expiry is no reason to defer a participant: without participants nothing commits, and the next attempt would meet it again. */
  #writtenByRun(name: string): Value | undefined {
    const state = this.writes.get(name);
    return state === this.locks.expired.get(name) ? undefined : state?.value;
  }

  #inputOf({ job, lockedBytes }: Participant): RunInput {
    return { states: this.statesFor(job), nowMs: this.nowMs, stateBytes: lockedBytes };
  }

  /** Takes the participant's next steps. @returns the first that must wait, or undefined once its part in the series is over. */
  #advance(participant: Participant, end: RunEnd): WaitingStep | undefined {
    if (participant.hasLeft) return undefined;
    const { job } = participant;
    const place = this.locks.batch.isShared ? 'in shared attempt' : 'in own attempt';
    // A large job has yielded before its attempt.
    const yields = job.attemptKind !== 'large' && job.mustYield(end, (name) => this.statesFor(job).get(name));
    const step = nextRun(job, place, yields ? OVERTAKES_WAITERS : end);
    if (step.kind === 'run') return this.#run(participant);
    if (step.kind === 'leave') participant.leave(step.setback);
    else if (step.kind === 'validate' || step.kind === 'acquire new keys') this.add(participant, step.run);
    else return step;
    return undefined;
  }

  #run(participant: Participant): WaitingStep | undefined {
    const { job } = participant;
    assert(!this.runs.has(participant), 'a participant counts once in a series');
    if (this.hasWatchChanged(job)) this.runs.set(participant, WATCH_CHANGED);
    else if (this.lacksVersions(job)) participant.leave(DEFERRED);
    else return this.#advance(participant, job.runner.runAt(this.#inputOf(participant)));
    return undefined;
  }

  #wait(participant: Participant, { kind }: WaitingStep): Promise<RunEnd> {
    const { runner } = participant.job;
    if (kind !== 'run on worker') return kind === 'load pages' ? runner.loadPages() : runner.waitForBudget();
    participant.onLongRun?.();
    return runner.runOnWorker(this.#inputOf(participant));
  }

  #prefetch(participants: readonly Participant[]): Promise<unknown> {
    return Promise.all(
      participants.filter(isPresent).map((each) => each.job.runner.prefetch(this.#inputOf(each))),
    );
  }

  /** Adds the run, if it fits behind the earlier ones. The attempt then validates the series, or acquires its new keys and repeats it. */
  protected add(participant: Participant, run: Run | LacksKeys): void {
    if (run.kind === 'lacks keys') this.#addVoid(participant, run);
    else this.#addRun(participant, run);
  }

  #addVoid(participant: Participant, { writes }: LacksKeys): void {
    if (this.#mayDiscover) {
      this.isVoid = true;
      // Its writes stay visible, because the next participant may name its keys after a counter that this one has incremented.
      this.#append(writes);
    } else {
      // Only the first must run alone, because the later ones may miss keys on its account.
      participant.leave(this.#hasEvicted ? DEFERRED : ALONE);
      this.#hasEvicted = true;
    }
  }

  #addRun(participant: Participant, run: Run): void {
    const [bytes, totalBytes] = this.#bytesWith(run.writes);
    const { keys, attemptKind, limits } = participant.job;
    const { writtenBytesMax } = limits;
    // It tries again at the front, because the size of a paged collection includes the new pages of earlier participants.
    if (bytes > writtenBytesMax && [...run.writes.keys()].some((name) => isPaged(this.#writtenByRun(name))))
      participant.leave(DEFERRED);
    // A job on one key runs alone, because it then needs no record.
    else if (bytes > writtenBytesMax && keys.size === 1 && attemptKind === 'shared') participant.leave(ALONE);
    else if (bytes > writtenBytesMax) this.#advance(participant, overLimit('writtenBytesMax'));
    else if (totalBytes > writtenBytesMax) participant.leave(DEFERRED);
    else {
      this.runs.set(participant, run);
      this.#append(run.writes, totalBytes);
    }
  }

  /** The size of these writes, and that of the series with them. */
  #bytesWith(writes: ViewWrites): [own: number, total: number] {
    let [own, replaced] = [0, 0];
    writes.forEach((state, name) => {
      own += bytesOf(name, state);
      replaced += bytesOf(name, this.writes.get(name));
    });
    return [own, this.#bytes + own - replaced];
  }

  #append(writes: ViewWrites, totalBytes = this.#bytesWith(writes)[1]): void {
    this.#bytes = totalBytes;
    for (const [name, state] of writes) this.writes.set(name, state);
  }
}

export function bytesOf(name: string, state: KeyState | undefined): number {
  return state === undefined ? 0 : name.length + heldBytesOf(state.value);
}
