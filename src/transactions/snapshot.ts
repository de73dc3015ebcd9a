/**
 * Reads several keys at one instant, without locks. A *pass* reads every key once. If two consecutive passes find the same
 * versions, all those states held together between the passes. While writers keep changing the keys, the reader first takes a
 * turn and then claims the keys, which holds the writers back.
 */

import { ARENA_BYTES_MAX, ARENA_BYTES_MIN, ByteArena } from '../base/byte-arena.ts';
import { KeyWindow } from '../base/key-window.ts';
import { CLAIMED_KEYS_MAX } from '../base/limits.ts';
import {
  copyValue,
  decodeValue,
  encodeValue,
  isCollection,
  isPaged,
  isTimedHash,
  type Value,
} from '../collections/collection.ts';
import type { FoundKey } from '../ops/key-view.ts';
import { pairOf } from '../ops/keys.ts';
import { isUnchanged, type Watch } from '../ops/sequence.ts';
import type { Clock } from '../ports/clock.ts';
import { NODE_TERMS } from '../scheduling/request-terms.ts';
import type { ResultMemory } from '../scheduling/result-memory.ts';
import type { Version } from '../version/version.ts';
import { COMPARED_MAX } from '../wire/comparison-messages.ts';
import type { Contention } from './contention/contention.ts';
import { Precedence } from './contention/precedence.ts';
import type { Deadline } from './deadline.ts';
import { LimitError, SMALL_LIMITS } from './limits.ts';
import { heldBytesOf } from './pages/sizes.ts';
import { ReadResponder } from './protocol/read-responder.ts';
import type { Registers, StepOptions } from './protocol/registers.ts';
import { agreesWith, type Holder, holderOf, type Observation } from './protocol/steps.ts';
import type { Resolver } from './resolver.ts';

export interface SnapshotParts {
  readonly clock: Clock;
  readonly registers: Registers;
  readonly resolver: Resolver;
  readonly contention: Contention;
  /** A version time below those of new writes, and above the tombstones that are being collected. */
  readonly recentVersionTime: () => number;
}

export interface SnapshotOptions {
  /** The reservation that pays for the values which the snapshot keeps. */
  readonly memory?: ResultMemory | undefined;
  /**
   * Whether the caller needs this value. If not, the snapshot may store {@link UNWANTED} in its place. With this filter, only
   * `memory` limits the size of the values; the limit of a small transaction does not apply.
   */
  readonly wants?: (value: Value) => boolean;
}

/** Stands for a value that exists but was not copied. Callers recognize it by identity. */
export const UNWANTED = new Uint8Array(0);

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
/** Fewer keys would not repay an arena's first chunk. */
const ARENA_KEYS_MIN = 128;

/** The result of reading one key: its new state, `same` if it is unchanged since the last pass, or the transaction that holds it. */
type Reading = FoundKey | 'same' | Holder;
/** The condition under which a key's earlier state still holds. */
type WatchOf = (before: FoundKey | undefined) => Watch | undefined;

export class Snapshot {
  readonly #parts: SnapshotParts;
  readonly #keys: readonly Uint8Array[];
  readonly #deadline: Deadline;
  /** From the last pass; undefined for a key that was locked. */
  readonly #states: (FoundKey | undefined)[];
  /** By index: the keys whose last read found them absent, and learned the GC watermark. */
  readonly #absences = new Map<number, Observation>();
  /** The keys that have differed between passes. */
  readonly #changed = new Set<Uint8Array>();
  readonly #memory: ResultMemory | undefined;
  readonly #wants: SnapshotOptions['wants'];
  /** Only for the first pass, because an arena cannot free the values that later ones replace. */
  #arena: ByteArena | undefined;
  #bytes = 0;
  #precedence: Precedence | undefined;
  /** The present pass has found a new state of a timed hash. */
  #hasTimedChange = false;

  /** @param keys distinct. */
  constructor(
    parts: SnapshotParts,
    keys: readonly Uint8Array[],
    deadline: Deadline,
    options: SnapshotOptions,
  ) {
    this.#memory = options.memory;
    this.#wants = options.wants;
    this.#parts = parts;
    this.#keys = keys;
    this.#deadline = deadline;
    this.#states = keys.map(() => undefined);
    this.#arena = keys.length >= ARENA_KEYS_MIN ? new ByteArena() : undefined;
  }

  /**
   * Returns states that all held at one instant, or undefined if the reader gives up. It always gives up on a timed hash that
   * keeps changing, because no claim holds back the expiry of fields.
   * @param mayGiveUp whether to give up also if other keys still change under the claim.
   */
  async atOneInstant(mayGiveUp: boolean): Promise<TimedStates | undefined> {
    let [earlierTime, time, wallMs] = [0, 0, 0];
    const isLast = (count: number) =>
      mayGiveUp ? count === CLAIM_PASS : count >= TURN_PASS && this.#hasTimedChange;
    const isDone = await this.#repeat(isLast, async () => {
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

  /** @returns false if no pass up to the last one succeeded. */
  async #repeat(isLast: (count: number) => boolean, pass: () => Promise<boolean>): Promise<boolean> {
    try {
      for (let count = 1; ; count++) {
        if (count >= BACKOFF_PASS)
          await this.#deadline.sleep(Math.min(2 ** (count - BACKOFF_PASS), BACKOFF_MS_MAX));
        if (count >= TURN_PASS) {
          this.#deadline.check();
          this.#deadline.onRetry();
          this.#precedence ??= new Precedence(this.#parts.contention, this.#deadline);
          const precedence = this.#precedence;
          const keys = this.#keys.length <= CLAIMED_KEYS_MAX ? this.#keys : [...this.#changed];
          await precedence.takeTurn(keys, 'cluster');
          if (count >= CLAIM_PASS) await precedence.claim(keys, true);
        }
        this.#hasTimedChange = false;
        if (await pass()) return true;
        if (isLast(count)) return false;
        this.#arena = undefined;
      }
    } finally {
      this.#precedence?.end();
    }
  }

  /**
   * Reads every key, a full batch at a time. The reads share one responder, so a JavaScript promise is allocated only for a key
   * that is held or needs an atomic operation.
   * @returns whether all earlier states still hold.
   */
  async pass(watchOf: WatchOf): Promise<boolean> {
    let areSame = true;
    const onFailed = (i: number, error: unknown): void => window.onFailed(i, error);
    const finish = (i: number, watch: Watch | undefined, reading: Reading): void => {
      this.#deadline.onProgress();
      if (reading !== 'same') {
        areSame = false;
        if (watch !== undefined || isHolder(reading)) this.#changed.add(this.#keys[i]!);
        this.#keep(i, isHolder(reading) ? undefined : reading);
      }
      window.onDone();
    };
    const readAlone = (i: number, watch: Watch | undefined, holder?: Holder): void =>
      void this.#readAlone(i, watch, holder)
        .then((reading) => finish(i, watch, reading))
        .catch((error: unknown) => onFailed(i, error));
    const onFound = (i: number, found: FoundKey, record: Version): void => {
      const watch = watchOf(this.#states[i]);
      const reading = this.#onRead(i, watch, found, record);
      if (reading === undefined || isHolder(reading)) readAlone(i, watch, reading);
      else finish(i, watch, reading);
    };
    const options = {
      terms: this.#memory?.readTerms,
      wantsWatermark: true,
    };
    const responder = new ReadResponder({ onFound, onFailed }, options);
    const start = (i: number): void => {
      const watch = watchOf(this.#states[i]);
      if (watch?.absentSince !== undefined && !this.#absences.has(i)) readAlone(i, watch);
      else this.#parts.registers.startRead(this.#keys[i]!, responder, i);
    };
    const window = new KeyWindow({
      count: this.#keys.length,
      width: COMPARED_MAX,
      stopsOnError: true,
      start,
    });
    const errors = await window.run();
    if (errors.length > 0) throw errors[0];
    return areSame;
  }

  /** @returns undefined if the key is absent again, and the two reads do not prove that it was absent between them. */
  #onRead(i: number, watch: Watch | undefined, found: FoundKey, record: Version): Reading | undefined {
    const first = this.#absences.get(i);
    if (first !== undefined) {
      if (agreesWith(first, found, record) && watch?.absentSince !== undefined) return 'same';
      this.#absences.delete(i);
    }
    if (found.value !== undefined) return this.#readingOf(i, watch, found);
    if (watch?.absentSince !== undefined) return undefined;
    if (found.watermark !== undefined) this.#absences.set(i, { state: found, record });
    // A watch must not see this watermark, which may be below the one that an atomic operation learns.
    return this.#readingOf(i, watch, { ...found, watermark: undefined });
  }

  /**
   * Reads one key outside the batch. If a transaction holds the key, this waits for that transaction and reads once more, which
   * may find the next holder.
   * @param holder set if this pass has already found the key held, so that the first read is skipped.
   */
  async #readAlone(i: number, watch: Watch | undefined, holder: Holder | undefined): Promise<Reading> {
    const { contention, registers, resolver } = this.#parts;
    const key = this.#keys[i]!;
    const pick = (found: FoundKey): Reading => this.#readingOf(i, watch, found);
    const read = () => readWatched(registers, key, watch, { terms: this.#memory?.readTerms }, pick);
    // Awaiting a known holder is deliberate: it returns from the coordinator's callback, where the last read still counts as in
    // flight.
    const reading: Reading = await (holder ?? read());
    if (!isHolder(reading)) return reading;
    await contention.waits.behind(
      resolver.clear(key, reading),
      this.#deadline,
      this.#memory?.terms ?? NODE_TERMS,
      key,
      () => this.#precedence?.end(),
    );
    return read();
  }

  #readingOf(i: number, watch: Watch | undefined, found: FoundKey): Reading {
    const holder = holderOf(found);
    if (holder !== undefined) return holder;
    // A lease's renewal keeps the version. The earlier expiry may have passed by the snapshot's instant.
    const isRenewed = found.expiryMs !== this.#states[i]?.expiryMs;
    if (watch !== undefined && isUnchanged(found, watch) && !isRenewed) return 'same';
    return { ...found, value: found.value && this.#copy(found.value) };
  }

  /**
   * Copies a value, unless the caller does not want it. A timed hash is always copied, because `#keep` must recognize it to tell
   * {@link atOneInstant} that its fields may be expiring.
   */
  #copy(value: Value): Value {
    return this.#wants?.(value) === false && !isTimedHash(value) ? UNWANTED : copyInto(this.#arena, value);
  }

  /**
   * Replaces the stored state of key `i`, and accounts for the memory of its value.
   * @param state undefined if a transaction holds the key, so that the next pass cannot find it unchanged.
   * @throws KvError if the values exceed their limit or the memory budget.
   */
  #keep(i: number, state: FoundKey | undefined): void {
    this.#bytes += heldBytesOf(state?.value) - heldBytesOf(this.#states[i]?.value);
    if (this.#wants === undefined && this.#bytes > SMALL_LIMITS.copiedBytesMax)
      throw new LimitError('copiedBytesMax', SMALL_LIMITS, 'read fewer keys');
    this.#memory?.cover(this.#bytes);
    this.#states[i] = state;
    this.#hasTimedChange ||= state !== undefined && isTimedHash(state.value);
  }
}

/**
 * Reads a key in order to check a watch. Checking the watch of an absent key requires the GC watermark. Only an atomic operation
 * is certain to learn that, so such a key is read with an update that changes nothing.
 */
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

/**
 * Copies a value into the arena if it fits, which saves allocating a buffer for it. That pays even for a short collection,
 * because its readers create views of it, which would force a separate buffer.
 */
function copyInto(arena: ByteArena | undefined, value: Value): Value {
  const fits = value.length <= ARENA_BYTES_MAX && (isCollection(value) || value.length >= ARENA_BYTES_MIN);
  if (arena === undefined || !fits || isPaged(value)) return copyValue(value);
  return decodeValue(arena.copy(encodeValue(value)), isCollection(value));
}

function isHolder(reading: Reading): reading is Holder {
  return reading !== 'same' && 'coordinator' in reading;
}
