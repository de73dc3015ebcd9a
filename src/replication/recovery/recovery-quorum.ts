/**
 * Decides whether a replica that lost data may vote on a slot again, from the reports of the other replicas.
 * See `src/docs/repair.md`.
 *
 * A peer's report counts once everything that it holds of the slot has been copied. It is *sure* if the peer is intact, *weak* if the end
 * of its log may be missing, and *lost* if it has lost everything. The rules, for N replicas:
 *
 * 1. **N − majority + 1 sure reports suffice.** A committed version (acknowledged, or returned by a majority read) was accepted by a
 *    majority, so at most N − majority intact replicas lack it. One of the reporting peers has it, and now this replica does too. So
 *    at most N − majority voting replicas ever lack it, and every read majority includes one that has it.
 * 2. **Reports from all peers suffice, intact or not.** A version that no peer holds is gone, and waiting cannot bring it back. So two
 *    lost disks of three do not lock out the third replica forever.
 * 3. **After a power outage a majority may continue.** This is the only exception to safety. If this replica and a reporting peer both
 *    lost the end of their logs, versions that only they accepted in the last second may be gone in any case; `fsync=always` prevents
 *    that. Waiting for a third replica that never returns would block all reads. So a majority that lacks at most the end of its logs
 *    suffices, once every reachable peer has reported. The remaining peers are still asked when they return.
 * 4. **An outstanding promise disables rule 1.** The proposal assumes that nothing older is accepted after it, and this replica may have
 *    promised that too. With reports from all peers it copies the proposal if one exists, and the proposer has ended. Some peers may
 *    never report, so a peer with an outstanding promise is asked again: once the promise is resolved, its report counts normally.
 * 5. **A skipped member counts as a sure report for rule 1.** It was excused throughout the lost tail (`skippable-members.ts`), so it was
 *    in no majority that relied on that. With an outstanding promise, all other peers must be sure. That promise may stay outstanding,
 *    because it takes this replica's vote to resolve it, and a sure peer keeps blocking what this replica has forgotten to block.
 *
 * Rule 3 never applies to a replica that lost its disk, or whose files are damaged or rolled back, because
 * an old version may survive only on a peer that is down. Nor does it
 * apply if no other replica lost anything.
 */
import { assert } from '../../base/errors.ts';
import { majority } from '../../membership/config/cluster-config.ts';
import type { RecoveryReport } from '../anti-entropy/vouching.ts';

/** The replica may have lost writes of any age, or at most the unsynced end of its log. */
export type Loss = 'everything' | 'end';

export interface LostSlots {
  readonly loss: Loss;
  readonly slots: readonly number[];
}

/** `weak`: the replica may vote, but keeps requesting the missing reports. */
export type RecoveryDecision = 'wait' | 'weak' | 'sure';

export interface RecoverySituation {
  /** The size of the replica set that committed the data, including this replica if it was a member. */
  readonly replicas: number;
  /** The names of the other replicas in that set. */
  readonly others: readonly string[];
  readonly loss: Loss;
  /** Whether a reachable replica has not reported yet. */
  readonly hasPendingPeer: boolean;
  /** Those of `others` that rule 5 applies to. */
  readonly skipped?: readonly string[];
}

/** How long a blocked recovery or catch-up waits before it calls {@link RecoveryQuorum.askAgain}. */
export const ASK_AGAIN_MS = 5000;

export class RecoveryQuorum {
  readonly #reports = new Map<string, RecoveryReport>();
  /** Peers with an outstanding promise. */
  readonly #promising = new Set<string>();
  readonly #askedAgain = new Set<string>();

  /** Call once the peer's records of the slot are in the local log. @returns whether the report adds anything. */
  addReport(peer: string, report: RecoveryReport, hasPromises = false): boolean {
    const earlier = this.#reports.get(peer);
    const isBetter = earlier === undefined || (report === 'sure' && earlier !== 'sure');
    const isNew = isBetter || (!hasPromises && this.#promising.has(peer));
    this.#askedAgain.delete(peer);
    this.#reports.set(peer, report);
    if (hasPromises) this.#promising.add(peer);
    else this.#promising.delete(peer);
    return isNew;
  }

  /** The best report so far. */
  get best(): RecoveryReport {
    const reports = [...this.#reports.values()];
    return reports.includes('sure') ? 'sure' : reports.includes('weak') ? 'weak' : 'lost';
  }

  hasReportFrom(peer: string): boolean {
    return this.#reports.has(peer);
  }

  /** A peer that was not sure may have recovered since, and the missing ones may never report. Its earlier report still counts. */
  askAgain(): void {
    for (const [peer, report] of this.#reports) if (report !== 'sure') this.#askedAgain.add(peer);
  }

  /** True until the peer has reported without an outstanding promise, and after {@link askAgain}. */
  needsReportFrom(peer: string): boolean {
    return !this.#reports.has(peer) || this.#promising.has(peer) || this.#askedAgain.has(peer);
  }

  decide({ replicas, others, loss, hasPendingPeer, skipped = [] }: RecoverySituation): RecoveryDecision {
    assert(others.length <= replicas, 'a recovery counts only replicas of the slot');
    const { sure, weak, lost } = this.#count(others);
    if (sure + weak + lost >= others.length) return 'sure';
    assert(skipped.length === 0 || loss === 'end', 'only a recovery of the log tail skips a member');
    const needed = this.#promising.size === 0 ? replicas - majority(replicas) + 1 : others.length;
    if (this.#countSure(others, skipped) >= needed) return 'sure';
    if (loss === 'everything' || hasPendingPeer || weak === 0) return 'wait';
    // These peers lack at most the end of their logs.
    return sure + weak >= majority(replicas) - 1 ? 'weak' : 'wait';
  }

  /** Whether a majority of the replicas may lack a write, one of them after losing more than the end of its log. */
  mayHaveLostWrites({ replicas, others, loss, skipped = [] }: RecoverySituation): boolean {
    const [sure, { lost }] = [this.#countSure(others, skipped), this.#count(others)];
    return sure < replicas - majority(replicas) + 1 && (loss === 'everything' || lost > 0);
  }

  #countSure(others: readonly string[], skipped: readonly string[]): number {
    return others.filter((name) => skipped.includes(name) || this.#reports.get(name) === 'sure').length;
  }

  #count(others: readonly string[]): Record<RecoveryReport, number> {
    const count = { sure: 0, weak: 0, lost: 0 };
    for (const name of others) {
      const report = this.#reports.get(name);
      if (report !== undefined) count[report]++;
    }
    return count;
  }
}

/**
 * Whether a replica resets its collected time before it copies a slot, so that it accepts records of any age. It keeps a time that is as
 * trustworthy as the source. Otherwise a power outage, after which no source is sure, would erase every replica's proof of its deletes.
 * @param own how complete the replica is: `weak` after a lost tail, or as its best source so far.
 */
export function resetsCollected(own: RecoveryReport, isSourceSure: boolean): boolean {
  return own === 'lost' || (own === 'weak' && isSourceSure);
}
