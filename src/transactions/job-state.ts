/** What `next-run.ts` knows of a job. Only `Job` changes it. */
import type { RequestTerms } from '../scheduling/request-terms.ts';
import type { SizeLimits } from './limits.ts';
import type { InputSize } from './request.ts';

/**
 * The attempts that a job enters. It only moves down this list.
 * - `shared`: other jobs may take part, and it may be forwarded.
 * - `own`: it runs alone, on this node.
 * - `large`: it is also the node's one large transaction. It has higher limits, keeps its locks while it waits for a held key, and
 *   its default timeout follows its progress.
 */
export type AttemptKind = 'shared' | 'own' | 'large';

/**
 * What a job knows of the space on its replicas. It only moves down this list.
 * - `assumed`: no lock has been refused for lack of space.
 * - `refused`: one has. A trial run on a snapshot shows whether the result needs room.
 * - `unneeded`: it needed none. Locks now pass on full replicas, and each run's result is checked instead.
 */
export type Room = 'assumed' | 'refused' | 'unneeded';

/** What a job does differently when it starts over. */
export type JobChange = 'run alone' | 'drop predicted keys' | 'try without room' | 'always lock';

export interface JobState {
  readonly isReadOnly: boolean;
  readonly isSplittableDelete: boolean;
  /** Another member has sent it, and runs it itself after any definite error. */
  readonly isForwarded: boolean;
  /** This node's worker can run it. */
  readonly hasProgram: boolean;
  readonly terms: RequestTerms;
  readonly inputSize: InputSize;

  readonly attemptKind: AttemptKind;
  readonly room: Room;
  /** It has proved too long for the event loop, and never returns there. */
  readonly runsOnWorker: boolean;
  readonly keys: { readonly size: number };
  readonly deadline: { readonly remainingMs: number; readonly wasAdvancing: boolean };
  /** Those in force, and those of a large job. */
  readonly limits: SizeLimits;
  readonly largeLimits: SizeLimits;
  /** False once it is large. */
  readonly mayBecomeLarge: boolean;
  /** A wrong prediction may have added keys, and it has not dropped such keys before. */
  readonly mayHaveNeedlessKeys: boolean;
  readonly wasLastRunPostponed: boolean;
  /** How often it has loaded pages, and how often they were lost. */
  readonly pageLoads: number;
  readonly pageLosses: number;
  /** Its failed attempts since it last started over. */
  readonly failures: number;
}

/** Whether reaching this limit only makes the job large. */
export function mayExceed(job: JobState, limit: keyof SizeLimits): boolean {
  // A reader fails at this limit, because locks would not help it to hold more values.
  if (!job.mayBecomeLarge || (job.isReadOnly && limit === 'copiedBytesMax')) return false;
  return limit === 'heldBytesMax' ? job.hasProgram : job.largeLimits[limit] > job.limits[limit];
}
