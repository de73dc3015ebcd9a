/**
 * Counts the votes of a range read, in slot order or in key order. Each member returns a *run* of its records, which counts on the slots
 * that the member owns and votes on. A subclass says which members to ask, and which runs are enough.
 */
import { majority } from '../../../membership/config/cluster-config.ts';
import type { ReplicaPeer } from '../../../replication/peer.ts';
import type { AskedMember } from '../../../replication/stragglers.ts';

export type RangeMember = AskedMember &
  Pick<ReplicaPeer, 'name' | 'isSelf' | 'isLive' | 'isSuspect' | 'roundTripMs' | 'latencyMs'>;

export interface RangePlacement<Member = RangeMember> {
  /** The default R; 0 means a majority. */
  readonly readQuorum: number;
  owners(slot: number): readonly Member[];
}

export interface VotingRun {
  /** The slots on which the run does not count. */
  readonly nonVoting: ReadonlySet<number>;
  /** The member's count of tombstone collections, after the run. A node of 0.8.0 omits it. */
  readonly collections?: number | undefined;
}

export interface RunPlan<Member> {
  /** Enough members, if all of them reply and vote. */
  readonly first: readonly Member[];
  /** The other live owners. */
  readonly spare: readonly Member[];
}

export abstract class RunQuorum<Member extends RangeMember, Run extends VotingRun> {
  readonly placement: RangePlacement<Member>;

  constructor(placement: RangePlacement<Member>) {
    this.placement = placement;
  }

  /** The votes without which a slot fails the page. */
  abstract needed(slot: number): number;

  abstract plan(): RunPlan<Member>;

  /** Whether the page can do without further runs. */
  abstract isMetBy(runs: ReadonlyMap<Member, Run>): boolean;

  /** A member also has records of slots that it is still copying, or no longer owns. */
  hasVote(member: Member, run: Run, slot: number): boolean {
    return !run.nonVoting.has(slot) && this.placement.owners(slot).includes(member);
  }

  votesOn(slot: number, runs: ReadonlyMap<Member, Run>): number {
    let votes = 0;
    for (const owner of this.placement.owners(slot)) {
      const run = runs.get(owner);
      if (run !== undefined && this.hasVote(owner, run, slot)) votes++;
    }
    return votes;
  }

  majorityOf(slot: number): number {
    return majority(this.placement.owners(slot).length);
  }
}

/** Such a member is asked last. */
export function isDoubtful(member: RangeMember): boolean {
  return !member.isSelf && (member.isSuspect || member.replyTimes.isStalled);
}
