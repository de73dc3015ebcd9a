/**
 * The keys of one attempt. A key that cannot be locked, or loses its intent, stops only the participants that use it. A key that a
 * speculative run only read is *observed* instead: read twice, without a lock.
 */

import { latin1Bytes } from '../../base/bytes.ts';
import { assert } from '../../base/errors.ts';
import { forEachKey, PARALLEL } from '../../base/key-window.ts';
import { areFieldsDue } from '../../ops/field-expiry.ts';
import type { FoundKey } from '../../ops/key-view.ts';
import type { Clock } from '../../ports/clock.ts';
import { asKvErrorOrCrash, crashOnAssertion } from '../../ports/fatal-assertion.ts';
import { within } from '../../ports/pause.ts';
import type { Coordinator } from '../../replication/coordinator.ts';
import type { RoundTrips } from '../../replication/round-trips.ts';
import type { Contention } from '../contention/contention.ts';
import { EXPIRED, type ExpiredState, hasExpired, withoutDueFields } from '../expiry.ts';
import type { Job } from '../job.ts';
import { mayExceed } from '../job-state.ts';
import { LimitError } from '../limits.ts';
import { heldBytesOf } from '../pages/sizes.ts';
import type { Holder, LockResult, Observation, Steps } from '../protocol/steps.ts';
import type { Writes } from '../protocol/transaction-record.ts';
import { ALONE, type Blocker, CONFLICT, DEFERRED, type Setback } from '../run-end.ts';
import { ValueWindow } from '../value-window.ts';
import type { Batch } from './batch.ts';
import type { Participant } from './participant.ts';

export interface LockParts {
  readonly clock: Clock;
  readonly steps: Steps;
  readonly roundTrips: RoundTrips;
  readonly contention: Contention;
  readonly coordinator: Pick<Coordinator, 'events' | 'pages' | 'work'>;
}

/** Participants that have all their keys wait about this long for those of the others. */
const STRAGGLER_MS = 400;
const STRAGGLER_ROUND_TRIPS = 6;
/** The concurrent steps of an attempt. They share socket writes and an fsync. */
const WIDTH = 4 * PARALLEL;
/** The large values in flight, once an attempt has more keys than this. */
const WINDOW_BYTES = 16 * 1024 * 1024;
const UNWINDOWED_KEYS_MAX = 8;

type Step<T> = (name: string) => Promise<T>;

export class Locks {
  readonly owner: Holder;
  readonly steps: Steps;
  readonly batch: Batch;
  /** The states of the observed keys, and of the locked keys before the lock. All maps are by key in Latin-1. */
  readonly states = new Map<string, FoundKey>();
  /** Those of the states that an expiry has changed since. */
  readonly expired = new Map<string, ExpiredState>();
  /** Declared keys that get no lock, because a speculative run did not touch them. */
  readonly skipped = new Set<string>();
  /** If set, only these keys get locks, and the others are observed. */
  expectedWrites: Writes | undefined;
  /** If set, a key that passes this test may be observed if it is absent. Its lock would leave a tombstone. */
  mayBeAbsent: ((key: Uint8Array) => boolean) | undefined;
  /** Set when a large attempt starts to release. Resolves once its large values are released, or one of them has failed. */
  slowReleases: Promise<unknown> | undefined;
  readonly clock: Clock;
  readonly #parts: LockParts;
  readonly #observed = new Map<string, Observation & { readonly payer: Participant }>();
  /** The keys that this attempt has given up. It never locks them again. */
  readonly #lost = new Map<string, Setback>();
  /** The keys that may hold an intent of this attempt. */
  readonly #touched = new Map<string, Uint8Array>();
  /** The participants that need a lost key, and so get no further locks. */
  readonly #stopped = new Set<Participant>();
  readonly #mayPay = (user: Participant): boolean => !user.hasLeft && !this.#stopped.has(user);
  #window: ValueWindow | undefined;
  #bytes = 0;
  #isReleased = false;

  constructor(batch: Batch, owner: Holder, parts: LockParts) {
    this.batch = batch;
    this.owner = owner;
    this.steps = parts.steps;
    this.clock = parts.clock;
    this.#parts = parts;
  }

  covers({ keys }: Job<unknown>): boolean {
    for (const name of keys.keys()) if (this.#lacks(name)) return false;
    return true;
  }

  /** Locks the participants' new keys. Call {@link evict} afterwards. */
  async acquire(): Promise<void> {
    const wanted = this.#wanted();
    if (wanted.size === 0) return;
    const locking = this.#forEach([...wanted.keys()], (name) => this.#acquire(name, wanted.get(name)!), true);
    if (!this.batch.isShared) return locking;
    const { clock, roundTrips } = this.#parts;
    const locked = locking.then(() => true);
    while (!(await within(clock, roundTrips.waitMs(STRAGGLER_MS, STRAGGLER_ROUND_TRIPS), locked))) {
      if (!this.batch.participants().some(({ job }) => this.covers(job))) continue;
      for (const name of wanted.keys()) if (!this.states.has(name)) this.#lose(name, ALONE);
      return;
    }
  }

  get hasObservedKeys(): boolean {
    return this.#observed.size > 0;
  }

  /** Whether none of these keys is merely observed. */
  mayWrite(writes: Writes): boolean {
    for (const name of this.#observed.keys()) if (writes.has(name)) return false;
    return true;
  }

  /** The next round locks the skipped and the observed keys too. */
  endExemptions(): void {
    this.skipped.clear();
    this.expectedWrites = this.mayBeAbsent = undefined;
    for (const [name, { state, payer }] of this.#observed) {
      assert(!this.#touched.has(name), 'an observed key holds no intent of this attempt');
      const bytes = heldBytesOf(state.value);
      payer.lockedBytes -= bytes;
      this.#bytes -= bytes;
      this.#forget(name);
    }
    this.#observed.clear();
  }

  /** Removes the participants that lack a lock. */
  evict(): void {
    for (const participant of this.batch.participants())
      if (!this.covers(participant.job)) participant.leave(this.#setbackOf(participant.job) ?? DEFERRED);
  }

  /**
   * Expires the states. No other request can do that for a locked key, because an intent has no expiry.
   * @returns the hashes for {@link expireFields}, which may have to wait for pages.
   */
  expire(nowMs: number, states: Iterable<[string, FoundKey]> = this.states): string[] {
    const dueHashes: string[] = [];
    for (const [name, state] of states) {
      if (hasExpired(state, nowMs)) this.keepExpired(name, EXPIRED);
      else if (areFieldsDue(state, nowMs)) dueHashes.push(name);
    }
    return dueHashes;
  }

  /** If that fails for a hash, the participants that use it leave. */
  async expireFields(names: readonly string[], nowMs: number): Promise<void> {
    const { deadline } = this.batch;
    await this.#forEach(names, async (name) => {
      deadline.check();
      const expiring = withoutDueFields(name, this.states.get(name)!, nowMs, this.#parts.coordinator);
      const state = await deadline.wait(expiring).then(() => expiring);
      if (state === undefined) this.#lose(name, CONFLICT);
      else this.keepExpired(name, state);
      deadline.onProgress();
    });
    if (names.some((name) => this.#lost.has(name))) this.evict();
  }

  /** It replaces the expiry of an earlier round, with its events, because they make one write. */
  protected keepExpired(name: string, state: ExpiredState): void {
    assert(this.states.has(name), 'only an acquired key expires');
    this.states.set(name, state);
    this.expired.set(name, state);
  }

  /** Whether every observed key is unchanged, and every locked key still holds its intent. One that does not is lost. */
  async validate(): Promise<boolean> {
    const names = [...this.states.keys()];
    await this.#forEach(names, async (name) => {
      const options = this.batch.deadline.step();
      const first = this.#observed.get(name);
      assert((first === undefined) === this.#touched.has(name), 'a key is either observed or locked');
      if (first !== undefined) {
        if (!(await this.steps.isUnchanged(latin1Bytes(name), first, options))) this.#forget(name);
      } else if (!(await this.steps.isLocked(this.#touched.get(name)!, this.owner.id, options, true)))
        this.#lose(name, CONFLICT);
      this.batch.deadline.onProgress();
    });
    return this.states.size === names.length;
  }

  /** @returns whether every release was acknowledged. */
  async release(writes: Writes): Promise<boolean> {
    assert(!this.#isReleased, 'an attempt releases its keys once');
    this.#isReleased = true;
    const release = (name: string) =>
      this.steps.release(this.#touched.get(name) ?? latin1Bytes(name), this.owner.id, writes);
    const { errors } = await this.#inWindow([...this.#touched.keys()], release);
    for (const error of errors) crashOnAssertion(this.clock, error);
    return errors.length === 0;
  }

  #lacks(name: string): boolean {
    return !this.states.has(name) && !this.skipped.has(name);
  }

  /** The keys to lock, with their users. */
  #wanted(): Map<string, Participant[]> {
    const wanted = new Map<string, Participant[]>();
    for (const participant of this.batch.participants()) {
      const names = [...participant.job.keys.keys()].filter((name) => this.#lacks(name));
      if (names.some((name) => this.#lost.has(name))) continue;
      if (
        this.batch.isShared &&
        this.states.size + wanted.size + names.length > participant.job.limits.keysMax
      )
        participant.leave(ALONE);
      else for (const name of names) wanted.get(name)?.push(participant) ?? wanted.set(name, [participant]);
    }
    return wanted;
  }

  async #acquire(name: string, users: readonly Participant[]): Promise<void> {
    const payer = users.find(this.#mayPay);
    if (payer === undefined || this.#lost.has(name)) return;
    const key = payer.job.keys.get(name)!;
    try {
      const isOnlyRead = this.expectedWrites?.has(name) === false;
      const readsFirst =
        isOnlyRead || (this.#avoidsTombstone(name, key, users) && this.mayBeAbsent?.(key) === true);
      const first = readsFirst ? await this.steps.observe(key, this.batch.deadline.step()) : undefined;
      if (first !== undefined && (isOnlyRead || first.state.value === undefined)) {
        this.#keep(name, first.state, payer);
        if (this.states.has(name))
          this.#observed.set(name, { state: first.state, record: first.record, payer });
      } else {
        const locking = this.#lock(name, key, payer);
        if (locking !== undefined) this.#onLock(name, key, payer, await locking);
      }
    } catch (error) {
      const cause = asKvErrorOrCrash(this.clock, error);
      if (cause.definite) this.#touched.delete(name);
      // The window repeats this step when it has narrowed.
      if (cause.definite && cause.code === 'BUSY') throw cause;
      this.#lose(name, { kind: 'failed', error: cause });
    }
    if (this.#lost.has(name)) for (const user of users) this.#stopped.add(user);
  }

  /**
   * A transaction that creates an observed key needs a second round, which is worth the risk only if a replica is short of space.
   * A watched key always gets a lock.
   */
  #avoidsTombstone(name: string, key: Uint8Array, users: readonly Participant[]): boolean {
    if (users.every(isDelete)) return true;
    return this.steps.registers.hasShortReplica(key) && !isWatched(name, users);
  }

  /** @returns undefined if the key is lost without a lock. */
  #lock(name: string, key: Uint8Array, { job }: Participant): Promise<LockResult> | undefined {
    // The attempt may have ended during a straggler's read.
    if (this.#lost.has(name)) return undefined;
    assert(!this.#isReleased, 'no lock follows the releases');
    assert(!this.#touched.has(name), 'a small attempt never repeats a lock that may have taken effect');
    if (this.#isClaimed(key, job)) return void this.#lose(name, CONFLICT);
    const { timeoutMs } = this.batch.deadline.step();
    this.#touched.set(name, key);
    return this.steps.lock(key, this.owner, { timeoutMs, skipsRoomCheck: job.room === 'unneeded' });
  }

  #onLock(name: string, key: Uint8Array, payer: Participant, result: LockResult): void {
    if (result.kind === 'locked') return this.#keep(name, result.previous, payer);
    this.#touched.delete(name);
    this.#lose(name, { kind: 'conflict', blockers: [{ key, holder: result.holder }] });
  }

  #isClaimed(key: Uint8Array, job: Job<unknown>): boolean {
    const { claims } = this.#parts.contention;
    if (!claims.holdsTransactions) return false;
    const ref = this.steps.registers.keyRef(key);
    return (
      claims.large.endOf(ref) !== undefined ||
      (job.yieldsToPatterns && claims.patternEndOf(ref) !== undefined)
    );
  }

  #keep(name: string, previous: FoundKey, payer: Participant): void {
    // A straggler's lock comes after the serialization point.
    if (this.#lost.has(name)) return;
    assert(!this.states.has(name), 'a key keeps the state that the runs have seen');
    const bytes = heldBytesOf(previous.value);
    const limit = mayExceed(payer.job, 'heldBytesMax') ? 'heldBytesMax' : 'copiedBytesMax';
    if (this.#bytes + bytes > payer.job.limits[limit]) {
      const error = new LimitError(limit, payer.job.limits);
      return this.#lose(name, this.batch.isShared ? ALONE : { kind: 'failed', error });
    }
    try {
      if (!payer.hasLeft) payer.job.memory?.cover(payer.lockedBytes + bytes);
    } catch (error) {
      payer.leave({ kind: 'failed', error: asKvErrorOrCrash(this.clock, error) });
      return this.#lose(name, DEFERRED);
    }
    payer.job.deadline.onProgress();
    payer.lockedBytes += bytes;
    this.#bytes += bytes;
    this.#window?.learn(name, bytes);
    this.states.set(name, previous);
  }

  /** Takes one step for each key, and gives up the keys whose step fails. */
  async #forEach(names: readonly string[], step: Step<void>, isFirst = false): Promise<void> {
    const { failures } = await this.#inWindow(names, step, isFirst);
    for (const { index, error } of failures)
      this.#lose(names[index]!, { kind: 'failed', error: asKvErrorOrCrash(this.clock, error) });
  }

  /** @param isFirst the sizes of these keys are not known yet. */
  #inWindow(names: readonly string[], step: Step<unknown>, isFirst = false) {
    if (names.length <= UNWINDOWED_KEYS_MAX) return forEachKey(names, step, WIDTH, false);
    const window = this.#window ?? this.#openWindow();
    const run = (name: string) => {
      if (isFirst) window.measure(name);
      return window.run(name, step);
    };
    return forEachKey(names, run, WIDTH, false);
  }

  #openWindow(): ValueWindow {
    this.#window = new ValueWindow(this.steps.registers, WINDOW_BYTES, WIDTH);
    for (const [name, { value }] of this.states) this.#window.learn(name, heldBytesOf(value));
    return this.#window;
  }

  #lose(name: string, setback: Setback): void {
    if (!this.#lost.has(name)) this.#lost.set(name, setback);
    this.#forget(name);
  }

  #forget(name: string): void {
    this.states.delete(name);
    this.expired.delete(name);
  }

  /** The gravest reason for which one of the job's keys was lost. A conflict lists all blockers. */
  #setbackOf({ keys }: Job<unknown>): Setback | undefined {
    let blockers: Blocker[] | undefined;
    let other: Setback | undefined;
    for (const name of keys.keys()) {
      const setback = this.#lost.get(name);
      if (setback?.kind === 'failed') return setback;
      if (setback?.kind === 'conflict') {
        blockers ??= [];
        blockers.push(...setback.blockers);
      } else other ??= setback;
    }
    return blockers === undefined ? other : { kind: 'conflict', blockers };
  }
}

function isDelete({ job }: Participant): boolean {
  return job.isSplittableDelete;
}

function isWatched(name: string, users: readonly Participant[]): boolean {
  return users.some(({ job }) => job.watched.has(name));
}
