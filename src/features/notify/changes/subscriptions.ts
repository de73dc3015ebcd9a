/**
 * Keeps this node subscribed to its watched targets: to a key at its replicas, and to a prefix at every member
 * (`src/docs/notify.md`).
 *
 * Every member that a read can reach has a channel. Whenever a channel confirms a target or closes, the target has a
 * *gap*, and its owner must read it again. So does every target when a slot gets other owners.
 */

import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { type Target, TargetIndex } from '../../../base/target-index.ts';
import type { Clock, Timer } from '../../../ports/clock.ts';
import type { Placement } from '../../../replication/peer.ts';
import type { Stragglers } from '../../../replication/stragglers.ts';
import type { KeyHasher } from '../../../ring/hash.ts';
import { SLOT_COUNT, slotOf } from '../../../ring/slot.ts';
import type { Version } from '../../../version/version.ts';
import { Channel, type ChannelOwner, type WatchMember } from './channel.ts';
import { Drain } from './drain.ts';
import type { Notification } from './rpcs.ts';

export interface TargetListener {
  /** It relies on no listing, so the end of a silent channel is no gap for it. */
  readonly readsOnlyKeys?: boolean;
  /** A replica has stored this version of a covered key, given as one character per byte. */
  onStored(key: string, version: Version): void;
  /** A replica may have stored records without a notification. */
  onGap(): void;
}

export interface SubscriptionsOptions {
  readonly clock: Clock;
  readonly stragglers: Stragglers;
  readonly hasher: KeyHasher;
  readonly placement: () => Placement;
  /** This node, and the peers that are connected. A new connection is a new object. */
  readonly members: () => readonly WatchMember[];
}

export class Subscriptions implements ChannelOwner {
  readonly #options: SubscriptionsOptions;
  readonly #listeners = new Map<Target, TargetListener>();
  readonly #index = new TargetIndex<TargetListener>();
  readonly #channels = new Map<WatchMember, Channel>();
  /** Gaps whose report waits for further confirmations, so that one read covers them all. */
  #gaps = new Set<Target>();
  /** Ends that wait. A later confirmation is another gap. */
  #gapTimer: Timer | undefined;
  /** The placement by which the channels got their keys; undefined while nothing is watched. */
  #placement: Placement | undefined;
  #lastId = 0;

  constructor(options: SubscriptionsOptions) {
    this.#options = options;
  }

  /** The target must be a new object, but may equal a present one. It starts with a gap. */
  add(target: Target, listener: TargetListener): void {
    if (this.#placement === undefined) {
      this.#placement = this.#options.placement();
      this.onClusterChange();
    }
    this.#listeners.set(target, listener);
    this.#index.add(target, listener);
    for (const [member, channel] of this.#channels) if (this.#isKeptBy(member, target)) channel.add(target);
    this.reportGap(target);
  }

  delete(target: Target): void {
    const isShared = this.#index.delete(target, this.#listeners.get(target)!);
    this.#listeners.delete(target);
    this.#gaps.delete(target);
    for (const channel of this.#channels.values()) channel.delete(target, isShared);
  }

  reportGap(target: Target): void {
    for (const channel of this.#channels.values()) if (channel.awaits(target)) return this.#deferGap(target);
    this.#gaps.delete(target);
    this.#listeners.get(target)?.onGap();
  }

  /**
   * Delivers the notifications of all records that the members have stored so far under a prefix.
   * @returns false if it cannot, or if the owners may have changed. The prefix then has a gap.
   */
  async flush(prefix: Target): Promise<boolean> {
    if (this.#isFollowed(prefix)) {
      const channels = new Map(this.#channels);
      const epochs: (number | undefined)[] = [];
      await this.#options.stragglers.askAll([...channels.keys()], async (member) =>
        epochs.push(await channels.get(member)!.flush()),
      );
      const isFlushed =
        epochs.length === channels.size && epochs.every((epoch) => epoch === this.#placement?.epoch);
      if (isFlushed && this.#isFollowed(prefix)) return true;
    }
    this.reportGap(prefix);
    return false;
  }

  drain(prefixes: readonly Target[]): Drain {
    return new Drain(
      {
        channels: this.#channels,
        placement: () => this.#placement,
        hasGap: (target) => this.#gaps.has(target),
      },
      prefixes,
    );
  }

  onConfirmed(target: Target): void {
    this.reportGap(target);
  }

  onNotification({ key, version }: Notification): void {
    const text = latin1(key);
    for (const listener of this.#index.covering(key)) listener.onStored(text, version);
  }

  /** Replaces the channels that have failed. */
  onTick(): void {
    if (this.#placement === undefined) return;
    if (this.#listeners.size === 0) return this.stop();
    this.onClusterChange();
  }

  /** Call it as soon as the placement changes, or a link goes up or down. */
  onClusterChange(): void {
    if (this.#placement === undefined) return;
    const [placement, members] = [this.#options.placement(), this.#options.members()];
    const hasMoved = hasOtherOwners(this.#placement, placement);
    this.#placement = placement;
    const gaps = new Set(hasMoved ? this.#listeners.keys() : []);
    for (const [member, channel] of this.#channels) {
      if (!hasMoved && !channel.isStopped && members.includes(member)) continue;
      channel.stop();
      this.#channels.delete(member);
      for (const target of channel.targets) if (this.#dependsOn(channel, target)) gaps.add(target);
    }
    for (const member of members) if (!this.#channels.has(member)) this.#open(member);
    for (const target of gaps) this.reportGap(target);
  }

  stop(): void {
    for (const channel of this.#channels.values()) channel.stop();
    this.#channels.clear();
    this.#placement = undefined;
    if (this.#gapTimer !== undefined) this.#options.clock.clearTimer(this.#gapTimer);
    this.#gapTimer = undefined;
  }

  #dependsOn(channel: Channel, target: Target): boolean {
    return !channel.isSilent || this.#gaps.has(target) || this.#listeners.get(target)?.readsOnlyKeys !== true;
  }

  #deferGap(target: Target): void {
    const { clock, stragglers } = this.#options;
    this.#gaps.add(target);
    this.#gapTimer ??= clock.setTimer(stragglers.waitMs, () => {
      const overdue = this.#gaps;
      this.#gaps = new Set();
      this.#gapTimer = undefined;
      for (const each of overdue) this.#listeners.get(each)?.onGap();
    });
  }

  /** Whether every member has confirmed the prefix, and all its gaps have been reported. */
  #isFollowed(prefix: Target): boolean {
    if (this.#placement === undefined || this.#gaps.has(prefix)) return false;
    return [...this.#channels.values()].every((channel) => channel.follows(prefix));
  }

  #open(member: WatchMember): void {
    const channel = new Channel(member, ++this.#lastId, this);
    this.#channels.set(member, channel);
    for (const target of this.#listeners.keys()) if (this.#isKeptBy(member, target)) channel.add(target);
  }

  #isKeptBy(member: WatchMember, { text, isPrefix }: Target): boolean {
    if (isPrefix) return true;
    const { hasher } = this.#options;
    hasher.hash(latin1Bytes(text));
    return this.#placement!.owners(slotOf(hasher.hi)).some(({ name }) => name === member.name);
  }
}

function hasOtherOwners(before: Placement, after: Placement): boolean {
  if (before === after) return false;
  for (let slot = 0; slot < SLOT_COUNT; slot++) if (before.since(slot) !== after.since(slot)) return true;
  return false;
}
