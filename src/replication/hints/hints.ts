/**
 * The hint holder's side of hinted handoff. When a replica is down during a write, a live replica of the key stores a
 * hint, and later sends its current record (`hint-drainer.ts`). Hints never count towards W. See `src/docs/repair.md`.
 *
 * The holder is the coordinator if that is a live replica of the key. Otherwise it is the first live replica, and the
 * coordinator sends it the indexes of the missed replicas. If the hint is lost with its holder, anti-entropy repairs
 * the key.
 */

import type { NodeStatus } from '../../base/node-status.ts';
import { isExcused } from '../../membership/config/absence.ts';
import type { Member } from '../../membership/config/cluster-config.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { Slot } from '../../ring/slot.ts';
import type { HintStore, HintTarget } from '../../storage/hints/hint-store.ts';
import type { ReplicaPeer } from '../peer.ts';

export class Hints {
  readonly store: HintStore;
  /** Member identities by name. */
  #identities = new Map<string, string>();
  /** By identity, also of excused and former members while they have hints. */
  readonly #names = new Map<string, string>();
  /** Whether hints are being delivered to a target. Set by the drainer. */
  isDraining: (target: HintTarget) => boolean = () => false;

  constructor(store: HintStore) {
    this.store = store;
  }

  /** Hints for former and excused members remain until the drainer drops them. */
  setMembers(members: readonly Member[]): void {
    const present = members.filter(({ absence }) => !isExcused(absence));
    this.#identities = new Map(present.map(({ name, identity }) => [name, identity]));
    for (const identity of this.#names.keys())
      if (this.store.find(identity) === undefined) this.#names.delete(identity);
    for (const { name, identity } of members) this.#names.set(identity, name);
  }

  /** The target's member name; undefined if it is excused, or not a member. */
  nameOf(target: HintTarget): string | undefined {
    const name = this.lastNameOf(target);
    return name !== undefined && this.#identities.get(name) === target.identity ? name : undefined;
  }

  /** Undefined only if the member left before this node started. */
  lastNameOf(target: HintTarget): string | undefined {
    return this.#names.get(target.identity);
  }

  /**
   * Stores a hint for each other owner in `missedMask` (bit i stands for `owners[i]`). Call it before queueing the
   * record, so that the hint reaches the log no later than the record.
   */
  keep(key: KeyRef, owners: readonly ReplicaPeer[], missedMask: number): void {
    for (let i = 0; i < owners.length; i++) {
      const owner = owners[i]!;
      if ((missedMask & (1 << i)) === 0 || owner.isSelf) continue;
      const identity = this.#identities.get(owner.name);
      if (identity !== undefined) this.store.add(identity, key);
    }
  }

  /** The slots in which hints for this member were dropped, and which anti-entropy must repair. */
  needsSync(name: string): readonly Slot[] {
    return [...(this.#targetOf(name)?.unsynced ?? [])].sort((a, b) => a - b);
  }

  /** Records that anti-entropy has brought the member up to date in this slot. */
  clearNeedsSync(name: string, slot: Slot): void {
    const target = this.#targetOf(name);
    if (target !== undefined) this.store.clearUnsynced(target, slot);
  }

  /** For the node status: counts per target, and totals. */
  status(): NodeStatus['hints'] {
    const targets = [...this.store.targets()].map((target) => ({
      target: this.lastNameOf(target) ?? target.identity,
      hints: target.hints,
      memoryBytes: target.hashes.bytes,
      draining: this.isDraining(target),
      replayed: target.replayed,
      dropped: target.dropped,
      unsyncedSlots: target.unsynced.size,
    }));
    const sum = (of: (target: (typeof targets)[number]) => number): number =>
      targets.reduce((total, target) => total + of(target), 0);
    return {
      loaded: this.store.isLoaded,
      hints: this.store.count,
      replayed: sum(({ replayed }) => replayed),
      dropped: sum(({ dropped }) => dropped),
      targets,
    };
  }

  #targetOf(name: string): HintTarget | undefined {
    const identity = this.#identities.get(name);
    return identity === undefined ? undefined : this.store.find(identity);
  }
}
