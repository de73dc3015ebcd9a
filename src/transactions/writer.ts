/** Runs a transaction that needs locks: forwards it, or enters it in one attempt after another for as long as `next-run.ts` says so. */

import { assert, definite, type KvError } from '../base/errors.ts';
import { PARALLEL } from '../base/key-window.ts';
import { crashOnAssertion } from '../ports/fatal-assertion.ts';
import type { Random } from '../ports/random.ts';
import type { RemotePeer } from '../replication/peer.ts';
import type { RequestTerms } from '../scheduling/request-terms.ts';
import { Precedence } from './contention/precedence.ts';
import type { Forwarder } from './forwarding/forwarder.ts';
import type { Job } from './job.ts';
import { LargeAttempt, type LargeAttemptParts } from './large/large-attempt.ts';
import { type JobStep, nextRun } from './next-run.ts';
import type { Resolver } from './resolver.ts';
import { type Blocker, type Interrupted, overLimit, type Run, WATCH_CHANGED } from './run-end.ts';
import { Attempt } from './sharing/attempt.ts';
import { BatchRunner, type BatchRunnerParts } from './sharing/batch-runner.ts';
import { Batches } from './sharing/batches.ts';
import { type AttemptResult, Participant } from './sharing/participant.ts';

export interface WriterParts extends LargeAttemptParts, BatchRunnerParts {
  readonly random: Random;
  readonly resolver: Resolver;
  readonly forwarder: Forwarder;
}

/** Conflicts before the transaction claims its keys, before it pauses between attempts, and before the pause is longest. */
const CLAIM_AFTER = 2;
const BACKOFF_AFTER = 4;
const FULL_BACKOFF_AFTER = 6;
const BACKOFF_MS_MAX = 64;
const BACKOFF_ROUND_TRIPS = 4;

export class Writer {
  readonly #parts: WriterParts;
  readonly #runner: BatchRunner;
  readonly #batches: Batches;

  constructor(parts: WriterParts) {
    const { clock, contention, forwarder } = parts;
    this.#parts = parts;
    this.#runner = new BatchRunner(
      parts,
      (batch, owner) => new (batch.attemptKind === 'large' ? LargeAttempt : Attempt)(batch, owner, parts),
    );
    this.#batches = new Batches({
      clock,
      run: (batch) => this.#runner.run(batch),
      mayWait: (hashes) => contention.isContended(hashes) || contention.turns.isAnyTaken(hashes),
      isMisplaced: ({ job, hashes }) => forwarder.targetOf(job, hashes) !== undefined,
    });
  }

  /** Resolves when the attempts that are decided by now have released their keys, or have given up. */
  released(): Promise<unknown> {
    return Promise.all(this.#runner.cleanUps);
  }

  /** Whether a transaction on one key should join the attempts on that key, instead of waiting for a gap between them. */
  attracts(job: Job<unknown>): boolean {
    if (job.attemptKind !== 'shared') return false;
    const [name, key] = job.firstKey;
    if (this.#batches.latestOn(name)?.needsLocks) return true;
    const { contention, forwarder } = this.#parts;
    return contention.hasContendedKeys && forwarder.targetOf(job, [contention.hashOf(key)]) !== undefined;
  }

  /** @returns the first step that leads to no further attempt. */
  async run(job: Job<unknown>): Promise<JobStep> {
    assert(job.room !== 'refused', 'a refused job makes its trial before it locks again');
    if (job.keys.size > job.limits.keysMax) return jobStepAfter(job, overLimit('keysMax'));
    const claimant = new Precedence(this.#parts.contention, job.deadline);
    const { jobs } = this.#parts.contention.waits.graph;
    jobs.add(job);
    try {
      return await this.#repeat(job, claimant);
    } catch (error) {
      crashOnAssertion(this.#parts.clock, error);
      return jobStepAfter(job, { kind: 'interrupted', error });
    } finally {
      jobs.delete(job);
      claimant.end();
    }
  }

  async #repeat(job: Job<unknown>, claimant: Precedence): Promise<JobStep> {
    const { contention, forwarder } = this.#parts;
    let blockers: readonly Blocker[] | undefined;
    for (;;) {
      if (job.attemptKind !== 'large' && contention.claims.holdsTransactions)
        await this.#passClaims(job, claimant);
      // A large attempt has a claim of its own, and takes no turn.
      const hashes = job.attemptKind === 'large' ? [] : Array.from(job.keys.values(), contention.hashOf);
      const target = forwarder.targetOf(job, hashes);
      // A claim outlasts only the plain writes that were already in flight. It must not hold back others during a wait.
      if (target !== undefined || blockers?.length !== 0) claimant.end();
      else claimant.stopRenewing();
      const forwarded = target && (await this.#forward(job, hashes, target));
      if (forwarded !== undefined) return jobStepAfter(job, forwarded);
      if (blockers !== undefined) await this.#waitFor(blockers, job);
      job.deadline.check();
      const participant = new Participant(
        job,
        hashes,
        job.conflicts >= CLAIM_AFTER && job.attemptKind !== 'large' ? claimant : undefined,
      );
      this.#batches.add(participant);
      const result = await participant.result;
      this.#count(result);
      if (result.kind === 'done') this.#parts.speculator.onDone(participant, result.run.writes.size);
      if (result.kind === 'failed' || result.kind === 'unknown') job.onFailedAttempt();
      const step = nextRun(job, 'between attempts', result.kind === 'done' ? result.run : result);
      if (step.kind !== 'new attempt' && step.kind !== 'wait for holders') return step;
      job.deadline.onRetry();
      if (result.kind === 'deferred' && result.until !== undefined) {
        claimant.end();
        await contention.waits.behind(result.until, job.deadline, waitTermsOf(job));
      }
      blockers = step.kind === 'wait for holders' ? step.blockers : undefined;
      if (blockers !== undefined) this.#onConflict(participant, blockers);
    }
  }

  /** A job that returns late gets its time again, because the arbiter runs no large transaction. */
  async #forward<R>(job: Job<R>, hashes: readonly number[], target: RemotePeer): Promise<Run<R> | undefined> {
    const { remainingMs } = job.deadline;
    // Meanwhile the target reports it as waiting or running.
    const { jobs } = this.#parts.contention.waits.graph;
    jobs.delete(job);
    const run = await this.#parts.forwarder.run(job, hashes, target);
    jobs.add(job);
    if (!job.terms.counts('long work') && job.mayBecomeLarge && job.deadline.remainingMs < remainingMs / 2)
      job.deadline.restart();
    return run;
  }

  /** Waits for the large attempts that have claimed one of the keys, and for the claim of a pattern. @throws KvError, definite. */
  async #passClaims(job: Job<unknown>, claimant: Precedence): Promise<void> {
    const { claims } = this.#parts.contention;
    for (const key of job.keys.values()) {
      const ref = this.#parts.steps.registers.keyRef(key);
      const large = claims.large.endOf(ref);
      const ended = large ?? (job.yieldsToPatterns ? claims.patternEndOf(ref) : undefined);
      if (ended === undefined) continue;
      if (large === undefined) job.onAwaitedPattern();
      claimant.end();
      await this.#parts.contention.waits.behind(ended, job.deadline, waitTermsOf(job));
    }
  }

  #count(result: AttemptResult<unknown>): void {
    const { counters } = this.#parts;
    if (result.kind !== 'done' || result.run === WATCH_CHANGED)
      counters.aborts += Number(result.kind !== 'unknown' && result.kind !== 'deferred');
    else if (result.run.writes.size > 0) counters.commits++;
  }

  #onConflict({ job, hashes }: Participant, blockers: readonly Blocker[]): void {
    const { contention, counters } = this.#parts;
    counters.conflicts++;
    job.onConflict();
    const foreign = blockers.filter(({ holder }) => holder.coordinator !== contention.members.ownName);
    const contended = foreign.map(({ key }) => contention.hashOf(key));
    if (contended.length === 0) return;
    // The next transaction of this kind is routed before it discovers its undeclared keys.
    contention.noteContended(contended.some((hash) => hashes.includes(hash)) ? contended : hashes);
  }

  /** Waits for the attempts that were in the way. It holds no key meanwhile. */
  async #waitFor(blockers: readonly Blocker[], job: Job<unknown>): Promise<void> {
    const { deadline, conflicts } = job;
    const { contention, resolver, random, roundTrips } = this.#parts;
    for (let at = 0; at < blockers.length; at += PARALLEL)
      for (const cleared of blockers
        .slice(at, at + PARALLEL)
        .map(({ key, holder }) => resolver.clear(key, holder)))
        await contention.waits.behind(cleared, deadline, waitTermsOf(job)).catch((error: KvError) => {
          throw definite(error.code, error.message, error);
        });
    if (conflicts < BACKOFF_AFTER) return;
    const share = Math.min(1, 2 ** (conflicts - FULL_BACKOFF_AFTER));
    await deadline.sleep(random.next() * share * roundTrips.waitMs(BACKOFF_MS_MAX, BACKOFF_ROUND_TRIPS));
  }
}

/** Like a forwarded job, a batch of requests returns instead of waiting long. Those in front of the one that needs the key must not wait with it. */
function waitTermsOf({ isPipelined, terms }: Job<unknown>): RequestTerms {
  return isPipelined ? terms.with({ timeout: 'forwarded' }) : terms;
}

function jobStepAfter(job: Job<unknown>, reason: Run | Interrupted): JobStep {
  const step = nextRun(job, 'between attempts', reason);
  assert(
    step.kind !== 'new attempt' && step.kind !== 'wait for holders',
    'only a setback repeats an attempt',
  );
  return step;
}
