/**
 * The coordinator's view of an atomic operation: a read-modify-write function of the key's state, and callbacks for the
 * outcome.
 */

import { type ErrorCode, errorFor, hasReason, KvError } from '../../base/errors.ts';
import type { KeyEvent } from '../../ops/key-events.ts';
import type { FoundKey, KeyState } from '../../ops/key-view.ts';
import type { RequestTerms } from '../../scheduling/request-terms.ts';
import type { RoundPlace } from '../../scheduling/round-place.ts';
import type { GiveUp } from '../../scheduling/work-budget.ts';
import type { Version } from '../../version/version.ts';
import type { RequestId } from '../../wire/request-id.ts';

export interface AtomicOperation {
  readonly terms: RequestTerms;
  /** Makes the operation safe to retry. An operation with an id implements the three methods below. */
  readonly request?: RequestId | undefined;
  readonly place?: RoundPlace | undefined;
  /** The reply of the last call of {@link apply}, to keep for a retry; undefined if it is too large. */
  replyBytes?(): Uint8Array | undefined;
  /** It is a read, and fails with {@link GAVE_UP} if its reply cannot be kept, or would crowd out the receipts of writes. */
  readonly needsRoomInReceipts?: boolean;
  /** Another attempt has taken effect, with this reply. */
  onDuplicate?(reply: Uint8Array, version: Version): void;
  /** This attempt did not run, because the record cannot show whether another attempt did. */
  onRefused?(): void;
  /**
   * Offers the operation to another node, before its first attempt or after one that had no effect. @returns true if it was
   * forwarded.
   */
  reroute?(key: Uint8Array): boolean;
  /**
   * The caller needs the version of exactly this operation's result, so the operation must be the last of its batch.
   */
  readonly wantsVersion?: boolean;
  /**
   * The caller needs the version of exactly the state that {@link apply} finds, so the operation must be the first of
   * its batch. All states that a batch writes share one version.
   */
  readonly wantsFoundVersion?: boolean;
  /** {@link apply} handles a provisional state. Any other operation waits until the key's intent is resolved. */
  readonly seesIntents?: boolean;
  /** Answers the operation in place of that wait. */
  onIntent?(): void;
  /** {@link apply} runs within the work budget, which may move it and the operations behind it to a later batch. */
  readonly isPaced?: boolean;
  /** A paced one fails with {@link GAVE_UP} instead of holding the event loop for long. */
  readonly givesUp?: GiveUp | undefined;
  /**
   * It fails rather than take a higher version time. The key's next operation cannot take the fast path, which would keep the key
   * below the bound.
   */
  readonly timeMax?: number | undefined;
  /** It takes the fast path although a replica lags, because only a conflict would wait for that replica, and it rarely has one. */
  readonly ignoresLag?: boolean;
  /** It does not count as a use of its key. */
  readonly isBackground?: boolean;
  /** The result is an intent whose transaction checks for itself that the replicas have room. */
  readonly skipsRoomCheck?: boolean;
  /**
   * Returns the key's new state, or undefined to leave it unchanged. Called again if an attempt definitely did not take
   * effect.
   * @throws KvError to fail this operation alone and leave the key unchanged.
   * @throws PagesMissing to run again once the pages are loaded.
   */
  apply(found: FoundKey, nowMs: number): KeyState | undefined;
  /** Hands over the keyspace events of the last call of {@link apply}, which {@link onDone} then does not publish. */
  takeEvents?(): readonly KeyEvent[] | undefined;
  /**
   * The last call of {@link apply} has taken effect.
   * @param version the version of the key's contents afterwards.
   * @param isFast the next operation on the key can take the fast path.
   */
  onDone(version: Version, isFast: boolean): void;
  onError(code: ErrorCode, message: string, isDefinite: boolean): void;
}

/** No client sees this error. */
export const GAVE_UP = errorFor('gaveUp');

/** A retry that gives up leaves a receipt, so no attempt with its request id has taken effect, or ever will. */
export function hasGivenUp(error: unknown): boolean {
  return error instanceof KvError && error.definite && hasReason(error, 'gaveUp');
}
