/** What the two kinds of batched read have in common: one message to one replica, whose reads fall back if anything is unusual. */
import type { KeyRef } from '../../ring/key-ref.ts';
import type { Frame } from '../../wire/frame.ts';
import type { KnownRecord, Placement, ReplicaPeer, Responder } from '../peer.ts';
import type { InFlight } from './request-table.ts';

/** Receives the outcomes of the reads. */
export interface BatchListener {
  /** Two replicas hold this record, or none if it is empty. @param sentMs when the batch was sent. */
  onAgreed(
    key: KeyRef,
    record: KnownRecord,
    startMs: number,
    sentMs: number,
    responder: Responder,
    token: number,
  ): void;
  /** The key must be read individually. @param hasDiffered the next read of the key would probably fall back too. */
  onFallBack(
    key: KeyRef,
    startMs: number,
    timeoutMs: number,
    responder: Responder,
    token: number,
    hasDiffered: boolean,
  ): void;
  /** The replica is slower than usual. All reads are about to fall back. */
  onSlow(batch: ReadBatch, nowMs: number): void;
  /** The batch no longer waits for a reply. */
  onDone(batch: ReadBatch): void;
}

export abstract class ReadBatch implements InFlight {
  index = 0;
  id = 0;
  /** Each read has its own deadline. */
  readonly deadlineMs = Number.POSITIVE_INFINITY;
  peer: ReplicaPeer | undefined;
  placement: Placement | undefined;
  sentMs = 0;
  hedgeMs = 0;
  protected readonly listener: BatchListener;

  constructor(listener: BatchListener) {
    this.listener = listener;
  }

  abstract get count(): number;
  /** How many more reads fit. */
  abstract get room(): number;
  /** The last step before {@link write}, in which reads may still fall back. */
  close(): void {}
  abstract write(clock: number): void;
  /**
   * Handles the replica's reply. It does not count for a read whose deadline has passed.
   * @param stepNumber counts the replies. A peer replies within its step, and its link keeps the order.
   */
  abstract onAnswers(frame: Frame, stepNumber: number): void;
  abstract fallBackAll(): void;

  reset(): void {
    this.peer = undefined;
    this.placement = undefined;
  }

  replicaIndexOf(peer: ReplicaPeer): number {
    return peer === this.peer ? 0 : -1;
  }

  /** A successful reply goes to {@link onAnswers}, so this is a refusal or a lost link. */
  onReply(): void {
    this.fallBackAll();
  }

  onSweep(nowMs: number): void {
    if (nowMs < this.hedgeMs) return;
    this.listener.onSlow(this, nowMs);
    this.fallBackAll();
  }

  onDeadline(): void {
    this.fallBackAll();
  }

  onPlacement(): void {
    this.fallBackAll();
  }
}
