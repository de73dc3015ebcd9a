/** Runs one batch: takes its turn and a lane, makes the attempt, and gives both back after the cleanup. */
import type { TransactionCounters } from '../../base/counters.ts';
import { asKvErrorOrCrash } from '../../ports/fatal-assertion.ts';
import { within } from '../../ports/pause.ts';
import { Precedence } from '../contention/precedence.ts';
import type { TransactionId } from '../protocol/intent.ts';
import type { Lanes } from '../protocol/lanes.ts';
import type { Holder } from '../protocol/steps.ts';
import type { Attempt, AttemptParts } from './attempt.ts';
import type { Batch } from './batch.ts';

export interface BatchRunnerParts extends AttemptParts {
  readonly lanes: Lanes;
  readonly counters: TransactionCounters;
}

/** After this much of its cleanup, an attempt counts as ended, so that others release the keys that they need. */
const CLEANUP_MS_MAX = 1000;
const CLEANUP_ROUND_TRIPS = 8;

export class BatchRunner {
  /** The cleanups in progress. None rejects. */
  readonly cleanUps = new Set<Promise<unknown>>();
  readonly #parts: BatchRunnerParts;
  readonly #attemptOf: (batch: Batch, owner: Holder) => Attempt;

  constructor(parts: BatchRunnerParts, attemptOf: (batch: Batch, owner: Holder) => Attempt) {
    this.#attemptOf = attemptOf;
    this.#parts = parts;
  }

  /** Never rejects. Every participant has its result by the end. */
  async run(batch: Batch): Promise<void> {
    const { contention, lanes } = this.#parts;
    const precedence = new Precedence(contention, batch.deadline);
    try {
      await precedence.takeTurn([...batch.keys.values()], 'node');
      batch.hasTurn = true;
      batch.dropAbandoned();
      await Promise.all(
        batch
          .participants()
          .flatMap(({ job, claimant }) => claimant?.claim([...job.keys.values()], true) ?? []),
      );
      const id = await lanes.take(batch.deadline.step());
      const ended = this.#attempt(batch, id);
      contention.running.add(id, ended);
      contention.waits.graph.addAttempt(batch, ended);
      await ended;
    } catch (error) {
      for (const each of batch.participants())
        each.leave({ kind: 'failed', error: asKvErrorOrCrash(this.#parts.clock, error) });
    } finally {
      precedence.end();
    }
  }

  async #attempt(batch: Batch, id: TransactionId): Promise<void> {
    const { clock, contention, counters, lanes, roundTrips } = this.#parts;
    const { attemptKind } = batch;
    const attempt = this.#attemptOf(batch, { id, coordinator: contention.members.ownName });
    counters.attempts++;
    const participants = batch.participants();
    const decided = attempt.decide();
    // The releases start before the replies, so that they are ahead of each client's next request.
    const released = decided.then(async () => {
      lanes.beginFreed();
      if (await attempt.cleanUp()) lanes.free(id, attempt.hasPagedRecord);
      return true;
    });
    batch.onJoined = (job) => job.onAttempt(decided, released);
    for (const { job } of participants) batch.onJoined(job);
    const decision = await decided;
    const cleanUp = within(clock, roundTrips.waitMs(CLEANUP_MS_MAX, CLEANUP_ROUND_TRIPS), released);
    this.cleanUps.add(cleanUp);
    attempt.announce(decision);
    void cleanUp.then(() => this.cleanUps.delete(cleanUp));
    // A large attempt ends at once, except that each waiting node would move its large values a second time.
    if (attemptKind === 'large') await attempt.locks.slowReleases;
    if (attemptKind === 'large' || !(await cleanUp)) contention.running.addReleasing(id, released);
  }
}
