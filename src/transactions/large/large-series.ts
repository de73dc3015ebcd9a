/** One run of a large transaction: on the states that its attempt has acquired, and on predictions for all other keys. */
import { latin1Bytes } from '../../base/bytes.ts';
import { assert } from '../../base/errors.ts';
import type { FoundKey } from '../../ops/key-view.ts';
import type { Clock } from '../../ports/clock.ts';
import { EXPIRED, hasExpired } from '../expiry.ts';
import type { Job } from '../job.ts';
import { type LocalStates, UNKNOWN } from '../local-states.ts';
import { heldBytesOf } from '../pages/sizes.ts';
import { type LacksKeys, overLimit, type Run } from '../run-end.ts';
import type { Participant } from '../sharing/participant.ts';
import { bytesOf, Series } from '../sharing/series.ts';
import { BLOCKING_READS_MAX, mayPredict } from '../sharing/speculation.ts';
import { slicesOf } from '../slices.ts';
import { copyOf } from '../snapshot.ts';
import { MISSING_MIN, type ViewStates } from '../view.ts';
import type { LargeLocks } from './large-locks.ts';

/** A run may miss this many keys, or guess that they are absent, for each one that is known. A wrong guess costs two reads, and no lock. */
const GUESSES_PER_KEY = 32;

export class LargeSeries extends Series {
  declare readonly locks: LargeLocks;
  readonly #local: LocalStates;
  #run: Run | LacksKeys | undefined;
  #predictedBytes = 0;
  #guesses = 0;
  #blockingReadsLeft = BLOCKING_READS_MAX;
  readonly #mayBlock = () => this.#blockingReadsLeft-- > 0;
  readonly #guessesMax: number;

  constructor(locks: LargeLocks, nowMs: number, local: LocalStates) {
    super(locks, nowMs, true);
    this.#local = local;
    this.#guessesMax = GUESSES_PER_KEY * Math.max(MISSING_MIN, locks.states.size);
  }

  /** Runs the transaction, and collects its writes. Those of a void run are a guess at the keys that need locks. */
  async run(participant: Participant, clock: Clock): Promise<void> {
    await this.runAll([participant]);
    const run = this.#run;
    if (run === undefined) return;
    const { limits } = participant.job;
    let bytes = 0;
    for await (const slice of slicesOf(run.writes, clock))
      for (const [name, state] of slice) bytes += bytesOf(name, state);
    const counted = bytes > limits.writtenBytesMax ? overLimit('writtenBytesMax') : run;
    for await (const slice of slicesOf(counted.writes, clock))
      for (const [name, state] of slice) {
        this.writes.set(name, state);
        this.locks.window.expect(name, heldBytesOf(state.value));
      }
    this.isVoid = run.kind === 'lacks keys';
    if (!this.isVoid && counted.kind !== 'lacks keys') this.runs.set(participant, counted);
  }

  override statesFor(job: Job<unknown>): ViewStates {
    const { states, predicted } = this.locks;
    const isAllowed = mayPredict(job);
    return {
      get size() {
        return job.keys.size;
      },
      get hasPredictions() {
        return predicted.size > 0;
      },
      // Leaves room for the right keys after wrong ones.
      missingMin: Math.min(this.#guessesMax, job.limits.keysMax / 2 - states.size),
      get: (name) => states.get(name) ?? predicted.get(name),
      reload: (names) => this.locks.reload(names),
      predict: (name) => (isAllowed ? this.#predict(name, job) : undefined),
      assumeAbsent: isAllowed ? (name) => predicted.set(name, UNKNOWN) : undefined,
    };
  }

  protected override add({ job }: Participant, run: Run | LacksKeys): void {
    assert(this.#run === undefined, 'a large series has one run');
    assert(run.kind !== 'finished' || !job.isReadOnly || run.writes.size === 0, 'a reader writes nothing');
    this.#run = run;
  }

  /** A cold or remote key is guessed to be absent. The next round reads all of them together. */
  #predict(name: string, job: Job<unknown>): FoundKey | undefined {
    if (job.keys.size >= job.limits.keysMax) return undefined;
    const key = latin1Bytes(name);
    const found = this.#local.peek(key, this.#mayBlock);
    if (found === undefined || (found === UNKNOWN && this.#guesses++ >= this.#guessesMax)) return undefined;
    this.#predictedBytes += heldBytesOf(found.value);
    if (this.#predictedBytes > Math.max(0, this.locks.values.freeBytes)) return undefined;
    const state = hasExpired(found, this.nowMs) ? EXPIRED : found.value === undefined ? found : copyOf(found);
    job.addKey(name, key);
    this.locks.predicted.set(name, state);
    return state;
  }
}
