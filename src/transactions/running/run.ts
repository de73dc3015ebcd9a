/** What one run of a transaction's function starts from. */
import type { ResultMemory } from '../../scheduling/result-memory.ts';
import type { Deadline } from '../deadline.ts';
import type { JobKeys } from '../job-keys.ts';
import type { AttemptKind } from '../job-state.ts';
import type { SizeLimits } from '../limits.ts';
import type { ListingSource } from '../listings/listing.ts';
import type { ViewStates } from '../view.ts';
import type { Yielding } from '../yielding.ts';

/** What the runs use of their job. They read each field anew. */
export interface RunOwner {
  readonly keys: Pick<JobKeys, 'size' | 'keys'>;
  readonly declaredCount: number;
  readonly isReadOnly: boolean;
  readonly attemptKind: AttemptKind;
  readonly runsOnWorker: boolean;
  readonly mayLeaveEventLoop: boolean;
  readonly limits: SizeLimits;
  readonly deadline: Deadline;
  readonly memory: ResultMemory | undefined;
  /** The memory that its listings take. */
  readonly listedBytes: number;
  listingSource(): ListingSource;
  readonly yielding: Yielding | undefined;
  addKeys(names: Iterable<string>): void;
  moveToWorker(): void;
  onPagesLost(): void;
}

export interface RunInput {
  readonly states: ViewStates;
  readonly nowMs: number;
  /** The part of the states for which this transaction pays. */
  readonly stateBytes: number;
  /** Of the largest string; a large collection moves only with its root. Only a run without locks has it. */
  readonly valueBytes?: number;
}
