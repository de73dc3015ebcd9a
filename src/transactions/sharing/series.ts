/** Runs an attempt's participants one after another on its locked states. Each sees the writes of those before it. */
import { asKvError, definite } from '../../base/errors.js';
import { TRANSACTION_BYTES_MAX } from '../../base/limits.js';
import type { FoundKey, KeyState } from '../../ops/key-view.js';
import { failedRun, type Job, type Run, WATCH_CHANGED } from '../job.js';
import type { ViewStates, ViewWrites } from '../view.js';
import type { Locks } from './locks.js';
import { ALONE, DEFERRED, type Participant } from './participant.js';

const TOO_MUCH_WRITTEN = `a transaction on several keys may write at most ${TRANSACTION_BYTES_MAX} bytes of keys and values; split it`;

export class Series {
  /** In order. They count only together. */
  readonly runs = new Map<Participant, Run<unknown>>();
  /** The final state of each key that is written. */
  readonly writes = new Map<string, FoundKey>();
  /** A participant has missed keys, so the later ones ran on a guess. */
  isVoid = false;
  readonly locks: Locks;
  readonly #nowMs: number;
  readonly #mayDiscover: boolean;
  #bytes = 0;
  #hasEvicted = false;

  /** @param mayDiscover otherwise a participant that misses keys leaves. */
  constructor(locks: Locks, nowMs: number, mayDiscover: boolean) {
    this.locks = locks;
    this.#nowMs = nowMs;
    this.#mayDiscover = mayDiscover;
    // Unless the expiries are committed, a node with a slower clock finds the values again.
    this.#append(locks.expired);
  }

  /** Whether the runs may be committed: none is void, and none builds on a participant that has left. */
  get isIntact(): boolean {
    for (const { hasLeft } of this.runs.keys()) if (hasLeft) return false;
    return !this.isVoid;
  }

  async runAll(participants: readonly Participant[]): Promise<void> {
    for (const participant of participants)
      while (!participant.hasLeft && !this.#tryRun(participant))
        await participant.job
          .beforeRerun()
          .catch((error) => participant.leave({ kind: 'failed', error: asKvError(error) }));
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

  /** @returns false if the run must wait for the next event-loop turn. */
  #tryRun(participant: Participant): boolean {
    const { job } = participant;
    if (this.hasWatchChanged(job)) this.runs.set(participant, WATCH_CHANGED);
    else if (this.lacksVersions(job)) participant.leave(DEFERRED);
    else {
      const run = job.runAt(this.statesFor(job), this.#nowMs, participant.lockedBytes);
      if (run === 'brief pause') return false;
      if (run === 'postponed') participant.leave({ kind: 'postponed' });
      else if (run.isVoid) this.#onVoid(participant, run);
      else this.#onRun(participant, run);
    }
    return true;
  }

  #onVoid(participant: Participant, { writes }: Run<unknown>): void {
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
    let bytes = 0;
    for (const [name, state] of run.writes) bytes += bytesOf(name, state);
    const { keys, isAlone } = participant.job;
    // On its own, a transaction on one key needs no record.
    if (bytes > TRANSACTION_BYTES_MAX && keys.size === 1 && !isAlone) participant.leave(ALONE);
    else if (bytes > TRANSACTION_BYTES_MAX)
      this.runs.set(participant, failedRun(definite('TOO_LARGE', TOO_MUCH_WRITTEN)));
    else if (this.#bytesWith(run.writes) > TRANSACTION_BYTES_MAX) participant.leave(DEFERRED);
    else {
      this.runs.set(participant, run);
      this.#append(run.writes);
    }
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

function bytesOf(name: string, state: KeyState | undefined): number {
  return state === undefined ? 0 : name.length + (state.value?.length ?? 0);
}
