/**
 * The interfaces through which replication sees the rest of the node: replicas, their placement, and responders. Peer
 * links and gateway sessions implement them, so replication never handles a connection.
 */

import { definite, type ErrorCode } from '../base/errors.ts';
import type { Operation } from '../base/origin.ts';
import { type Absence, isBehindIn, isExcusedIn } from '../membership/config/absence.ts';
import { majority } from '../membership/config/cluster-config.ts';
import type { KeyRef } from '../ring/key-ref.ts';
import type { RequestTerms } from '../scheduling/request-terms.ts';
import type { EvictionNotice } from '../storage/space/eviction-notice.ts';
import type { Resource } from '../storage/space/space.ts';
import type { RecordBytes } from '../version/record-ref.ts';
import type { Outbox } from '../wire/outbox.ts';
import type { RpcPeer } from '../wire/peer-rpc.ts';
import type { Witness } from './coordinator/witness.ts';
import type { ReplyTimes } from './reply-times.ts';

export interface ReplicaPeer {
  readonly name: string;
  readonly address: string;
  readonly isSelf: boolean;
  /** Whether the replica can serve requests now: its link is up and responsive, and its storage works. */
  readonly isLive: boolean;
  /** The first connection is being established. A request that needs this replica waits. */
  readonly isConnecting: boolean;
  /** The failure detector suspects the replica, although it may be live from here. It is asked last. */
  readonly isSuspect: boolean;
  /** The resource that the replica is short of, as of its last heartbeat. It refuses growth meanwhile. */
  readonly shortage?: Resource | undefined;
  readonly eviction?: EvictionNotice;
  /** Buffers requests to the replica. Valid only while `isLive`, and unused for the local node. */
  readonly outbox: Outbox;
  /** The network's round trip, without queues, pauses and jitter; 0 until known, and for the local node. */
  readonly roundTripMs: number;
  /** Smoothed read latency. */
  latencyMs: number;
  readonly replyTimes: ReplyTimes;
  /**
   * Until when (monotonic) the replica is expected to reply UNSURE, as it does after a restart. Writes use two phases
   * meanwhile, because UNSURE then counts as accepted.
   */
  unsureUntilMs: number;
}

/** A replica on another node, which also accepts peer RPCs. */
export interface RemotePeer extends ReplicaPeer, RpcPeer {}

/** A record that an earlier read has returned. It may end after its header. */
export type KnownRecord = Pick<RecordBytes, 'bytes' | 'start' | 'length'>;

/** Receives the results of requests: exactly one per token. Byte ranges are valid only during the call. */
export interface Responder {
  readonly terms: RequestTerms;
  /** Set once the read has met due fields. It ignores later deadlines, which could otherwise starve it. */
  readonly fieldCutoffMs?: number | undefined;
  /** The record that the read returns, which may be a tombstone; `length` is 0 if the key has no record. */
  onRead(token: number, bytes: Uint8Array, start: number, length: number): void;
  /** Receives a provisional record in place of {@link onRead}. Without it, the read waits until the intent is resolved. */
  onIntent?: ((token: number, bytes: Uint8Array, start: number, length: number) => void) | undefined;
  /**
   * Asks for the GC watermark, and receives it just before {@link onRead} if the key is absent. It is not called if the replicas report
   * different ones.
   */
  onWatermark?: ((watermark: number) => void) | undefined;
  /** Learns which reads have one instant, or instants in order. */
  readonly witness?: Witness | undefined;
  /** For a read that is repeated. If the key still has this record's version, {@link onRead} may get these bytes, which saves a transfer. */
  knownRecord?(token: number): KnownRecord | undefined;
  onWritten(token: number, time: number, node: number, existed: boolean): void;
  onError(token: number, code: ErrorCode, message: string, definite: boolean): void;
  /**
   * Reports the time since the request arrived, just before its result. Not called for a request refused at admission.
   */
  onElapsed?(elapsedMs: number, operation: Operation, key: KeyRef): void;
}

/** Whether a slot is being copied to a new owner, or its new owners are still catching up after cutover. */
export function isMoving(placement: Placement, slot: number): boolean {
  return placement.previousOwners(slot) !== undefined || placement.incomingOwners(slot).length > 0;
}

/** Whether the slot is catching up after a cutover, and the owners that have stayed are no majority. */
export function needsNewOwners(placement: Placement, slot: number): boolean {
  const previous = placement.previousOwners(slot);
  const owners = placement.owners(slot);
  return (
    previous !== undefined &&
    owners.filter((owner) => previous.includes(owner)).length < majority(owners.length)
  );
}

/** Where each slot's replicas are, under one epoch of the cluster configuration. */
export interface Placement {
  readonly epoch: number;
  /**
   * The formats and messages that this node may produce (`membership/config/feature-level.ts`). Raising the level fences no
   * request, so a peer that learns of it first may already send messages of a higher level. Accept them regardless of
   * this value.
   */
  readonly featureLevel: number;
  /** The default R and W; 0 means a majority of the key's replicas. */
  readonly readQuorum: number;
  readonly writeQuorum: number;
  /** A restore has closed the cluster, so only requests whose terms pass a load may use keys (`src/docs/backup.md`). */
  readonly isLoading: boolean;
  /** The epoch in which the latest load began, even if it has ended; 0 if there was none. */
  readonly loadEpoch: number;
  /** The replicas of a slot, in preference order. */
  owners(slot: number): readonly ReplicaPeer[];
  /** The epoch since which a slot has had these owners. Requests for the slot are fenced by it. */
  since(slot: number): number;
  /** The slot's owners before cutover, while the new ones may still be non-voting; otherwise undefined. */
  previousOwners(slot: number): readonly ReplicaPeer[] | undefined;
  /** The future owners that are copying the slot before cutover. */
  incomingOwners(slot: number): readonly ReplicaPeer[];
  /** Dead members for which an operator has accepted the loss of data that only they held. */
  readonly lossAccepted: ReadonlySet<ReplicaPeer>;
  /** The absence marks, by member name. */
  readonly absences: ReadonlyMap<string, Absence>;
}

/** Whether the member may hold values of the slot whose tombstones are gone. */
export function isBehind(placement: Placement, { name }: ReplicaPeer, slot: number): boolean {
  return isBehindIn(placement.absences.get(name), slot);
}

/** The owners that a round of tombstone GC needs: all that are not excused. */
export function collectorsOf(placement: Placement, slot: number): readonly ReplicaPeer[] {
  const { absences } = placement;
  const owners = placement.owners(slot);
  return absences.size === 0 ? owners : owners.filter(({ name }) => !isExcusedIn(absences.get(name), slot));
}

/** A marked member may not know of its mark yet, so the receiver of its records checks it. @throws KvError `SYNCING`. */
export function requireUnmarked({ absences }: Pick<Placement, 'absences'>, sender: string): void {
  if (absences.has(sender)) throw definite('SYNCING', `${sender} must resync before it sends records`);
}

/**
 * The replica sets whose majorities may have committed a slot's data: its owners and, during catch-up, its previous
 * owners.
 */
export function replicaSets(placement: Placement, slot: number): (readonly ReplicaPeer[])[] {
  const previousOwners = placement.previousOwners(slot);
  return previousOwners === undefined ? [placement.owners(slot)] : [placement.owners(slot), previousOwners];
}

/** Every node that may hold committed data of a slot, including this one. */
export function holders(placement: Placement, slot: number): readonly ReplicaPeer[] {
  return [...new Set(replicaSets(placement, slot).flat())].filter(
    (peer) => !placement.lossAccepted.has(peer),
  );
}

/** Whether this node is in one of the slot's {@link replicaSets}. */
export function isReplicaOf(placement: Placement, slot: number): boolean {
  return hasSelf(placement.owners(slot)) || hasSelf(placement.previousOwners(slot) ?? []);
}

/** Whether this node stores a slot's data: as a replica, or because the slot is moving here. */
export function keepsSlot(placement: Placement, slot: number): boolean {
  return isReplicaOf(placement, slot) || hasSelf(placement.incomingOwners(slot));
}

export function isResponsive({ isLive, isSuspect, replyTimes }: ReplicaPeer): boolean {
  return isLive && !isSuspect && !replyTimes.isSlow;
}

export function hasSelf(replicas: readonly ReplicaPeer[]): boolean {
  return replicas.some(({ isSelf }) => isSelf);
}
