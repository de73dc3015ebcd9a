/**
 * Runs a batch on predictions for the keys that are not locked yet, which finds its undeclared keys in one run. That run counts if the
 * locks then find the same states.
 */
import { latin1Bytes } from '../../base/bytes.ts';
import { assert } from '../../base/errors.ts';
import { RecencyMap } from '../../base/recency-map.ts';
import { isCollection, recordBytesOf } from '../../collections/collection.ts';
import type { FoundKey } from '../../ops/key-view.ts';
import { isSameVersion } from '../../version/version.ts';
import { EXPIRED, hasExpired } from '../expiry.ts';
import type { Job } from '../job.ts';
import { type LocalStates, UNKNOWN } from '../local-states.ts';
import { entryBytesOf } from '../pages/sizes.ts';
import { copyOf } from '../snapshot.ts';
import { MISSING_MIN, type ViewStates } from '../view.ts';
import type { Batch } from './batch.ts';
import type { Locks } from './locks.ts';
import type { Participant } from './participant.ts';
import { Series } from './series.ts';

const REMEMBERED_KEYS_MAX = 4096;
/** The most memory for the predicted states of all attempts on this node. It is not charged to requests, so it cannot fail one. */
const BYTES_MAX = 8 * 1024 * 1024;
/**
 * The most disk reads with which one series may block the event loop. They are not wasted: the lock then finds the record
 * cached.
 */
export const BLOCKING_READS_MAX = 128;

/** A script that leaves this many declared keys unwritten saves far more in locks than a wrong prediction costs. */
const UNWRITTEN_KEYS_MIN = 32;

/**
 * Chooses the batches that run before any lock. Where all keys are declared, a wrong prediction would cost a run, and a right one save
 * only the locks of the keys that are not written.
 */
export class Speculator {
  readonly local: LocalStates;
  bytesLeft = BYTES_MAX;
  /** The hashes of the first keys of recent transactions that had undeclared keys. */
  readonly #firstKeys = new RecencyMap<number, true>();
  /** The scripts whose last call with many keys left many of them unwritten. */
  readonly #readers = new RecencyMap<string, true>();

  constructor(local: LocalStates) {
    this.local = local;
  }

  onDone({ job, hashes: [hash] }: Participant, writtenCount: number): void {
    if (isWideScript(job)) this.#noteScript(job.script!, job.declaredCount - writtenCount);
    if (!job.hasUndeclaredKeys || hash === undefined) return;
    this.#firstKeys.set(hash, true);
    if (this.#firstKeys.size > REMEMBERED_KEYS_MAX) this.#firstKeys.delete(this.#firstKeys.oldest!.key);
  }

  suits(batch: Batch): boolean {
    const participants = batch.participants();
    return (
      participants.some(({ job, hashes }) => this.#firstKeys.has(hashes[0]!) || this.#isReader(job)) &&
      participants.every(({ job }) => mayRunFirst(job)) &&
      batch.keys.size <= keysMaxOf(participants[0]!.job) &&
      [...batch.keys.values()].every((key) => this.local.peek(key) !== undefined)
    );
  }

  #noteScript(script: string, unwrittenCount: number): void {
    if (unwrittenCount >= UNWRITTEN_KEYS_MIN) this.#readers.set(script, true);
    else this.#readers.delete(script);
    if (this.#readers.size > REMEMBERED_KEYS_MAX) this.#readers.delete(this.#readers.oldest!.key);
  }

  #isReader(job: Job<unknown>): boolean {
    return isWideScript(job) && this.#readers.has(job.script!);
  }
}

/** Whether the job is one script with many declared keys. A MULTI of several is excluded, because `script` names only the first. */
export function isWideScript({ script, declaredCount, inputSize }: Job<unknown>): boolean {
  return script !== undefined && declaredCount >= UNWRITTEN_KEYS_MIN && (inputSize.scripts ?? 0) <= 1;
}

/**
 * The most keys that predictions may bring a transaction or a series to. The other half is left for the right keys after a wrong
 * prediction.
 */
function keysMaxOf(job: Job<unknown>): number {
  return job.limits.keysMax / 2;
}

/**
 * Whether the job may run on predictions. It may not once a replica is full, because a needless lock would leave a tombstone
 * there.
 */
export function mayPredict(job: Job<unknown>): boolean {
  return job.mayPredict && !job.returnsVersions && job.room === 'assumed';
}

/** A watched key must be locked even if no run touches it. A job that has loaded pages locks its key to keep them. */
function mayRunFirst(job: Job<unknown>): boolean {
  return (
    mayPredict(job) &&
    job.attemptKind !== 'large' &&
    job.watched.size === 0 &&
    !job.runner.tookWholeTurn &&
    job.runner.pages.loads === 0
  );
}

export class SpeculativeSeries extends Series {
  readonly #locked: ReadonlyMap<string, FoundKey>;
  /** The state that the runs assumed for each other key that they touched. */
  readonly #predicted = new Map<string, FoundKey>();
  /** The jobs whose runs may have seen a prediction. */
  readonly #jobs = new Set<Job<unknown>>();
  readonly #speculator: Speculator;
  #predictedBytes = 0;
  #blockingReadsLeft = BLOCKING_READS_MAX;
  readonly #mayBlock = () => this.#blockingReadsLeft-- > 0;

  constructor(locks: Locks, nowMs: number, speculator: Speculator) {
    super(locks, nowMs, true);
    this.#locked = new Map(locks.states);
    this.#speculator = speculator;
  }

  override get lacksLocks(): boolean {
    for (const name of this.#predicted.keys()) if (!this.locks.states.has(name)) return true;
    return false;
  }

  override statesFor(job: Job<unknown>): ViewStates {
    const { keys } = job;
    const certain = super.statesFor(job);
    const predicted = this.#predicted;
    const isAllowed = mayPredict(job);
    // `guessesLeft` counts how many more undeclared keys this run may assume to be absent when this node knows nothing about
    // them. Without the limit, a script that probes names until it finds a present key would add thousands of keys, which all
    // need locks. Each written key allows one more guess, so a script that creates many keys is not stopped.
    let guessesLeft = Math.max(MISSING_MIN, keys.size);
    return {
      get size() {
        return keys.size;
      },
      get hasPredictions() {
        return predicted.size > 0;
      },
      get: (name) => {
        const known = certain.get(name) ?? predicted.get(name);
        if (known === undefined && isAllowed && keys.has(name)) this.#predict(name, keys.get(name)!);
        if (predicted.size > 0) this.#jobs.add(job);
        return known ?? predicted.get(name);
      },
      predict: (name, writtenCount) => {
        if (!isAllowed || Math.max(keys.size, predicted.size) >= keysMaxOf(job)) return undefined;
        const key = latin1Bytes(name);
        const state = this.#predict(name, key, () => writtenCount + guessesLeft-- > 0);
        if (state === undefined) return undefined;
        job.addKey(name, key);
        this.#jobs.add(job);
        return state;
      },
    };
  }

  /** For a series before any lock: the declared keys that need none. */
  untouchedKeys(): string[] {
    return this.isIntact
      ? [...this.locks.batch.keys.keys()].filter((name) => !this.#predicted.has(name))
      : [];
  }

  /** Whether this series, which must be intact, would give the same results if it were repeated on the locked states at `nowMs`. */
  holdsAt(nowMs: number): boolean {
    if (nowMs !== this.nowMs || this.locks.expired.size > 0) return false;
    return this.#areLocked(this.#locked) && this.#areLocked(this.#predicted);
  }

  /** Call it once, before the next series or after the attempt's last round. */
  end(): void {
    const { batch, states } = this.locks;
    this.#speculator.bytesLeft += this.#predictedBytes;
    assert(this.#speculator.bytesLeft <= BYTES_MAX, 'a series returns its memory once');
    if (!this.#areLocked(this.#predicted)) for (const job of this.#jobs) job.onMisprediction();
    if (this.#predicted.size > 0 || batch.participants().some(({ job }) => job.hasUndeclaredKeys))
      this.#speculator.local.learn(states);
  }

  #areLocked(assumed: ReadonlyMap<string, FoundKey>): boolean {
    for (const [name, state] of assumed) if (!isSameState(state, this.locks.states.get(name))) return false;
    return true;
  }

  /** @param mayGuess asked if this node knows nothing of the key. */
  #predict(name: string, key: Uint8Array, mayGuess = () => true): FoundKey | undefined {
    assert(!this.#predicted.has(name), 'all runs of a series see the same prediction');
    const found = this.#speculator.local.peek(key, this.#mayBlock);
    const bytes = entryBytesOf(name, found?.value);
    if (found === undefined || bytes > this.#speculator.bytesLeft || (found === UNKNOWN && !mayGuess())) {
      // The run is void, so further reads would save nothing.
      this.#blockingReadsLeft = 0;
      return undefined;
    }
    this.#speculator.bytesLeft -= bytes;
    this.#predictedBytes += bytes;
    const state = hasExpired(found, this.nowMs) ? EXPIRED : copyOf(found);
    this.#predicted.set(name, state);
    return state;
  }
}

export function isSameState(a: FoundKey, b: FoundKey | undefined): boolean {
  if (a === b) return true;
  if (b === undefined || a.expiryMs !== b.expiryMs || !isSameVersion(a.version, b.version)) return false;
  if (a.value === undefined || b.value === undefined) return a.value === b.value;
  return (
    isCollection(a.value) === isCollection(b.value) &&
    Buffer.compare(recordBytesOf(a.value), recordBytesOf(b.value)) === 0
  );
}
