/** Why a run, or a transaction's part in an attempt, has ended. `next-run.ts` decides what follows from each reason. */
import type { DeletedKeys } from '../base/deleted-keys.ts';
import type { KvError } from '../base/errors.ts';
import type { EventOnKey, PublicationId } from '../ops/key-events.ts';
import { LimitError, type SizeLimits } from './limits.ts';
import type { ListingQuery } from './listings/listing.ts';
import type { Holder } from './protocol/steps.ts';
import { type Publication, type Publisher, resultOf, type TransactionOutcome } from './request.ts';
import type { ViewWrites } from './view.ts';

/** The function has returned or thrown. */
export interface Finished<R = unknown> {
  readonly kind: 'finished';
  readonly writes: ViewWrites;
  readonly events?: readonly EventOnKey[] | undefined;
  /** Of a run on another node, whose `writes` are unknown. */
  readonly deleted?: DeletedKeys | undefined;
  readonly publication?: Publication | undefined;
  /** Set if the run was forwarded, and its node may have published the events and messages too. */
  readonly repeatId?: PublicationId | undefined;
  /** The keys from whose waiters it may have taken something. Undefined if that may be any that it wrote. */
  readonly taken?: ReadonlySet<string> | undefined;
  /** @throws what the function threw. */
  outcome(): TransactionOutcome<R>;
}

/** The job needs more keys or bytes than its present limits allow. It writes nothing. */
export interface OverLimit {
  readonly kind: 'over limit';
  readonly writes: ViewWrites;
  readonly limit: keyof SizeLimits;
}

/** The function has asked for listings, as KEYS does, that the job has not loaded. It writes nothing. */
export interface LacksListings {
  readonly kind: 'lacks listings';
  readonly writes: ViewWrites;
  readonly queries: readonly ListingQuery[];
}

/** A run that counts if the states that it saw held at one instant. */
export type Run<R = unknown> = Finished<R> | OverLimit | LacksListings;

/** A void run: it used keys whose states were missing or only predicted. The job now includes them. Its writes are a guess. */
export interface LacksKeys {
  readonly kind: 'lacks keys';
  readonly writes: ViewWrites;
}

/** The work budget has no room for the run. If that is brief, the next turn of the event loop will probably have some. */
interface Postponed {
  readonly kind: 'postponed';
  readonly isBrief: boolean;
}

/** No replica has the pages of a root that the run has read, usually because a write has replaced it. */
export interface PagesLost {
  readonly kind: 'pages lost';
  readonly error: KvError;
}

/** The run needs pages of a collection that are not in memory. */
export const LACKS_PAGES = { kind: 'lacks pages' } as const;
/** The function is too long for the event loop. */
export const NEEDS_WORKER = { kind: 'needs worker' } as const;
/** The run would take something for which a blocked client has waited longer. */
export const OVERTAKES_WAITERS = { kind: 'overtakes waiters' } as const;
/** The wait for pages or for the work budget is over. */
export const READY = { kind: 'ready' } as const;

/** The end of a run, or of the wait for what it lacked. */
export type RunEnd =
  | Run
  | LacksKeys
  | Postponed
  | PagesLost
  | typeof LACKS_PAGES
  | typeof NEEDS_WORKER
  | typeof OVERTAKES_WAITERS
  | typeof READY;

/** A range that the run has listed is no longer the same, or another attempt holds a key in it. */
export const LISTING_CHANGED = { kind: 'listing changed' } as const;

/** No two passes of a snapshot have agreed. */
export type NoSnapshot = { readonly kind: 'keys keep changing' } | { readonly kind: 'fields keep expiring' };

/** Another attempt holds this key. */
export interface Blocker {
  readonly key: Uint8Array;
  readonly holder: Holder;
}

/**
 * Why a transaction has left an attempt without effect.
 * - `conflict`: the blockers hold its keys. If there are none, a plain write, a claim or an abort was in the way.
 * - `deferred`: it does not fit behind the earlier participants, and goes first next time. With `until`, it was in line behind a
 *   long run on one of its keys, and waits for that as for any holder.
 * - `alone`: it would hold up the other participants.
 * - `failed`: a step has failed, the old values exceed a limit, or the time is up.
 */
export type Setback =
  | { readonly kind: 'conflict'; readonly blockers: readonly Blocker[] }
  | { readonly kind: 'deferred'; readonly until?: Promise<unknown> }
  | { readonly kind: 'alone' }
  | { readonly kind: 'failed'; readonly error: KvError }
  | OverLimit
  | Postponed
  | typeof LISTING_CHANGED
  | typeof OVERTAKES_WAITERS;

/** The transaction may have committed. */
export interface Unknown {
  readonly kind: 'unknown';
  readonly error: KvError;
}

/** A read, an update or a wait outside any attempt has thrown. Only the error tells whether it may have had an effect. */
export interface Interrupted {
  readonly kind: 'interrupted';
  readonly error: unknown;
}

export const CONFLICT: Setback = { kind: 'conflict', blockers: [] };
export const DEFERRED: Setback = { kind: 'deferred' };
export const ALONE: Setback = { kind: 'alone' };

export const NOTHING_WRITTEN: ViewWrites = new Map();
export const WATCH_CHANGED: Finished<never> = {
  kind: 'finished',
  writes: NOTHING_WRITTEN,
  outcome: () => ({ isCommitted: false }),
};

export function isRun(end: RunEnd): end is Run {
  return end.kind === 'finished' || end.kind === 'over limit' || end.kind === 'lacks listings';
}

export function publishes(end: RunEnd): boolean {
  return end.kind === 'finished' && end.publication !== undefined;
}

/** Asks the publisher for the messages of a run that has returned. */
export function withPublication<R>(run: Finished<R>, publisher: Publisher<R> | undefined): Finished<R> {
  if (publisher === undefined) return run;
  let outcome: TransactionOutcome<R>;
  try {
    outcome = run.outcome();
  } catch {
    return run;
  }
  try {
    return { ...run, publication: publisher.publicationOf(resultOf(outcome)), outcome: () => outcome };
  } catch (error) {
    return thrownRun(error);
  }
}

export function overLimit(limit: keyof SizeLimits): OverLimit {
  return { kind: 'over limit', writes: NOTHING_WRITTEN, limit };
}

export function lacksListings(queries: readonly ListingQuery[]): LacksListings {
  return { kind: 'lacks listings', writes: NOTHING_WRITTEN, queries };
}

/** The run of a function that has thrown. */
export function failedRun(error: unknown): Run<never> {
  return error instanceof LimitError ? overLimit(error.limit) : thrownRun(error);
}

function thrownRun(error: unknown): Finished<never> {
  return {
    kind: 'finished',
    writes: NOTHING_WRITTEN,
    outcome() {
      throw error;
    },
  };
}
