/** What one run of a transaction's function starts from, and what it leaves. */
import type { EventOnKey } from '../../ops/key-events.js';
import type { ResultMemory } from '../../scheduling/memory/result-memory.js';
import type { Deadline } from '../deadline.js';
import type { JobKeys } from '../job-keys.js';
import { LimitError, type SizeLimits } from '../limits.js';
import type { ListingQuery, ListingSource } from '../listings/listing.js';
import type { TransactionOutcome } from '../request.js';
import type { ViewStates, ViewWrites } from '../view.js';
import type { Yielding } from '../yielding.js';

/** What the runs use of their job. They read each field anew. */
export interface RunOwner {
  readonly keys: Pick<JobKeys, 'size' | 'keys'>;
  readonly isReadOnly: boolean;
  readonly isLarge: boolean;
  readonly limits: SizeLimits;
  readonly deadline: Deadline;
  readonly memory: ResultMemory | undefined;
  /** The memory that its listings take. */
  readonly listedBytes: number;
  listingSource(): ListingSource;
  readonly yielding: Yielding | undefined;
  addKeys(names: Iterable<string>): void;
}

export interface RunInput {
  readonly states: ViewStates;
  readonly nowMs: number;
  /** The part of the states for which this transaction pays. */
  readonly stateBytes: number;
  /** Of the largest string; a large collection moves only with its root. Only a run without locks has it. */
  readonly valueBytes?: number;
}

/** A run counts if it is not void, and the states that it saw held at one instant. */
export interface Run<R> {
  readonly writes: ViewWrites;
  readonly events?: readonly EventOnKey[] | undefined;
  /** The keys from whose waiters it may have taken something. Undefined if that may be any that it wrote. */
  readonly taken?: ReadonlySet<string> | undefined;
  /** It missed keys, which the job now includes. */
  readonly isVoid?: boolean;
  /** It lacked these listings, and has no outcome. Its attempt ends like one that writes nothing. */
  readonly wanted?: readonly ListingQuery[];
  /** The limit at which it has failed. */
  readonly exceeded?: keyof SizeLimits | undefined;
  /** @throws what the function threw. */
  outcome(): TransactionOutcome<R>;
}

export const NOTHING_WRITTEN: ViewWrites = new Map();
export const WATCH_CHANGED: Run<never> = { writes: NOTHING_WRITTEN, outcome: () => ({ isCommitted: false }) };

export function failedRun(error: unknown): Run<never> {
  return {
    writes: NOTHING_WRITTEN,
    exceeded: error instanceof LimitError ? error.limit : undefined,
    outcome() {
      throw error;
    },
  };
}
