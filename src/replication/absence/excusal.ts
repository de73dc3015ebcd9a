/** Excuses a member that has held up tombstone GC for long, once waiting is expensive (`src/docs/outages.md`). */
import type { Agreement } from '../../membership/agreement.ts';
import { isUnfinished } from '../../membership/changes/rebalancing.ts';
import type { ClusterState } from '../../membership/cluster-state.ts';
import { isExcused, isExcusedIn } from '../../membership/config/absence.ts';
import { excuse } from '../../membership/config/absence-changes.ts';
import { holdersOf, type Member, majority, memberNamed } from '../../membership/config/cluster-config.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import { ALL_SLOTS } from '../../ring/slot.ts';
import { COUNTER_LIMIT } from '../../version/version.ts';
import type { Coordinator } from '../coordinator.ts';
import type { Hints } from '../hints/hints.ts';
import { isMoving, type ReplicaPeer } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';
import { type Backlog, type Capacity, isExpensive } from './waiting-cost.ts';

export interface ExcusalOptions extends Parts<'clock' | 'log' | 'hasher' | 'trees' | 'gcWatermarks'> {
  readonly state: ClusterState;
  readonly agreement: Pick<Agreement, 'change'>;
  readonly coordinator: Pick<Coordinator, 'placement'>;
  readonly hints: Hints;
  readonly peer: (name: string) => ReplicaPeer | undefined;
  /** Whether the member is faulty, or its storage has failed. */
  readonly isDown: (name: string) => boolean;
  readonly capacity: () => Capacity;
  /** How long a member must have been absent; 0 for never. */
  readonly afterMs: number;
  readonly bytesMax: number | undefined;
}

const CHECK_MS = 1000;

export class Excusal {
  readonly #options: ExcusalOptions;
  /** By identity. It counts down while the member is present, so that the absences of a crash loop add up. */
  #absentMs = new Map<string, number>();
  #checkedMs = 0;
  #proposal: Promise<void> | undefined;

  constructor(options: ExcusalOptions) {
    this.#options = options;
  }

  onTick(nowMs: number): void {
    const { state, peer, isDown, afterMs } = this.#options;
    if (afterMs === 0 || state.config === undefined || nowMs < this.#checkedMs + CHECK_MS) return;
    // A stall of this node says nothing about the others.
    const elapsedMs = Math.min(nowMs - this.#checkedMs, 2 * CHECK_MS);
    this.#checkedMs = nowMs;
    const before = this.#absentMs;
    this.#absentMs = new Map();
    for (const member of holdersOf(state.config)) {
      const link = peer(member.name);
      if (link === undefined || isExcused(member.absence)) continue;
      const isAbsent = link.isLive ? link.shortage !== undefined : isDown(member.name);
      const absentMs = (before.get(member.identity) ?? 0) + (isAbsent ? elapsedMs : -elapsedMs);
      if (absentMs > 0) this.#absentMs.set(member.identity, Math.min(absentMs, afterMs));
      if (absentMs >= afterMs && this.#proposal === undefined) this.#consider(member, link);
    }
  }

  async stop(): Promise<void> {
    await this.#proposal;
  }

  #consider(member: Member, link: ReplicaPeer): void {
    const { state, trees, hints, capacity, bytesMax } = this.#options;
    // A mark would suspend the move that may give a full member room.
    if (link.isLive && member.absence === undefined && isUnfinished(state.config!)) return;
    const slots = this.#slotsHeldUpBy(member, link);
    const backlog = {
      tombstones: slots.reduce((sum, slot) => sum + trees.tombstonesIn(slot), 0),
      hints: hints.store.find(member.identity)?.hints ?? 0,
    };
    const mayGiveRoom = backlog.hints > 0 || slots.some((slot) => trees.recordsIn(slot) > 0);
    // A full member still votes, which is worth more than a few tombstones.
    const room = { ...capacity(), ...((link.isLive || !mayGiveRoom) && { isLow: false }) };
    if (!isExpensive(backlog, room, bytesMax) || !this.#canServeWithout(link)) return;
    this.#proposal = this.#propose(member, backlog).finally(() => {
      this.#proposal = undefined;
    });
  }

  #slotsHeldUpBy({ absence }: Member, link: ReplicaPeer): number[] {
    const { coordinator, gcWatermarks, afterMs } = this.#options;
    const { placement } = coordinator;
    return ALL_SLOTS.filter((slot) => {
      const isNeeded = placement.owners(slot).includes(link) || isMoving(placement, slot);
      // A member that runs takes part in the rounds, and holds up only those that keep failing.
      const failingMs = (gcWatermarks.proposed(slot) - gcWatermarks.collected(slot)) / COUNTER_LIMIT;
      return isNeeded && !isExcusedIn(absence, slot) && (!link.isLive || failingMs >= afterMs);
    });
  }

  /** A node that is cut off takes all others for absent, and its proposal could be chosen when the network heals. */
  #canServeWithout(link: ReplicaPeer): boolean {
    const { placement } = this.#options.coordinator;
    const counts = (owner: ReplicaPeer): boolean =>
      owner !== link && owner.isLive && (!link.isLive || owner.shortage === undefined);
    return [...new Set(ALL_SLOTS.map((slot) => placement.owners(slot)))].every(
      (owners) => !owners.includes(link) || owners.filter(counts).length >= majority(owners.length),
    );
  }

  async #propose(member: Member, backlog: Backlog): Promise<void> {
    const { agreement, hasher, log, clock } = this.#options;
    try {
      const chosen = await agreement.change((config) => excuse(config, member, hasher));
      if (!isExcused(memberNamed(chosen, member.name)?.absence)) return;
      this.#absentMs.delete(member.identity);
      log.info('excused an absent member to free this backlog', {
        member: member.name,
        ...backlog,
      });
    } catch (error) {
      log.debug('cannot excuse an absent member yet', {
        member: member.name,
        error: messageOrCrash(clock, error),
      });
    }
  }
}
