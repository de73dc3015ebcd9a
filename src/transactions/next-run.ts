/**
 * Decides what a transaction does next. A *job* is one transaction, a *run* is one call of its function, and an *attempt* locks keys,
 * runs one or more jobs, and commits. {@link nextRun} maps the job's state, its place and the reason why it has stopped
 * (`run-end.ts`) to a step. It is pure; the file that owns the place takes the step.
 *
 *     place                      the job holds                    owner
 *     at start                   nothing                          job-loop.ts
 *     ├─ on snapshot             states, read without locks       job-loop.ts
 *     ├─ after atomic operation  nothing                          job-loop.ts
 *     └─ between attempts        at most a claim                  writer.ts
 *        ├─ in shared attempt    locks, together with other jobs  sharing/series.ts
 *        └─ in own attempt       locks, as the only participant   sharing/series.ts
 *
 * An attempt's locks and its commit report their setbacks between attempts. So a job that meets a held key arrives there with a
 * `conflict` (`sharing/locks.ts`), although a large attempt first waits for the key (`large/large-locks.ts`).
 *
 * A {@link JobStep} leads back to the start.
 */
import { assert, definite, KvError, unreachable } from '../base/errors.ts';
import { PARALLEL } from '../base/key-window.ts';
import { OutOfMemory } from '../ports/worker.ts';
import { type JobChange, type JobState, mayExceed } from './job-state.ts';
import { LimitError } from './limits.ts';
import type { ListingQuery } from './listings/listing.ts';
import {
  ALONE,
  type Blocker,
  CONFLICT,
  type Finished,
  type Interrupted,
  type LacksKeys,
  type NoSnapshot,
  overLimit,
  publishes,
  type Run,
  type RunEnd,
  type Setback,
  type Unknown,
} from './run-end.ts';

/** Runs the function at once: on the states that the job holds, or else on new ones. */
export const RUN = { kind: 'run' } as const;
/** Waits until the node admits the job as its one large transaction, and starts over with higher limits (`admission.ts`). */
const BECOME_LARGE = { kind: 'become large' } as const;
/** Claims the patterns that the job has listed, and loads those listings anew (`job-listings.ts`). */
export const LIST_AGAIN = { kind: 'list again' } as const;
const LOAD_PAGES = { kind: 'load pages' } as const;
const RUN_ON_WORKER = { kind: 'run on worker' } as const;
const WAIT_FOR_BUDGET = { kind: 'wait for budget' } as const;

/** Lets any blocked clients that the job would overtake go first, and reads or locks its keys anew. */
export interface StartOver {
  readonly kind: 'start over';
  readonly change: JobChange | undefined;
  readonly waitsForBudget: boolean;
}

/** Ends the job, or its time as a small one. */
export type LastStep =
  | { readonly kind: 'reply'; readonly run: Finished }
  | { readonly kind: 'fail'; readonly error: unknown }
  | typeof BECOME_LARGE;

/** The job takes these steps without any lock. */
export type JobStep =
  | LastStep
  | StartOver
  | typeof RUN
  | typeof LIST_AGAIN
  | { readonly kind: 'load listings'; readonly queries: readonly ListingQuery[] };

/** The job keeps its states and locks during these steps. */
export type WaitingStep = typeof LOAD_PAGES | typeof RUN_ON_WORKER | typeof WAIT_FOR_BUDGET;

/** After `leave`, the job is between attempts, and the attempt releases its keys. */
type AttemptStep =
  | WaitingStep
  | typeof RUN
  | { readonly kind: 'validate'; readonly run: Run }
  | { readonly kind: 'acquire new keys'; readonly run: LacksKeys }
  | { readonly kind: 'leave'; readonly setback: Setback };

/** Both lead to another attempt. The job holds no lock while it waits for the holders, and may be forwarded to the arbiter instead. */
type WriterStep =
  | { readonly kind: 'new attempt' }
  | { readonly kind: 'wait for holders'; readonly blockers: readonly Blocker[] };

/** Why a job can stop in each place. */
export interface Reasons {
  'at start':
    | { readonly kind: 'arrived' }
    | { readonly kind: 'listed'; readonly keyCount: number }
    | NoSnapshot
    | Interrupted;
  'on snapshot': RunEnd;
  'after atomic operation': RunEnd;
  'between attempts': Run | Setback | Unknown | Interrupted;
  'in shared attempt': RunEnd;
  'in own attempt': RunEnd;
}

/** What it can do there. */
interface NextSteps {
  'at start': JobStep;
  'on snapshot': JobStep | typeof LOAD_PAGES | typeof RUN_ON_WORKER;
  'after atomic operation': JobStep | typeof LOAD_PAGES;
  'between attempts': JobStep | WriterStep;
  'in shared attempt': AttemptStep;
  'in own attempt': AttemptStep;
}

export type Place = keyof Reasons;

/** A script counts as this many keys, because one of a job queue takes about as long as their steps. */
const KEYS_PER_SCRIPT = 4;
/** After this many loads, a job on one key locks it. Each write by another node would bring new pages to load. */
const LOCK_AFTER_LOADS = 2;
/** A job that needs more loads leaves a shared attempt, because it would hold up the others. */
const SHARED_LOADS_MAX = 16;
/** After this many loads, or poor runs in a row, a job moves to the worker, which waits instead of repeating the run. */
const REPEATS_MAX = 32;
/** How often a job starts over because its pages were lost. */
const PAGE_LOSSES_MAX = 4;
/** Failed attempts that are repeated. */
const FAILURES_MAX = 2;

const ONLY_SENDER_RUNS = 'only its sender may run a long transaction';
const ONLY_SENDER_LISTS = 'only its sender may list keys for a transaction';

const RULES: { [P in Place]: (job: JobState, reason: Reasons[P]) => NextSteps[P] } = {
  'at start': atStart,
  'on snapshot': onSnapshot,
  'after atomic operation': withoutLocks,
  'between attempts': betweenAttempts,
  'in shared attempt': inSharedAttempt,
  'in own attempt': inAttempt,
};

/** @param job its counts include the event that `reason` reports, except for a conflict. */
export function nextRun<P extends Place>(job: JobState, place: P, reason: Reasons[P]): NextSteps[P] {
  return RULES[place](job, reason);
}

/** Whether a job on one key needs an attempt instead of an atomic operation, which can wait neither for pages nor for the worker. */
export function mustLockSingleKey(job: JobState): boolean {
  return job.runsOnWorker || job.pageLoads >= LOCK_AFTER_LOADS;
}

/** Whether the next run needs the worker, however short it is. */
export function hasRepeatedTooOften(pageLoads: number, poorRuns: number): boolean {
  return Math.max(pageLoads, poorRuns) >= REPEATS_MAX;
}

function atStart(job: JobState, reason: Reasons['at start']): JobStep {
  if (reason.kind === 'interrupted') return afterError(job, reason.error);
  if (reason.kind === 'keys keep changing') return withoutSnapshot(job);
  if (reason.kind === 'fields keep expiring') return startOver(job, 'always lock');
  if (job.isReadOnly) return RUN;
  // A writer becomes large at once if its listings or its request show that a small attempt would be in vain.
  if (reason.kind === 'listed') return outgrows(job, 'keysMax', reason.keyCount) ? BECOME_LARGE : RUN;
  const { bytes, scripts = 0 } = job.inputSize;
  const isTooMuch =
    outgrows(job, 'keysMax', scripts * KEYS_PER_SCRIPT) || outgrows(job, 'writtenBytesMax', bytes);
  return isTooMuch && job.keys.size > 1 ? BECOME_LARGE : RUN;
}

/** A reader that gets no snapshot becomes large, because it then claims all its keys. If it cannot, it locks them within its limit. */
function withoutSnapshot(job: JobState): JobStep {
  if (mayExceed(job, 'keysMax') && job.keys.size <= job.largeLimits.keysMax) return BECOME_LARGE;
  if (job.keys.size <= job.limits.keysMax) return startOver(job, 'always lock');
  return fail(new LimitError('keysMax', job.mayBecomeLarge ? job.largeLimits : job.limits));
}

/** A job keeps its snapshot while it loads pages or uses the worker, because those states stay valid. */
function onSnapshot(job: JobState, end: RunEnd): NextSteps['on snapshot'] {
  if (end.kind === 'ready') return RUN;
  if (end.kind === 'needs worker')
    return job.hasProgram ? RUN_ON_WORKER : fail(definite('TOO_LARGE', ONLY_SENDER_RUNS));
  return withoutLocks(job, end);
}

function withoutLocks(job: JobState, end: RunEnd): JobStep | typeof LOAD_PAGES {
  // Only an attempt orders its messages among the others on its keys.
  if (publishes(end) && job.keys.size > 0) return startOver(job, 'always lock');
  switch (end.kind) {
    case 'finished':
    case 'over limit':
    case 'lacks listings':
      return afterRun(job, end);
    case 'lacks pages':
      return LOAD_PAGES;
    case 'pages lost':
      return job.pageLosses <= PAGE_LOSSES_MAX ? startOver(job) : fail(end.error);
    case 'ready':
    case 'lacks keys':
    case 'needs worker':
    case 'postponed':
    case 'overtakes waiters':
      return startOver(job);
    default:
      return unreachable(end);
  }
}

function inSharedAttempt(job: JobState, end: RunEnd): AttemptStep {
  assert(job.attemptKind === 'shared', 'a job that runs alone shares no attempt');
  const holdsUpOthers =
    end.kind === 'needs worker' || (end.kind === 'lacks pages' && job.pageLoads >= SHARED_LOADS_MAX);
  return holdsUpOthers ? leave(ALONE) : inAttempt(job, end);
}

function inAttempt(job: JobState, end: RunEnd): AttemptStep {
  switch (end.kind) {
    case 'finished':
    case 'lacks listings':
      return { kind: 'validate', run: end };
    case 'over limit':
      // A job that will become large skips validation, because no client sees this run.
      return mayExceed(job, end.limit) ? leave(end) : { kind: 'validate', run: end };
    case 'lacks keys':
      if (job.keys.size >= job.limits.keysMax && mayExceed(job, 'keysMax'))
        return leave(overLimit('keysMax'));
      return { kind: 'acquire new keys', run: end };
    case 'lacks pages':
      return LOAD_PAGES;
    case 'ready':
      return RUN;
    case 'pages lost':
      // This counts as a conflict. An intent keeps its pages, so a plain write has probably replaced it.
      return leave(job.pageLosses <= PAGE_LOSSES_MAX ? CONFLICT : { kind: 'failed', error: end.error });
    case 'needs worker':
      return job.hasProgram
        ? RUN_ON_WORKER
        : leave({ kind: 'failed', error: definite('TOO_LARGE', ONLY_SENDER_RUNS) });
    case 'postponed':
      // A large attempt keeps its keys for any wait, because it would lose too much.
      return end.isBrief || job.attemptKind === 'large' ? WAIT_FOR_BUDGET : leave(end);
    case 'overtakes waiters':
      return leave(end);
    default:
      return unreachable(end);
  }
}

function betweenAttempts(job: JobState, end: Reasons['between attempts']): JobStep | WriterStep {
  switch (end.kind) {
    case 'finished':
    case 'lacks listings':
      return afterRun(job, end);
    case 'over limit':
      // A wrong prediction may have added needless keys. They can explain an excess of keys, which earns a retry, but not one of
      // bytes.
      return end.limit === 'keysMax'
        ? afterWriteError(job, new LimitError(end.limit, job.limits))
        : afterRun(job, end);
    case 'conflict':
      return { kind: 'wait for holders', blockers: end.blockers };
    case 'listing changed':
      return LIST_AGAIN;
    case 'deferred':
      return { kind: 'new attempt' };
    case 'alone':
      return startOver(job, 'run alone');
    case 'postponed':
    case 'overtakes waiters':
      return startOver(job);
    case 'failed':
      return afterFailedAttempt(job, end.error);
    case 'interrupted':
      return afterWriteError(job, end.error);
    case 'unknown':
      // A reader has had no effect, whatever became of the expiries and the other participants.
      return job.isReadOnly ? afterFailedAttempt(job, end.error) : fail(end.error);
    default:
      return unreachable(end);
  }
}

function afterRun(job: JobState, run: Run): JobStep {
  if (run.kind === 'finished') return { kind: 'reply', run };
  if (run.kind === 'over limit') return atLimit(job, new LimitError(run.limit, job.limits));
  if (job.isForwarded) return fail(definite('TOO_LARGE', ONLY_SENDER_LISTS));
  return { kind: 'load listings', queries: run.queries };
}

/** The attempt has had no effect, even if the outcome of its failed step is indeterminate. */
function afterFailedAttempt(job: JobState, error: KvError): JobStep | WriterStep {
  const isTransient = !error.definite || error.code === 'QUORUM_CONTESTED';
  // A forwarded job returns at once, because its sender may reach replicas that this node does not.
  if (isTransient && !job.isForwarded && job.failures <= FAILURES_MAX) return { kind: 'new attempt' };
  return afterWriteError(job, error.definite ? error : definite(error.code, error.message, error));
}

/** A job gets one more try after an error that needless keys, or its locks themselves, may have caused. */
function afterWriteError(job: JobState, error: unknown): JobStep {
  const step = afterError(job, error);
  if (step.kind !== 'fail' || job.isForwarded || !isDefinite(error)) return step;
  if (error.code === 'TOO_LARGE' && job.mayHaveNeedlessKeys) return startOver(job, 'drop predicted keys');
  const areReplicasFull = error.code === 'NO_SPACE' && !(error instanceof OutOfMemory);
  const mayTry = job.room === 'assumed' && !job.isSplittableDelete;
  return areReplicasFull && mayTry ? startOver(job, 'try without room') : step;
}

/** A timeout makes a job large if it was advancing, and its client has not chosen the timeout. */
function afterError(job: JobState, error: unknown): LastStep {
  if (error instanceof LimitError) return atLimit(job, error);
  if (!isDefinite(error) || error.code !== 'QUORUM_TIMEOUT') return fail(error);
  // The timeout of one step among many counts too, because only a large attempt repeats a step.
  const isCutShort = job.deadline.remainingMs <= 0 || job.runsOnWorker || job.keys.size > PARALLEL;
  const mayTakeLonger = job.mayBecomeLarge && !job.terms.counts('long work') && job.deadline.wasAdvancing;
  return isCutShort && mayTakeLonger ? BECOME_LARGE : fail(error);
}

function atLimit(job: JobState, error: LimitError): LastStep {
  return mayExceed(job, error.limit) ? BECOME_LARGE : fail(error);
}

function outgrows(job: JobState, limit: LimitError['limit'], size: number): boolean {
  return size > job.limits[limit] && mayExceed(job, limit);
}

function isDefinite(error: unknown): error is KvError {
  return error instanceof KvError && error.definite;
}

function startOver(job: JobState, change?: JobChange): StartOver {
  return { kind: 'start over', change, waitsForBudget: job.wasLastRunPostponed };
}

function leave(setback: Setback): AttemptStep {
  return { kind: 'leave', setback };
}

function fail(error: unknown): LastStep {
  return { kind: 'fail', error };
}
