/** The failure detector's record of each other member, kept in step with the cluster configuration. */
import { assert } from '../../base/errors.ts';
import {
  type Claim,
  INCARNATION_JUMP_MAX,
  INCARNATION_MAX,
  isPlausible,
  type MemberState,
  merge,
} from './member-claim.ts';

/** The current claim about a member, with local timestamps. */
export interface MemberRecord {
  readonly claim: Claim;
  /** When its state last changed, on the monotonic clock. */
  readonly sinceMs: number;
  /** When the current suspicion began, on the detector's clock, which excludes local stalls. */
  readonly suspectedAtMs: number;
}

/** The result of applying a claim. */
export interface ClaimResult {
  /** `nothing`: already known, older, or about another identity. `refused`: implausible. `news`: the record changed. */
  readonly outcome: 'nothing' | 'refused' | 'news';
  readonly before: MemberState;
}

/** One instant, on both the monotonic clock and the detector's clock. */
export interface Moment {
  readonly monotonicMs: number;
  readonly detectorMs: number;
}

const UNCHANGED: ClaimResult = { outcome: 'nothing', before: 'alive' };

export class MemberTable {
  readonly #records = new Map<string, MemberRecord>();

  /** All members except this node. */
  names(): string[] {
    return [...this.#records.keys()];
  }

  get(name: string): MemberRecord | undefined {
    return this.#records.get(name);
  }

  records(): IterableIterator<MemberRecord> {
    return this.#records.values();
  }

  /**
   * Applies the member list of a configuration. Existing records are kept. A new member, or one with a new identity,
   * starts as `alive`.
   * @param members all members except this node.
   * @returns the names of the members that were removed or replaced.
   */
  update(members: readonly { readonly name: string; readonly identity: string }[], moment: Moment): string[] {
    const gone = new Set(this.#records.keys());
    for (const { name, identity } of members) {
      if (this.#records.get(name)?.claim.identity === identity) {
        gone.delete(name);
        continue;
      }
      const claim: Claim = { name, identity, incarnation: 0, state: 'alive', by: [] };
      this.#records.set(name, { claim, sinceMs: moment.monotonicMs, suspectedAtMs: 0 });
    }
    const current = new Set(members.map(({ name }) => name));
    for (const name of gone) if (!current.has(name)) this.#records.delete(name);
    return [...gone];
  }

  /** Applies a second-hand claim. */
  apply(claim: Claim, moment: Moment): ClaimResult {
    const record = this.#records.get(claim.name);
    if (record === undefined || record.claim.identity !== claim.identity) return UNCHANGED;
    const before = record.claim.state;
    if (!isPlausible(record.claim.incarnation, claim.incarnation)) return { outcome: 'refused', before };
    return this.#store(record, merge(record.claim, claim), moment);
  }

  /**
   * Applies a member's first-hand report that it is alive. The member is the authority on its incarnation, so if the
   * report differs implausibly from the record, in either direction, the report wins.
   */
  applyFirstHand(name: string, incarnation: number, moment: Moment): ClaimResult {
    const record = this.#records.get(name);
    if (record === undefined) return UNCHANGED;
    const { claim } = record;
    if (incarnation > INCARNATION_MAX) return { outcome: 'refused', before: claim.state };
    const reported: Claim = { ...claim, incarnation, state: 'alive', by: [] };
    const isFar = Math.abs(incarnation - claim.incarnation) > INCARNATION_JUMP_MAX;
    return this.#store(record, isFar ? reported : merge(claim, reported), moment);
  }

  #store(record: MemberRecord, claim: Claim, moment: Moment): ClaimResult {
    const { state: before, incarnation } = record.claim;
    if (claim === record.claim) return { outcome: 'nothing', before };
    assert(claim.identity === record.claim.identity, 'gossip never changes the identity of a member');
    const isNewSuspicion =
      claim.state === 'suspect' && (before !== 'suspect' || claim.incarnation !== incarnation);
    this.#records.set(claim.name, {
      claim,
      sinceMs: claim.state === before ? record.sinceMs : moment.monotonicMs,
      suspectedAtMs: isNewSuspicion ? moment.detectorMs : record.suspectedAtMs,
    });
    return { outcome: 'news', before };
  }
}
