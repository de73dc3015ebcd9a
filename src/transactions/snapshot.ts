/** Reads several keys without locks: in passes, until a pass agrees with the one before. */

import { allOf } from '../base/key-window.js';
import { CLAIMED_KEYS_MAX } from '../base/limits.js';
import { copyValue } from '../collections/collection.js';
import type { FoundKey } from '../ops/key-view.js';
import { pairOf } from '../ops/keys.js';
import { isUnchanged, type Watch } from '../ops/sequence.js';
import type { Clock } from '../ports/clock.js';
import type { ResultMemory } from '../scheduling/memory/result-memory.js';
import { isSameVersion, type Version } from '../version/version.js';
import type { Contention } from './contention/contention.js';
import { Precedence } from './contention/precedence.js';
import type { Deadline } from './deadline.js';
import { hasExpired } from './expiry.js';
import { LimitError, SMALL_LIMITS } from './limits.js';
import { heldBytesOf } from './pages/sizes.js';
import type { Registers, StepOptions } from './protocol/registers.js';
import { type Holder, holderOf } from './protocol/steps.js';
import type { Resolver } from './resolver.js';

export interface SnapshotParts {
  readonly clock: Clock;
  readonly registers: Registers;
  readonly resolver: Resolver;
  readonly contention: Contention;
  /** A version time below those of new writes, and above the tombstones that are being collected. */
  readonly recentVersionTime: () => number;
}

/** The states of some keys, and a wall time at which none of them had expired. */
export interface TimedStates {
  readonly states: FoundKey[];
  readonly wallMs: number;
}

/** Before this pass the reader takes a turn, and two passes later it claims the keys. */
const TURN_PASS = 3;
const CLAIM_PASS = TURN_PASS + 2;
/** If the keys change in spite of the claim, the reader pauses between passes. */
const BACKOFF_PASS = CLAIM_PASS + 3;
const BACKOFF_MS_MAX = 128;

/** One pass of one key: its state; `same` if that agrees with the last pass; or the transaction that holds it. */
type Reading = FoundKey | 'same' | Holder;

export class Snapshot {
  readonly #parts: SnapshotParts;
  readonly #keys: readonly Uint8Array[];
  readonly #deadline: Deadline;
  /** From the last pass; undefined for a key that was locked. */
  readonly #states: (FoundKey | undefined)[];
  /** The keys that have differed between passes. */
  readonly #changed = new Set<Uint8Array>();
  readonly #memory: ResultMemory | undefined;
  #bytes = 0;
  #precedence: Precedence | undefined;
  /** The present pass has waited long for a holder. */
  #isInterrupted = false;

  /** @param keys distinct. */
  constructor(parts: SnapshotParts, keys: readonly Uint8Array[], deadline: Deadline, memory?: ResultMemory) {
    this.#memory = memory;
    this.#parts = parts;
    this.#keys = keys;
    this.#deadline = deadline;
    this.#states = keys.map(() => undefined);
  }

  /**
   * States that all held at one instant: between two passes that found the same versions.
   * @param mayGiveUp whether to return undefined if the keys keep changing.
   */
  async atOneInstant(mayGiveUp: boolean): Promise<TimedStates | undefined> {
    let [earlierTime, time, wallMs] = [0, 0, 0];
    const isDone = await this.#repeat(true, mayGiveUp ? CLAIM_PASS : Number.POSITIVE_INFINITY, async () => {
      [earlierTime, time] = [time, this.#parts.recentVersionTime()];
      wallMs = this.#parts.clock.wallMs();
      return this.pass((before) => {
        if (before === undefined) return undefined;
        return {
          if: pairOf(before.version),
          absentSince: before.value === undefined ? earlierTime : undefined,
        };
      });
    });
    return isDone ? { states: this.#states as FoundKey[], wallMs } : undefined;
  }

  /**
   * States that show no transaction in part: every mark among them was seen before their pass began, so that its
   * transaction had locked all its keys by then.
   */
  async together(seenMarks: readonly (Version | undefined)[] | undefined): Promise<TimedStates> {
    let marks = seenMarks;
    let wallMs = 0;
    await this.#repeat(false, Number.POSITIVE_INFINITY, async () => {
      await this.pass(() => undefined);
      wallMs = this.#parts.clock.wallMs();
      await this.#rereadExpired(wallMs);
      // A tombstone may have been collected meanwhile, and its mark with it.
      let isDone = !this.#isInterrupted;
      for (const [i, state] of this.#states.entries()) {
        if (state !== undefined && (state.mark === undefined || isSameVersion(state.mark, marks?.[i])))
          continue;
        this.#changed.add(this.#keys[i]!);
        isDone = false;
      }
      marks = this.#states.map((state) => state?.mark);
      return isDone;
    });
    return { states: this.#states as FoundKey[], wallMs };
  }

  /** Keys that share an expiry must vanish together, although a pass may read some before it and some after. */
  async #rereadExpired(wallMs: number): Promise<void> {
    const expired = this.#states.flatMap((state, i) =>
      state !== undefined && hasExpired(state, wallMs) ? [i] : [],
    );
    await allOf(expired, (i) => this.#refresh(i, undefined));
  }

  /** @returns false if no pass up to the last one succeeded. */
  async #repeat(holdsWrites: boolean, lastPass: number, pass: () => Promise<boolean>): Promise<boolean> {
    try {
      for (let count = 1; count <= lastPass; count++) {
        if (count >= BACKOFF_PASS)
          await this.#deadline.sleep(Math.min(2 ** (count - BACKOFF_PASS), BACKOFF_MS_MAX));
        if (count >= TURN_PASS) {
          this.#deadline.check();
          this.#deadline.onRetry();
          this.#precedence ??= new Precedence(this.#parts.contention, this.#deadline);
          const precedence = this.#precedence;
          const keys = this.#keys.length <= CLAIMED_KEYS_MAX ? this.#keys : [...this.#changed];
          await precedence.takeTurn(keys, 'cluster');
          if (count >= CLAIM_PASS) await precedence.claim(keys, holdsWrites);
        }
        this.#isInterrupted = false;
        if (await pass()) return true;
      }
      return false;
    } finally {
      this.#precedence?.end();
    }
  }

  /**
   * Reads every key.
   * @param watchOf the condition under which a key's earlier state still holds.
   * @returns whether all earlier states still hold.
   */
  async pass(watchOf: (before: FoundKey | undefined) => Watch | undefined): Promise<boolean> {
    const areSame = await allOf([...this.#keys.keys()], (i) => this.#refresh(i, watchOf(this.#states[i])));
    return areSame.every(Boolean);
  }

  /** Reads one key. @returns whether its earlier state still holds. */
  async #refresh(i: number, watch: Watch | undefined): Promise<boolean> {
    const key = this.#keys[i]!;
    let reading = await this.#read(i, watch);
    if (isHolder(reading)) {
      const { contention, resolver } = this.#parts;
      await contention.waits.behind(
        resolver.clear(key, reading),
        this.#deadline,
        this.#memory?.requester ?? {},
        key,
        () => {
          this.#isInterrupted = true;
          this.#precedence?.end();
        },
      );
      reading = await this.#read(i, watch);
    }
    this.#deadline.onProgress();
    if (reading === 'same') return true;
    if (watch !== undefined || isHolder(reading)) this.#changed.add(key);
    this.#keep(i, isHolder(reading) ? undefined : reading);
    return false;
  }

  #read(i: number, watch: Watch | undefined): Promise<Reading> {
    return readWatched(
      this.#parts.registers,
      this.#keys[i]!,
      watch,
      { account: this.#memory?.reads },
      (found): Reading => {
        const holder = holderOf(found);
        if (holder !== undefined) return holder;
        // A lease's renewal keeps the version. The earlier expiry may have passed by the snapshot's instant.
        const isRenewed = found.expiryMs !== this.#states[i]?.expiryMs;
        return watch !== undefined && isUnchanged(found, watch) && !isRenewed ? 'same' : copyOf(found);
      },
    );
  }

  #keep(i: number, state: FoundKey | undefined): void {
    this.#bytes += heldBytesOf(state?.value) - heldBytesOf(this.#states[i]?.value);
    if (this.#bytes > SMALL_LIMITS.copiedBytesMax)
      throw new LimitError('copiedBytesMax', SMALL_LIMITS, 'read fewer keys');
    this.#memory?.cover(this.#bytes);
    this.#states[i] = state;
  }
}

/** Reads a key in order to check a watch. For an absent key that takes the GC watermark, which an update learns at any feature level. */
export function readWatched<T>(
  registers: Registers,
  key: Uint8Array,
  watch: Watch | undefined,
  options: StepOptions,
  pick: (found: FoundKey) => T,
): Promise<T> {
  if (watch?.absentSince === undefined) return registers.read(key, pick, options);
  return registers.update(key, (found) => ({ result: pick(found) }), {
    ...options,
    wantsFoundVersion: true,
  });
}

export function copyOf(found: FoundKey): FoundKey {
  return { ...found, value: found.value && copyValue(found.value) };
}

function isHolder(reading: Reading): reading is Holder {
  return reading !== 'same' && 'coordinator' in reading;
}
