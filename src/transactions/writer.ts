/** Runs a transaction that writes several keys: repeats attempts under new ids, with rising precedence, until one counts. */

import type { TransactionCounters } from '../base/counters.js';
import { definite, type KvError } from '../base/errors.js';
import { allOf } from '../base/key-window.js';
import { TRANSACTION_KEYS_MAX } from '../base/limits.js';
import { isUnchanged } from '../ops/sequence.js';
import type { Clock } from '../ports/clock.js';
import type { Random } from '../ports/random.js';
import { Attempt, type AttemptResult } from './attempt.js';
import type { Contention } from './contention/contention.js';
import { Precedence } from './contention/precedence.js';
import { endsWithin } from './deadline.js';
import { type Job, type Run, WATCH_CHANGED } from './job.js';
import type { Lanes } from './lanes.js';
import type { Resolver } from './resolver.js';
import type { Steps } from './steps.js';
import { TOO_MANY_KEYS } from './view.js';

export interface WriterParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly steps: Steps;
  readonly lanes: Lanes;
  readonly resolver: Resolver;
  readonly contention: Contention;
  readonly counters: TransactionCounters;
}

/** The reply waits this long for the cleanup, so that the client's next request meets no intent. */
const CLEANUP_WAIT_MS = 50;
/** After this much of its cleanup, an attempt counts as ended, so that other nodes help to release its keys. */
const CLEANUP_MS_MAX = 1000;
/** Conflicts before the transaction claims its keys, and before it pauses between attempts. */
const CLAIM_AFTER = 2;
const BACKOFF_AFTER = 4;
const BACKOFF_MS_MAX = 64;
/** Failed attempts that are repeated. */
const FAILURES_MAX = 2;

export class Writer {
  readonly #parts: WriterParts;

  constructor(parts: WriterParts) {
    this.#parts = parts;
  }

  /**
   * @returns undefined if the run was postponed.
   * @throws KvError, which is definite unless the commit may have happened.
   */
  async run<R>(job: Job<R>): Promise<Run<R> | undefined> {
    const { clock, contention, counters } = this.#parts;
    if (job.keys.size > TRANSACTION_KEYS_MAX) throw definite('TOO_LARGE', TOO_MANY_KEYS);
    const precedence = new Precedence(contention, job.deadline);
    let cleanUp: Promise<unknown> = Promise.resolve();
    try {
      for (let [conflicts, failures] = [0, 0]; ; ) {
        const keys = [...job.keys.values()];
        await precedence.takeTurn(keys, conflicts === 0 ? 'node' : 'cluster');
        if (conflicts >= CLAIM_AFTER) await precedence.claim(keys, true);
        if (precedence.hasWaited && (await this.#hasWatchChanged(job))) return WATCH_CHANGED;
        const attempt = this.#attempt(job);
        cleanUp = attempt.cleanUp;
        const result = await attempt.result;
        this.#count(result);
        if (result.kind === 'done') {
          await endsWithin(clock, CLEANUP_WAIT_MS, cleanUp);
          return result.run;
        }
        if (result.kind === 'unknown') throw result.error;
        if (result.kind === 'failed' && (!isTransient(result.error) || failures++ === FAILURES_MAX))
          throw definite(result.error.code, result.error.message, result.error);
        await job.deadline.wait(cleanUp);
        if (result.kind === 'postponed') return undefined;
        if (result.kind !== 'conflict') continue;
        counters.conflicts++;
        await this.#afterConflict(job, result, ++conflicts);
      }
    } finally {
      void cleanUp.then(() => precedence.end());
    }
  }

  #attempt<R>(job: Job<R>): { result: Promise<AttemptResult<R>>; cleanUp: Promise<unknown> } {
    const { clock, steps, lanes, contention } = this.#parts;
    const id = lanes.take();
    const attempt = new Attempt(job, { id, coordinator: contention.members.ownName }, steps, clock);
    const result = attempt.decide();
    const releaseAll = async (): Promise<void> => {
      if (await attempt.cleanUp()) lanes.free(id);
    };
    const cleanUp = result.then(() => endsWithin(clock, CLEANUP_MS_MAX, releaseAll()));
    contention.running.add(id, cleanUp);
    return { result, cleanUp };
  }

  #count(result: AttemptResult<unknown>): void {
    const { counters } = this.#parts;
    if (result.kind !== 'done' || result.run === WATCH_CHANGED)
      counters.aborts += Number(result.kind !== 'unknown');
    else if (result.run.writes.size > 0) counters.commits++;
  }

  /** Waits for the transactions that were in the way. It holds no intent meanwhile, so waits cannot deadlock. */
  async #afterConflict(
    { deadline }: Job<unknown>,
    { blockers }: AttemptResult<unknown> & { kind: 'conflict' },
    conflicts: number,
  ): Promise<void> {
    const { resolver, random } = this.#parts;
    const cleared = allOf(blockers, ({ key, holder }) => resolver.clear(key, holder));
    await deadline.wait(cleared).catch((error: KvError) => {
      throw definite(error.code, error.message, error);
    });
    if (conflicts >= BACKOFF_AFTER)
      await deadline.sleep(random.next() * Math.min(BACKOFF_MS_MAX, 2 ** conflicts));
  }

  /** After a wait, a watched key has probably changed. A read finds that out at a fraction of the cost of an attempt. */
  async #hasWatchChanged({ watched, keys, deadline }: Job<unknown>): Promise<boolean> {
    const present = [...watched].filter(([, { absentSince }]) => absentSince === undefined);
    const changes = await allOf(present, ([name, watch]) =>
      this.#parts.steps.registers.read(
        keys.get(name)!,
        (found) => found.isProvisional !== true && !isUnchanged(found, watch),
        deadline.step(),
      ),
    );
    return changes.includes(true);
  }
}

/** Whether another attempt may succeed, as after the failure of one replica in the middle of a step. */
function isTransient({ definite, code }: KvError): boolean {
  return !definite || code === 'QUORUM_CONTESTED';
}
