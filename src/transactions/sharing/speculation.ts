/**
 * Runs a batch on this node's replica before any key is locked, which finds its undeclared keys in one run. That run counts if the
 * locks then find the same states.
 */
import { latin1Bytes } from '../../base/bytes.js';
import { TRANSACTION_KEYS_MAX } from '../../base/limits.js';
import { RecencyMap } from '../../base/recency-map.js';
import { isCollection, type Value } from '../../collections/collection.js';
import type { FoundKey } from '../../ops/key-view.js';
import { isSameVersion } from '../../version/version.js';
import { EXPIRED, hasExpired } from '../expiry.js';
import type { Job } from '../job.js';
import type { LocalStates } from '../local-states.js';
import { heldBytesOf } from '../pages/sizes.js';
import { copyOf } from '../snapshot.js';
import type { ViewStates } from '../view.js';
import type { Batch } from './batch.js';
import type { Locks } from './locks.js';
import type { Participant } from './participant.js';
import { Series } from './series.js';

const REMEMBERED_KEYS_MAX = 4096;
/** Leaves room for the right keys after a wrong prediction. */
const KEYS_MAX = TRANSACTION_KEYS_MAX / 2;
/** For the predicted states of all attempts on this node. No request pays for them, so none fails because of them. */
const BYTES_MAX = 8 * 1024 * 1024;
/** Per series. The lock would make the same blocking read, and finds the record cached instead. */
const BLOCKING_READS_MAX = 128;

/** Chooses the batches that speculate. Where all keys are declared, a wrong prediction would cost a run, and a right one save none. */
export class Speculator {
  readonly local: LocalStates;
  bytesLeft = BYTES_MAX;
  /** The hashes of the first keys of recent transactions that had undeclared keys. */
  readonly #firstKeys = new RecencyMap<number, true>();

  constructor(local: LocalStates) {
    this.local = local;
  }

  onDone({ job, hashes: [hash] }: Participant): void {
    if (!job.hasUndeclaredKeys || hash === undefined) return;
    this.#firstKeys.set(hash, true);
    if (this.#firstKeys.size > REMEMBERED_KEYS_MAX) this.#firstKeys.delete(this.#firstKeys.oldest!.key);
  }

  suits(batch: Batch): boolean {
    const participants = batch.participants();
    return (
      participants.some(({ hashes }) => this.#firstKeys.has(hashes[0]!)) &&
      participants.every(({ job }) => maySpeculate(job)) &&
      batch.keys.size <= KEYS_MAX &&
      [...batch.keys.values()].every((key) => this.local.peek(key) !== undefined)
    );
  }
}

/**
 * A watched key must be locked even if no run touches it. On a full replica, a needless lock would leave a tombstone. A job that
 * has loaded pages may be starting over because they were gone, and would predict the same root again.
 */
function maySpeculate({ watched, returnsVersions, room, isHeavy, pages }: Job<unknown>): boolean {
  return watched.size === 0 && !returnsVersions && room === 'assumed' && !isHeavy && pages.loads === 0;
}

export class SpeculativeSeries extends Series {
  /** The state that the runs assumed for each key that they touched. */
  readonly #predicted = new Map<string, FoundKey>();
  readonly #speculator: Speculator;
  #predictedBytes = 0;
  #blockingReadsLeft = BLOCKING_READS_MAX;
  readonly #mayBlock = () => this.#blockingReadsLeft-- > 0;

  constructor(locks: Locks, nowMs: number, speculator: Speculator) {
    super(locks, nowMs, true);
    this.#speculator = speculator;
  }

  override statesFor({ keys }: Job<unknown>): ViewStates {
    return {
      size: keys.size,
      get: (name) =>
        this.writes.get(name) ?? this.#predicted.get(name) ?? this.#predict(name, keys.get(name)),
      predict: (name) => {
        const key = latin1Bytes(name);
        const state = keys.size < KEYS_MAX ? this.#predict(name, key) : undefined;
        if (state !== undefined) keys.set(name, key);
        return state;
      },
    };
  }

  /** The declared keys that need no lock. */
  untouchedKeys(): string[] {
    return this.isIntact
      ? [...this.locks.batch.keys.keys()].filter((name) => !this.#predicted.has(name))
      : [];
  }

  /** Whether a series on the locked states at this time would have the same runs. */
  holdsAt(nowMs: number): boolean {
    const { states, expired } = this.locks;
    if (!this.isIntact || nowMs !== this.nowMs || expired.size > 0) return false;
    for (const [name, predicted] of this.#predicted)
      if (!isSameState(predicted, states.get(name))) return false;
    return true;
  }

  /** Call it once, after the attempt's last round. */
  end(): void {
    this.#speculator.bytesLeft += this.#predictedBytes;
  }

  #predict(name: string, key: Uint8Array | undefined): FoundKey | undefined {
    if (key === undefined) return undefined;
    const found = this.#speculator.local.peek(key, this.#mayBlock);
    const bytes = heldBytesOf(found?.value);
    if (found === undefined || bytes > this.#speculator.bytesLeft) {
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

function isSameState(a: FoundKey, b: FoundKey | undefined): boolean {
  if (b === undefined || a.expiryMs !== b.expiryMs || !isSameVersion(a.version, b.version)) return false;
  if (a.value === undefined || b.value === undefined) return a.value === b.value;
  return (
    isCollection(a.value) === isCollection(b.value) &&
    Buffer.compare(bytesOf(a.value), bytesOf(b.value)) === 0
  );
}

function bytesOf(value: Value): Uint8Array {
  return isCollection(value) ? value.recordValue() : value;
}
