/**
 * This node's subscription at one member, over one connection. It sends the edits of its targets in order, and keeps one
 * poll outstanding. After any failed RPC it may have missed a notification, so it stops for good.
 */

import type { Target } from '../../../base/target-index.ts';
import type { AskedMember } from '../../../replication/stragglers.ts';
import type { PeerRpc } from '../../../wire/peer-rpc.ts';
import {
  BATCH_BYTES_MAX,
  BATCH_ITEMS_MAX,
  type Notification,
  type TargetEdit,
  WATCH_POLL,
  WATCH_TARGETS,
} from './rpcs.ts';

/** This node, or one connection to a peer. */
export interface WatchMember extends AskedMember {
  readonly name: string;
  readonly isLive: boolean;
  readonly replyTimes: AskedMember['replyTimes'] & { hasReplied?: boolean };
  /** Rejects on a refusal, a timeout or the loss of the connection. */
  call<Q, R>(rpc: PeerRpc<Q, R>, request: NoInfer<Q>): Promise<R>;
}

export interface ChannelOwner {
  /** From now on, the member reports every record that it stores for this target. */
  onConfirmed(target: Target): void;
  onNotification(notification: Notification): void;
}

export class Channel {
  /** Including those that the member has yet to confirm. */
  readonly targets = new Set<Target>();
  isStopped = false;
  readonly #member: WatchMember;
  readonly #id: number;
  readonly #owner: ChannelOwner;
  readonly #unconfirmed = new Set<Target>();
  readonly #edits: TargetEdit[] = [];
  /** The flushes that have not ended, oldest first. */
  readonly #flushes: ((epoch: number | undefined) => void)[] = [];
  #isWaking = false;
  #isSending = false;
  #isOpen = false;

  constructor(member: WatchMember, id: number, owner: ChannelOwner) {
    this.#member = member;
    this.#id = id;
    this.#owner = owner;
    member.replyTimes.hasReplied = false;
  }

  /** The member has confirmed nothing, and no read of a key has depended on it since the channel started. */
  get isSilent(): boolean {
    return !this.#isOpen && !this.#member.replyTimes.hasReplied;
  }

  /** Whether the member can be expected to confirm the target soon. */
  awaits(target: Target): boolean {
    const member = this.#member;
    return this.#unconfirmed.has(target) && !this.isStopped && member.isLive && !member.replyTimes.isStalled;
  }

  /** Whether the member reports the records that it stores for the target, as far as this node knows. */
  follows(target: Target): boolean {
    return this.targets.has(target) && !this.#unconfirmed.has(target) && !this.isStopped;
  }

  add(target: Target): void {
    this.targets.add(target);
    this.#unconfirmed.add(target);
    this.#queue({ target, isAdded: true });
  }

  /** @param isShared an equal target remains, so the member must keep it. */
  delete(target: Target, isShared: boolean): void {
    this.#unconfirmed.delete(target);
    if (this.targets.delete(target) && !isShared) this.#queue({ target, isAdded: false });
  }

  /**
   * Delivers the notifications of all records that the member has stored so far. The channel must follow a target.
   * @returns the member's epoch after this call; undefined if a notification may still be missing.
   */
  flush(): Promise<number | undefined> {
    // An empty edit ends the outstanding poll, which is too old to serve this flush.
    if (!this.#isWaking) void this.#send([]);
    this.#isWaking = true;
    return new Promise((resolve) => this.#flushes.push(resolve));
  }

  stop(): void {
    this.isStopped = true;
    for (const resolve of this.#flushes.splice(0)) resolve(undefined);
  }

  #queue(edit: TargetEdit): void {
    if (this.isStopped) return;
    this.#edits.push(edit);
    if (this.#isSending) return;
    this.#isSending = true;
    // The edits of one turn share a message.
    void Promise.resolve().then(() => this.#sendEdits());
  }

  async #sendEdits(): Promise<void> {
    while (this.#edits.length > 0 && !this.isStopped) {
      const edits = this.#nextEdits();
      await this.#send(edits);
      if (this.isStopped) return;
      if (!this.#isOpen) void this.#poll();
      this.#isOpen = true;
      for (const { target } of edits) if (this.#unconfirmed.delete(target)) this.#owner.onConfirmed(target);
    }
    this.#isSending = false;
  }

  #send(edits: readonly TargetEdit[]): Promise<unknown> {
    const body = { subscription: this.#id, isFirst: !this.#isOpen, edits };
    return this.#member.call(WATCH_TARGETS, body).catch(() => this.stop());
  }

  #nextEdits(): TargetEdit[] {
    const countMax = Math.min(this.#edits.length, BATCH_ITEMS_MAX);
    let [count, bytes] = [0, 0];
    while (count < countMax && bytes < BATCH_BYTES_MAX) bytes += this.#edits[count++]!.target.text.length;
    return this.#edits.splice(0, count);
  }

  async #poll(): Promise<void> {
    while (!this.isStopped) {
      const flushes = this.#flushes.length;
      this.#isWaking = false;
      const reply = await this.#member
        .call(WATCH_POLL, { subscription: this.#id, ...(flushes > 0 && { isFlush: true }) })
        .catch(() => this.stop());
      for (const notification of reply?.stored ?? []) this.#owner.onNotification(notification);
      for (const resolve of this.#flushes.splice(0, flushes)) resolve(reply?.epoch);
    }
  }
}
