/**
 * The points at which `legacy-retries/` plugs into replication. That folder deduplicates requests with legacy ids, which released
 * clients and clusters at feature level 1 use. Delete this file together with it.
 */

import type { KeyRef } from '../ring/key-ref.js';
import type { Slot } from '../ring/slot.js';
import type { Version } from '../version/version.js';
import type { Body } from '../wire/body.js';
import type { ReplicaPeer } from './peer.js';

export interface LegacyId {
  /** The id, followed by a checksum of the request. */
  readonly bytes: Uint8Array;
  /** The id alone. */
  readonly text: string;
  /** When the client first sent the request, by this node's monotonic clock. */
  readonly sentMs: number;
  /** Another attempt may have reached a node. */
  readonly isRetry: boolean;
  /** The client supports request ids, and wants this attempt refused if the node does too. */
  readonly isFallback?: boolean;
}

/** A replica's in-memory table of the attempts that were announced to it. */
export interface LegacyTable {
  /** Whether requests with legacy ids were attempted under this ballot, so that a retry may ask whether it was accepted. */
  isBallot(time: number, node: number): boolean;
  /** Nothing was proposed under this ballot, and nothing will be. */
  release(ballot: Version): void;
  /** The table may have missed attempts up to now. */
  forget(): void;
  /** Drops expired entries. */
  forgetOld(): void;
  /**
   * The replica takes over a slot.
   * @param sinceMs since when the table covers all attempts there (monotonic); Infinity if it does not yet.
   */
  takeOver(slot: Slot, sinceMs: number): void;
  /** The fields of a BARRIER reply that transfer these slots' entries. */
  export(slots: readonly Slot[]): Body;
  /** Merges such a reply. @returns since when its sender's table covers all attempts (monotonic). */
  import(reply: Body): number;
}

/** A coordinator's check of the operations with legacy ids in one batch. */
export interface LegacyCheck {
  /** The batch must write a record even if it changes nothing, so that a delayed attempt finds this one. */
  readonly mustWrite: boolean;
  onBallot(key: KeyRef, ballot: Version, owners: readonly ReplicaPeer[]): void;
  /** Called before each promise request to the replica with this index. */
  beforePrepare(replica: number): void;
  /**
   * Answers the operations that must not run, and removes them from the batch.
   * @param isLast no further promise will arrive.
   * @param isDefinite no earlier proposal of the batch can have been seen.
   * @returns false while replies are missing.
   */
  resolve(hasPromised: (replica: number) => boolean, isLast: boolean, isDefinite: boolean): boolean;
  beforePropose(): void;
  /** The ballot will never be committed. */
  onDead(): void;
  /** The batch has ended. */
  close(): void;
}
