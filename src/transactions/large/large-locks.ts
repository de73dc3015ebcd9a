/**
 * The keys of a large attempt. Each is claimed, and then observed, or locked if that is not enough. A restart would lose minutes of work,
 * so the attempt waits for a held key, and locks a key again that fails validation.
 */
import { equalBytes, latin1Bytes } from '../../base/bytes.ts';
import { assert, definite, type KvError } from '../../base/errors.ts';
import { forEachKey, PARALLEL } from '../../base/key-window.ts';
import { isPaged, isTimedHash } from '../../collections/collection.ts';
import { wakeMsOf } from '../../ops/field-expiry.ts';
import type { FoundKey } from '../../ops/key-view.ts';
import { asKvErrorOrCrash, crashOnAssertion } from '../../ports/fatal-assertion.ts';
import { within } from '../../ports/pause.ts';
import { OutOfMemory } from '../../ports/worker.ts';
import { EXPIRED, type ExpiredState } from '../expiry.ts';
import type { Job } from '../job.ts';
import { heldBytesOf } from '../pages/sizes.ts';
import type { Holder, LockResult, Observation } from '../protocol/steps.ts';
import { NO_WRITES, type Writes } from '../protocol/transaction-record.ts';
import type { Resolver } from '../resolver.ts';
import { CONFLICT } from '../run-end.ts';
import type { Batch } from '../sharing/batch.ts';
import { type LockParts, Locks } from '../sharing/locks.ts';
import type { Participant } from '../sharing/participant.ts';
import { slicesOf } from '../slices.ts';
import { ValueWindow } from '../value-window.ts';
import type { Claimant } from './claimant.ts';
import { HeldValues } from './held-values.ts';

export interface LargeLockParts extends LockParts {
  readonly resolver: Resolver;
  /** Whether the process is about to reach its limit, even without its garbage. */
  readonly isOutOfMemory: () => boolean;
}

/** The concurrent steps. Another client's request waits for about this many on each node that it passes. */
const WIDTH = 4 * PARALLEL;
/** The large values in flight. */
const WINDOW_BYTES = 2 * 1024 * 1024;
/** A step that failed without effect is repeated while the deadline allows, after growing pauses. */
const REPEAT_PAUSE_MS = 100;
/**
 * The attempt waits for a held key in periods of this length. If the key is still held after one, the holder is assumed to be
 * the large attempt of its node, and their ages decide which gives way.
 */
const SMALL_HOLDER_MS = 500;
const SMALL_HOLDER_ROUND_TRIPS = 8;
/** If the holder's node has no large attempt, this attempt gives way after so many periods. */
const HOLDER_WAITS_MAX = 10;
/** After this many failed validations, the attempt locks every key instead of observing some. */
const LOCK_ALL_AFTER = 3;
/** After this many failed validations, the attempt ends and the transaction starts over. */
const VALIDATIONS_MAX = 6;
/** How often the attempt reads its record, so that it stops working soon after another node has aborted it. */
const RECORD_CHECK_MS = 1000;

export class LargeLocks extends Locks {
  /** The states that the last run assumed for keys that are not acquired yet. */
  readonly predicted = new Map<string, FoundKey>();
  /** Whether a state differs from the one that the last run saw, and whether that was a prediction. */
  hasChanged = false;
  hasMispredicted = false;
  readonly window: ValueWindow;
  readonly values: HeldValues;
  readonly #participant: Participant;
  readonly #job: Job<unknown>;
  readonly #parts: LargeLockParts;
  readonly #claimant: Claimant;
  /** So many of the first keys of the job are claimed. */
  #claimedCount = 0;
  /** By the state of each observed key. */
  readonly #observations = new Map<FoundKey | undefined, Observation>();
  /** The keys without a record, by watermark. Most observed keys share one of these. */
  readonly #absences = new Map<number | undefined, Observation>();
  /** The keys that have failed validation, and are not locked again yet. */
  readonly #invalid = new Set<string>();
  /** The keys that may hold an intent of this attempt. */
  readonly #touched = new Set<string>();
  #firstExpiryMs = Number.POSITIVE_INFINITY;
  /** Whether a key was acquired after the last {@link expireAll}. */
  #hasNewStates = false;
  #failedValidations = 0;
  #checkedMs: number;

  constructor(batch: Batch, owner: Holder, parts: LargeLockParts, claimant: Claimant) {
    super(batch, owner, parts);
    this.#participant = batch.first;
    this.#job = batch.first.job;
    this.#parts = parts;
    this.#claimant = claimant;
    this.values = new HeldValues(batch.first);
    this.window = new ValueWindow(parts.steps.registers, WINDOW_BYTES, WIDTH);
    this.#checkedMs = parts.clock.monotonicMs();
  }

  /** Gives each key of the job a state, unless the participant leaves. @param writes those of the last run. @throws KvError */
  override async acquire(writes: Writes = NO_WRITES): Promise<void> {
    const { keys, watched } = this.#job;
    const mayObserve = this.#failedValidations < LOCK_ALL_AFTER;
    const needsLock = (name: string) =>
      !mayObserve || writes.has(name) || watched.has(name) || this.#invalid.has(name);
    const isWanted = (name: string) =>
      !this.states.has(name) ||
      this.#invalid.has(name) ||
      (this.#observationOf(name) !== undefined && needsLock(name));
    const acquire = (name: string) => (needsLock(name) ? this.#lock(name) : this.#observe(name));
    await this.#claim();
    // The watch of an absent key fires once the GC watermark has passed it.
    await this.#forEach(watched.keys(), acquire, isWanted);
    await this.#forEach(keys.keys(), acquire, isWanted);
  }

  /**
   * Reads dropped values again. A key that has changed since it was acquired needs no check here: its lock or its validation finds that.
   * @throws KvError
   */
  async reload(names: readonly string[]): Promise<ReadonlyMap<string, FoundKey>> {
    const reloaded = new Map<string, FoundKey>();
    await this.#forEach(names, async (name) => {
      const value = await this.steps.readValue(latin1Bytes(name), this.#readOn(name));
      const { expiryMs, version } = this.states.get(name) ?? EXPIRED;
      reloaded.set(name, { value, expiryMs, version });
    });
    if (this.#participant.hasLeft) throw definite('CONFLICT', 'the attempt has ended');
    return reloaded;
  }

  /**
   * {@link Locks.expire} in slices. Without new states, the previous serialization point stands. Otherwise states that keep expiring
   * would void every run.
   */
  async expireAll(nowMs: number): Promise<void> {
    if (!this.#hasNewStates) return;
    this.#hasNewStates = false;
    // No lock keeps a listed key from expiring, so the real time counts.
    if (this.#job.listings?.expire(this.clock.wallMs())) this.hasChanged = true;
    if (nowMs < this.#firstExpiryMs) return;
    for await (const slice of slicesOf(this.states, this.#parts.clock)) {
      if (this.#participant.hasLeft) return;
      const dueHashes = this.expire(nowMs, slice);
      if (dueHashes.length > 0) await this.expireFields(dueHashes, nowMs);
    }
  }

  protected override keepExpired(name: string, state: ExpiredState): void {
    assert(this.#touched.has(name), 'a key that expires is locked');
    super.keepExpired(name, state);
    this.hasChanged = true;
  }

  /** After a failure, call {@link acquire}, and validate all keys again. @throws KvError */
  override async validate(): Promise<boolean> {
    assert(this.#invalid.size === 0, 'a key that has failed validation is locked before the next one');
    assert(this.predicted.size === 0, 'every prediction is checked before validation');
    const { steps } = this;
    await this.#forEach(this.states.keys(), async (name) => {
      const [key, first, options] = [latin1Bytes(name), this.#observationOf(name), this.#readOn(name)];
      assert(first !== undefined || this.#touched.has(name), 'a key is observed or locked');
      const isValid = first
        ? steps.isUnchanged(key, first, options)
        : steps.isLocked(key, this.owner.id, options, true);
      if (!(await isValid)) this.#invalid.add(name);
    });
    if (this.#invalid.size === 0) return !this.#participant.hasLeft;
    if (++this.#failedValidations === VALIDATIONS_MAX) this.#participant.leave(CONFLICT);
    else await this.#checkRecord();
    return false;
  }

  /** The job's first keys go first: they are the declared ones, for which others probably wait. Ends early if no release succeeds. */
  override async release(writes: Writes): Promise<boolean> {
    const touched = this.#touched;
    const slow = [...this.window.slow].filter((name) => touched.delete(name));
    const leading: string[] = [];
    let seen = 0;
    for (const name of this.#job.keys.keys()) {
      if (seen++ === WIDTH) break;
      if (touched.delete(name)) leading.push(name);
    }
    for (const each of [this.states, this.predicted, this.#observations]) each.clear();
    const step = (name: string) =>
      this.steps.release(latin1Bytes(name), this.owner.id, writes, this.window.slow.has(name));
    const release = (name: string) => this.window.run(name, step, heldBytesOf(writes.get(name)?.value));
    const first = this.#inParallel(leading, release);
    // The window runs these one at a time.
    const slowReleases = slow.map(release);
    this.slowReleases = Promise.all(slowReleases).catch(() => {});
    let failures = 0;
    const onFailure = (error: unknown): void => {
      crashOnAssertion(this.clock, error);
      failures++;
    };
    (await first).errors.forEach(onFailure);
    for (const released of slowReleases) await released.catch(onFailure);
    for await (const slice of slicesOf(touched, this.#parts.clock)) {
      const { errors } = await this.#inParallel(slice, release);
      errors.forEach(onFailure);
      if (errors.length === slice.length) return false;
    }
    return failures === 0;
  }

  #inParallel(names: readonly string[], step: (name: string) => Promise<unknown>) {
    return this.steps.registers.withHeadroom(WIDTH, () => forEachKey(names, step, WIDTH, false));
  }

  /** A read of a large value gets more time, because the copies of one that has timed out are still in memory when it is repeated. */
  #readOn(name: string): { readonly timeoutMs: number } {
    const { deadline } = this.#job;
    return this.window.slow.has(name) ? deadline.costlyStep() : deadline.step();
  }

  #observationOf(name: string): Observation | undefined {
    return this.#observations.get(this.states.get(name));
  }

  async #claim(): Promise<void> {
    const { keys, deadline } = this.#job;
    assert(
      this.#participant.hasLeft || this.#claimedCount <= keys.size,
      'a job drops no key during its attempt',
    );
    if (this.#claimedCount === keys.size) return;
    let position = 0;
    for await (const slice of slicesOf(keys.keys(), this.#parts.clock)) {
      const fresh = slice.slice(Math.max(0, this.#claimedCount - position));
      position += slice.length;
      this.batch.dropAbandoned();
      if (this.#participant.hasLeft) return;
      if (fresh.length === 0) continue;
      await this.#claimant.add(fresh.map(latin1Bytes));
      deadline.onProgress();
    }
    this.#claimedCount = position;
  }

  /** Takes one step for each wanted key, until the participant leaves. @throws KvError */
  async #forEach(
    names: Iterable<string>,
    step: (name: string) => Promise<void>,
    isWanted: (name: string) => boolean = () => true,
  ): Promise<void> {
    const { clock } = this.#parts;
    const { deadline } = this.#job;
    const checkedStep = (name: string): Promise<void> => {
      this.batch.dropAbandoned();
      if (this.#participant.hasLeft) return Promise.resolve();
      if (this.#parts.isOutOfMemory()) throw new OutOfMemory();
      return step(name).then(onProgress);
    };
    const onProgress = () => deadline.onProgress();
    const take = (name: string): Promise<void> => {
      if (!this.states.has(name)) this.window.measure(name);
      return this.window.run(name, checkedStep);
    };
    for await (const slice of slicesOf(names, clock)) {
      if (clock.monotonicMs() - this.#checkedMs >= RECORD_CHECK_MS) await this.#checkRecord();
      for (let [pending, repeats] = [slice.filter(isWanted), 1]; pending.length > 0; repeats++) {
        const { failures } = await this.#inParallel(pending, take);
        const pauseMs = repeats * REPEAT_PAUSE_MS;
        for (const { error } of failures)
          if (deadline.remainingMs <= pauseMs || !mayPass(asKvErrorOrCrash(this.clock, error), this.#job))
            throw error;
        if (failures.length > 0) await deadline.sleep(pauseMs);
        pending = failures.map(({ index }) => pending[index]!);
      }
      if (this.#participant.hasLeft) return;
    }
  }

  /** Ends the attempt if another node has aborted it. Only the commit relies on the record, so a failed read is ignored. */
  async #checkRecord(): Promise<void> {
    const isAborted = await this.steps.readRecord(this.owner.id).then(
      (record) => record?.state !== 'pending',
      () => false,
    );
    this.#checkedMs = this.#parts.clock.monotonicMs();
    if (isAborted) this.#participant.leave(CONFLICT);
  }

  /** Locks the key if that is not enough. Only an intent keeps a value from expiring, and keeps the pages of a root. */
  async #observe(name: string): Promise<void> {
    let first = await this.steps.observe(latin1Bytes(name), this.#readOn(name));
    if (
      first === undefined ||
      first.state.expiryMs !== 0 ||
      isTimedHash(first.state.value) ||
      isPaged(first.state.value)
    )
      return this.#lock(name);
    if (first.record.time === 0) {
      first = this.#absences.get(first.state.watermark) ?? first;
      this.#absences.set(first.state.watermark, first);
    }
    const state = this.#keep(name, first.state);
    this.#observations.set(state, state === first.state ? first : { ...first, state });
  }

  async #lock(name: string): Promise<void> {
    const key = latin1Bytes(name);
    const { deadline, room } = this.#job;
    while (!this.#participant.hasLeft) {
      const options = { timeoutMs: deadline.costlyStep().timeoutMs, skipsRoomCheck: room === 'unneeded' };
      this.#touched.add(name);
      let result: LockResult;
      try {
        result = await this.steps.lock(key, this.owner, options);
      } catch (cause) {
        const error = asKvErrorOrCrash(this.clock, cause);
        // This id must never lock the key again.
        if (!error.definite) this.#participant.leave({ kind: 'failed', error });
        throw error;
      }
      if (result.kind === 'locked') {
        const first = this.#observationOf(name);
        if (first !== undefined && first.record.time !== 0) this.#observations.delete(first.state);
        this.#invalid.delete(name);
        this.#keep(name, result.previous);
        return;
      }
      await this.#waitFor(key, result.holder);
    }
  }

  /**
   * Returns when the holder has let go of the key, or the participant has left. A small attempt never waits, and a large one waits
   * long only for a younger one, so no cycle lasts. A transaction keeps its age, so it cannot lose for ever.
   */
  async #waitFor(key: Uint8Array, holder: Holder): Promise<void> {
    const { clock, resolver, roundTrips } = this.#parts;
    const participant = this.#participant;
    if (equalBytes(holder.id, this.owner.id)) return participant.leave(CONFLICT);
    const giveWay = () => participant.leave({ kind: 'conflict', blockers: [{ key, holder }] });
    if (this.#claimant.yieldsTo(holder.coordinator, key)) return giveWay();
    const cleared = resolver.clear(key, holder).then(() => true);
    const waitMs = roundTrips.waitMs(SMALL_HOLDER_MS, SMALL_HOLDER_ROUND_TRIPS);
    for (let waits = 0; !(await within(clock, waitMs, cleared)) && !participant.hasLeft;) {
      const rank = this.#claimant.rankOf(holder.coordinator);
      if (rank === 'younger') this.#job.deadline.onProgress();
      else if (rank === 'older' || ++waits === HOLDER_WAITS_MAX) return giveWay();
      this.batch.dropAbandoned();
    }
  }

  /** @returns the state as it is kept. @throws KvError if the job may not hold so many bytes. */
  #keep(name: string, state: FoundKey): FoundKey {
    const [before, predicted] = [this.states.get(name), this.predicted.get(name)];
    const isSame = this.values.isSame(state, before ?? predicted);
    let kept: FoundKey;
    try {
      kept = this.values.hold(name, state, before, isSame);
    } catch (error) {
      this.#participant.leave({ kind: 'failed', error: asKvErrorOrCrash(this.clock, error) });
      throw error;
    }
    this.window.learn(name, heldBytesOf(state.value));
    if (!isSame) {
      this.hasChanged = true;
      this.hasMispredicted ||= predicted !== undefined;
    }
    this.#firstExpiryMs = Math.min(this.#firstExpiryMs, wakeMsOf(state) || Number.POSITIVE_INFINITY);
    this.#hasNewStates = true;
    this.predicted.delete(name);
    this.expired.delete(name);
    this.states.set(name, kept);
    return kept;
  }
}

/** Whether the cause of a step's failure may be gone after a pause. */
function mayPass({ code }: KvError, job: Job<unknown>): boolean {
  if (code === 'QUORUM_UNAVAILABLE') return !job.isSplittableDelete;
  return code === 'BUSY' || code.startsWith('QUORUM_');
}
