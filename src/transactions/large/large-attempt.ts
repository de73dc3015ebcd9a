/** The rounds of a large transaction's attempt. `src/docs/large-transactions.md` explains each rule. */

import { assert } from '../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import type { Holder } from '../protocol/steps.ts';
import { WATCH_CHANGED } from '../run-end.ts';
import { Attempt, type AttemptParts, type Decision } from '../sharing/attempt.ts';
import type { Batch } from '../sharing/batch.ts';
import { Claimant } from './claimant.ts';
import { type LargeLockParts, LargeLocks } from './large-locks.ts';
import { LargeSeries } from './large-series.ts';

export interface LargeAttemptParts extends AttemptParts, LargeLockParts {}

/**
 * For this long after a request arrives, its locked keys still expire on time. No small transaction lasts longer, so only large
 * ones see a late expiry. `cli/docs/guarantees.md` states this time.
 */
const EXACT_EXPIRY_MS = REQUEST_TIMEOUT_MS_MAX;

export class LargeAttempt extends Attempt {
  declare readonly locks: LargeLocks;
  readonly #parts: LargeAttemptParts;
  readonly #claimant: Claimant;
  /** The wall time after which no key expires under its lock. */
  readonly #lastExpiryMs: number;

  constructor(batch: Batch, owner: Holder, parts: LargeAttemptParts) {
    const wallMs = parts.clock.wallMs();
    const arrivalMs = wallMs - Math.floor(batch.first.job.deadline.elapsedMs);
    const claimant = new Claimant(parts.contention, parts.steps.registers, arrivalMs);
    super(batch, owner, parts, new LargeLocks(batch, owner, parts, claimant));
    this.#parts = parts;
    this.#claimant = claimant;
    this.#lastExpiryMs = Math.max(wallMs, arrivalMs + EXACT_EXPIRY_MS);
  }

  override decide(): Promise<Decision> {
    return super.decide().finally(() => this.#claimant.end());
  }

  override async prepare(): Promise<LargeSeries | undefined> {
    const { locks } = this;
    const participant = this.batch.first;
    const { job } = participant;
    let series: LargeSeries | undefined;
    for (; !participant.hasLeft; this.round++) {
      await this.#acquireFor(series);
      const hasFired = job.hasWatchChanged(locks.states);
      // An expiry that fires a watch must be committed.
      if (hasFired && locks.expired.size === 0) participant.leave({ kind: 'done', run: WATCH_CHANGED });
      if (participant.hasLeft) break;
      if (locks.hasMispredicted) job.onMisprediction();
      locks.hasMispredicted = false;
      // The serialization point, in the last round that acquires a key.
      const expiryMs = this.expiryMs();
      await locks.expireAll(expiryMs);
      if (participant.hasLeft) break;
      let run = series?.runs.get(participant);
      if (
        series === undefined ||
        run === undefined ||
        locks.hasChanged ||
        (hasFired && run !== WATCH_CHANGED)
      ) {
        locks.hasChanged = false;
        // Dropping the reference frees the last run's writes, which would otherwise stay in memory during the next run.
        run = undefined;
        series = new LargeSeries(locks, series?.nowMs ?? expiryMs, this.#parts.speculator.local);
        await series.run(participant, this.#parts.clock);
        continue;
      }
      // A run over a limit skips validation, because it tells nothing of the states, and has no effect.
      if (run.kind === 'over limit') participant.leave({ kind: 'done', run });
      else if (await this.confirm(series)) return series;
      participant.unbind();
    }
    return undefined;
  }

  /** A commit that times out is aborted. */
  protected override get commitTimeoutMs(): number {
    return this.batch.first.job.terms.counts('long work') ? 0 : REQUEST_TIMEOUT_MS_MAX;
  }

  /** On full replicas, the written keys get their locks only once the writes are known, and need no room. @throws KvError */
  async #acquireFor(series: LargeSeries | undefined): Promise<void> {
    const { locks } = this;
    const participant = this.batch.first;
    assert(
      !this.batch.isShared && !participant.job.isForwarded,
      'a large attempt serves one job of this node',
    );
    if (participant.job.room === 'unneeded') {
      await locks.acquire();
      if (series === undefined || series.isVoid || locks.hasChanged || participant.hasLeft) return;
      this.steps.registers.requireRoom(locks.states, series.writes);
    }
    await locks.acquire(series?.writes);
  }

  /** The time as of which the locked states expire. */
  expiryMs(): number {
    const wallMs = this.#parts.clock.wallMs();
    const isOld = this.batch.first.job.deadline.elapsedMs >= EXACT_EXPIRY_MS;
    return isOld ? Math.min(wallMs, this.#lastExpiryMs) : wallMs;
  }
}
