/**
 * One attempt of a transaction that writes several keys, under one id: begin, lock, run, validate, commit, clean up.
 * `src/docs/transactions.md` explains each rule.
 */
import { latin1Bytes } from '../base/bytes.js';
import { asKvError, definite, indefinite, type KvError } from '../base/errors.js';
import { allOf, forEachKey, PARALLEL } from '../base/key-window.js';
import { TRANSACTION_BYTES_MAX } from '../base/limits.js';
import type { FoundKey } from '../ops/key-view.js';
import { SEQUENCE_BYTES_MAX, TOO_MUCH_COPIED } from '../ops/sequence.js';
import type { Clock } from '../ports/clock.js';
import { EXPIRED, hasExpired } from './expiry.js';
import { type Job, type Run, WATCH_CHANGED } from './job.js';
import type { Holder, Steps } from './steps.js';
import { NO_WRITES, type Writes } from './transaction-record.js';

/** Another transaction holds this key. */
export interface Blocker {
  readonly key: Uint8Array;
  readonly holder: Holder;
}

/**
 * - `done`: the run counts.
 * - `conflict`: the attempt had no effect, because of another transaction or a plain write.
 * - `failed`: a step failed, and the attempt had no effect.
 * - `unknown`: it may have committed, and must not be repeated.
 */
export type AttemptResult<R> =
  | { readonly kind: 'done'; readonly run: Run<R> }
  | { readonly kind: 'conflict'; readonly blockers: readonly Blocker[] }
  /** The wait may be long, so the keys are released first. */
  | { readonly kind: 'postponed' }
  | { readonly kind: 'failed' | 'unknown'; readonly error: KvError };

const TOO_MUCH_WRITTEN = `a transaction on several keys may write at most ${TRANSACTION_BYTES_MAX} bytes of keys and values; split it`;

export class Attempt<R> {
  readonly job: Job<R>;
  readonly owner: Holder;
  readonly steps: Steps;
  /** The states of the locked keys before the lock, by key in Latin-1. */
  readonly states = new Map<string, FoundKey>();
  /** The deletes of the keys that expired while they were locked. */
  readonly expired = new Map<string, FoundKey>();
  readonly #clock: Clock;
  /** The keys that may hold an intent of this attempt. */
  readonly #touched = new Set<string>();
  readonly #blockers: Blocker[] = [];
  #hasWatchChanged = false;
  #lockedBytes = 0;
  #hasBegun = false;
  /** The committed writes. Undefined while a commit that was sent is undecided. */
  #committed: Writes | undefined = NO_WRITES;

  constructor(job: Job<R>, owner: Holder, steps: Steps, clock: Clock) {
    this.job = job;
    this.owner = owner;
    this.steps = steps;
    this.#clock = clock;
  }

  /** Runs all steps up to the commit. Never throws. Call {@link cleanUp} afterwards. */
  async decide(): Promise<AttemptResult<R>> {
    const { job } = this;
    let run: Run<R> | undefined;
    try {
      await this.steps.begin(this.owner.id, job.deadline.step());
      this.#hasBegun = true;
      for (;;) {
        await this.lockAll();
        // The serialization point, if validation shows that every key held its intent now.
        const nowMs = this.#clock.wallMs();
        this.expire(nowMs);
        if (this.#hasWatchChanged) return { kind: 'done', run: WATCH_CHANGED };
        if (this.#blockers.length > 0) return this.#conflict;
        run = job.run(this.states, nowMs);
        if (run !== undefined) break;
        if (job.isPostponed) return { kind: 'postponed' };
        await job.beforeRerun();
      }
      if (bytesOf(run.writes) > TRANSACTION_BYTES_MAX) throw definite('TOO_LARGE', TOO_MUCH_WRITTEN);
      if (job.room === 'unneeded') this.steps.registers.requireRoom(this.states, run.writes);
      if (this.expired.size > 0) {
        // Unless the expiries are committed, a node with a slower clock finds the values again.
        run = { ...run, writes: new Map([...this.expired, ...run.writes]) };
        // If they do not fit in the record, the locks of the next attempt commit them.
        if (bytesOf(run.writes) > TRANSACTION_BYTES_MAX) return this.#conflict;
      }
      if (!(await this.validate())) return this.#conflict;
      if (run.writes.size === 0) return { kind: 'done', run };
      job.deadline.check();
    } catch (error) {
      return { kind: 'failed', error: asKvError(error) };
    }
    return this.commit(run);
  }

  /** Locks the keys that are not locked yet, and stops at the first that cannot be. @throws KvError */
  async lockAll(): Promise<void> {
    const { job } = this;
    const keys = [...job.keys].filter(([name]) => !this.states.has(name));
    await allOf(keys, async ([name, key]) => {
      if (this.#hasWatchChanged || this.#blockers.length > 0) return;
      const options = { ...job.deadline.step(), skipsRoomCheck: job.room === 'unneeded' };
      this.#touched.add(name);
      const result = await this.steps.lock(key, this.owner, job.watched.get(name), options).catch((error) => {
        if (asKvError(error).definite) this.#touched.delete(name);
        throw error;
      });
      if (result.kind === 'locked') return this.#onLocked(name, result.previous);
      this.#touched.delete(name);
      if (result.kind === 'changed') this.#hasWatchChanged = true;
      else this.#blockers.push({ key, holder: result.holder });
    });
  }

  /** Expires the locked states. No other request can, because an intent has no expiry. */
  expire(nowMs: number): void {
    for (const [name, state] of this.states) {
      if (!hasExpired(state, nowMs)) continue;
      this.states.set(name, EXPIRED);
      this.expired.set(name, EXPIRED);
      if (this.job.watched.has(name)) this.#hasWatchChanged = true;
    }
  }

  /** Whether no plain write has replaced an intent. @throws KvError */
  async validate(): Promise<boolean> {
    const { keys, deadline } = this.job;
    const areLocked = await allOf([...this.states.keys()], (name) =>
      this.steps.isLocked(keys.get(name)!, this.owner.id, deadline.step()),
    );
    return areLocked.every(Boolean);
  }

  async commit(run: Run<R>): Promise<AttemptResult<R>> {
    this.#committed = undefined;
    let result: AttemptResult<R>;
    try {
      result = (await this.steps.commit(this.owner.id, run.writes)) ? { kind: 'done', run } : this.#conflict;
    } catch (error) {
      const cause = asKvError(error);
      result = cause.definite ? { kind: 'failed', error: cause } : await this.settle(run, cause);
    }
    if (result.kind !== 'unknown') this.#committed = result.kind === 'done' ? run.writes : NO_WRITES;
    return result;
  }

  /** Learns the outcome of a commit that may have happened, by trying to abort. */
  async settle(run: Run<R>, cause: KvError): Promise<AttemptResult<R>> {
    const record = await this.steps.abort(this.owner.id).catch(() => undefined);
    // A missing record proves nothing: another node may have finished the transaction either way.
    if (record === undefined)
      return {
        kind: 'unknown',
        error: indefinite(cause.code, `the commit did not complete: ${cause.message}`, cause),
      };
    return record.state === 'committed' ? { kind: 'done', run } : { kind: 'failed', error: cause };
  }

  /**
   * Releases the keys. Never throws: a request that meets a remaining intent resolves it, and so does the sweeper.
   * @returns whether the lane may be reused.
   */
  async cleanUp(): Promise<boolean> {
    const writes = this.#committed;
    if (writes === undefined) return false;
    const release = (name: string) => this.steps.release(latin1Bytes(name), this.owner.id, writes);
    const { errors } = await forEachKey([...this.#touched], release, PARALLEL, false);
    return this.#hasBegun && (errors.length === 0 || writes.size === 0);
  }

  get #conflict(): AttemptResult<R> {
    return { kind: 'conflict', blockers: this.#blockers };
  }

  #onLocked(name: string, previous: FoundKey): void {
    this.states.set(name, previous);
    this.#lockedBytes += previous.value?.length ?? 0;
    if (this.#lockedBytes > SEQUENCE_BYTES_MAX) throw definite('TOO_LARGE', TOO_MUCH_COPIED);
    this.job.memory?.cover(this.#lockedBytes);
  }
}

function bytesOf(writes: Writes): number {
  let bytes = 0;
  for (const [key, { value }] of writes) bytes += key.length + (value?.length ?? 0);
  return bytes;
}
