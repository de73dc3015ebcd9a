/**
 * Collects the notifications of every write under some prefixes that completed before the drain was created
 * (`src/docs/notify.md`). Unlike a feed's flush it never causes a gap, and does without members that are down or silent.
 * It suits only listeners that read single keys.
 */

import type { Target } from '../../../base/target-index.ts';
import { majority } from '../../../membership/config/cluster-config.ts';
import { type Placement, replicaSets } from '../../../replication/peer.ts';
import { SLOT_COUNT } from '../../../ring/slot.ts';
import type { Channel, WatchMember } from './channel.ts';

export interface DrainSource {
  readonly channels: ReadonlyMap<WatchMember, Channel>;
  /** Undefined while nothing is watched. */
  placement(): Placement | undefined;
  /** Whether the target has a gap that its listener has not heard of. */
  hasGap(target: Target): boolean;
}

const REPLICA_SETS = new WeakMap<Placement, readonly (readonly string[])[]>();

export class Drain {
  readonly #source: DrainSource;
  readonly #prefixes: readonly Target[];
  /** The epoch that each flush has returned. */
  readonly #epochs = new Map<Channel, number | undefined>();

  constructor(source: DrainSource, prefixes: readonly Target[]) {
    this.#source = source;
    this.#prefixes = prefixes;
  }

  /** Flushes the channels that follow the prefixes, except those that an earlier call has drained. */
  async advance(): Promise<void> {
    const due = [...this.#source.channels.values()].filter(
      (channel) => !this.#isDrained(channel) && this.#prefixes.every((prefix) => channel.follows(prefix)),
    );
    await Promise.all(due.map(async (channel) => this.#epochs.set(channel, await channel.flush())));
  }

  /** Whether the listeners have had all those notifications, or a gap. It turns false again if a silent member answers a read. */
  isComplete(): boolean {
    const source = this.#source;
    const placement = source.placement();
    if (placement === undefined || this.#prefixes.some((prefix) => source.hasGap(prefix))) return false;
    const drained = new Set<string>();
    for (const [{ name }, channel] of source.channels) {
      if (this.#isDrained(channel)) drained.add(name);
      // A majority is not enough: the others may have reported the write before it committed on this member.
      else if (!channel.isSilent) return false;
    }
    return distinctReplicaSets(placement).every(
      (names) => names.filter((name) => drained.has(name)).length >= majority(names.length),
    );
  }

  /** A member with another epoch may know of other owners. */
  #isDrained(channel: Channel): boolean {
    const epoch = this.#epochs.get(channel);
    return epoch !== undefined && epoch === this.#source.placement()?.epoch;
  }
}

function distinctReplicaSets(placement: Placement): readonly (readonly string[])[] {
  const known = REPLICA_SETS.get(placement);
  if (known !== undefined) return known;
  const sets = new Map<string, readonly string[]>();
  for (let slot = 0; slot < SLOT_COUNT; slot++)
    for (const replicas of replicaSets(placement, slot)) {
      const names = replicas.map(({ name }) => name).sort();
      sets.set(names.join(' '), names);
    }
  const distinct = [...sets.values()];
  REPLICA_SETS.set(placement, distinct);
  return distinct;
}
