/**
 * One node's view of all members, including itself. It merges incoming claims, refutes claims against this node, and
 * selects the claims to gossip. It sends nothing: the failure detector does, prompted by `onUpdate`.
 */
import { assert } from '../../base/errors.ts';
import { GossipQueue } from './gossip-queue.ts';
import { type Claim, isPlausible, type MemberState, suspectors } from './member-claim.ts';
import { type ClaimResult, type MemberRecord, MemberTable, type Moment } from './member-table.ts';
import { transmissionsMax } from './swim-timing.ts';

export interface MemberViewOptions {
  /** This node's name, identity and initial incarnation. */
  readonly name: string;
  readonly identity: string;
  readonly incarnation: number;
  readonly links: { connection(name: string): 'live' | 'silent' | 'down' };
  readonly moment: () => Moment;
  /** A member's record changed. @param before its previous state. */
  readonly onUpdate: (name: string, before: MemberState) => void;
  /** Another member reported this node as suspect or faulty. */
  readonly onAccused: () => void;
  /** This node's incarnation has been raised. */
  readonly onIncarnation: (incarnation: number) => void;
  /** Called for the first implausible incarnation of each member. */
  readonly onImplausible: (claim: Claim, from: string) => void;
}

/** The most updates in one message. The rest wait for the next. */
const CLAIMS_MAX = 32;

export class MemberView {
  readonly #options: MemberViewOptions;
  readonly #table = new MemberTable();
  readonly #queue = new GossipQueue();
  /** Members for which `onImplausible` has been called. */
  readonly #reported = new Set<string>();
  #incarnation: number;

  constructor(options: MemberViewOptions) {
    this.#options = options;
    this.#incarnation = options.incarnation;
  }

  /** This node's incarnation. */
  get incarnation(): number {
    return this.#incarnation;
  }

  /** The number of members, including this node. */
  get size(): number {
    return this.#table.names().length + 1;
  }

  /** All members except this node. */
  names(): string[] {
    return this.#table.names();
  }

  record(name: string): MemberRecord | undefined {
    return this.#table.get(name);
  }

  records(): IterableIterator<MemberRecord> {
    return this.#table.records();
  }

  /** Applies the member list of a configuration. @returns the names of the members that were removed or replaced. */
  update(members: readonly { readonly name: string; readonly identity: string }[]): string[] {
    const others = members.filter(({ name }) => name !== this.#options.name);
    const gone = this.#table.update(others, this.#options.moment());
    for (const name of gone) {
      this.#queue.remove(name);
      this.#reported.delete(name);
    }
    return gone;
  }

  // Incoming claims.

  /** @param isExchange the claims are a peer's full table rather than recent updates; see {@link #downgraded}. */
  applyAll(claims: readonly Claim[], from: string, isExchange: boolean): void {
    for (const claim of claims) {
      if (claim.name === this.#options.name) this.#applyToSelf(claim, from);
      else if (claim.name === from && claim.state === 'alive') this.#applyFirstHand(claim);
      else this.apply(this.#downgraded(this.#withKnownSuspectors(claim, from), from, isExchange), from);
    }
  }

  apply(claim: Claim, from: string): void {
    this.#onApplied(this.#table.apply(claim, this.#options.moment()), claim, from);
  }

  /** A member reported directly to this node that it is alive. */
  applyAlive(name: string, incarnation: number): void {
    const record = this.#table.get(name);
    if (record !== undefined) this.#applyFirstHand({ ...record.claim, incarnation });
  }

  #applyFirstHand(claim: Claim): void {
    const { name, identity, incarnation } = claim;
    if (this.#table.get(name)?.claim.identity !== identity) return;
    const result = this.#table.applyFirstHand(name, incarnation, this.#options.moment());
    this.#onApplied(result, claim, name);
  }

  /** Drops suspectors that are not members. */
  #withKnownSuspectors(claim: Claim, from: string): Claim {
    if (claim.state !== 'suspect') return claim;
    const isMember = (name: string) => name === this.#options.name || this.#table.get(name) !== undefined;
    const by = claim.by.filter((name) => name !== claim.name && isMember(name));
    return { ...claim, by: suspectors(by.length === 0 ? [from] : by) };
  }

  /**
   * Downgrades a second-hand `faulty` to `suspect` if it may be stale, or if this node has a live link to the member.
   * Otherwise, when a partition heals, each side would adopt the other side's verdicts about its own healthy members.
   * The member then either refutes the suspicion or soon becomes faulty.
   */
  #downgraded(claim: Claim, from: string, isExchange: boolean): Claim {
    if (claim.state !== 'faulty' || this.#table.get(claim.name)?.claim.state === 'faulty') return claim;
    const isDoubtful = isExchange || this.#options.links.connection(claim.name) === 'live';
    return isDoubtful ? { ...claim, state: 'suspect', by: [from] } : claim;
  }

  #onApplied({ outcome, before }: ClaimResult, received: Claim, from: string): void {
    if (outcome === 'refused') this.#report(received, from);
    if (outcome !== 'news') return;
    this.#queue.add(received.name);
    this.#options.onUpdate(received.name, before);
  }

  /** Handles a claim about this node. */
  #applyToSelf(claim: Claim, from: string): void {
    const { identity, onAccused, onIncarnation } = this.#options;
    if (claim.identity !== identity) return;
    if (!isPlausible(this.#incarnation, claim.incarnation)) return this.#report(claim, from);
    const isAccused = claim.state !== 'alive' && claim.incarnation >= this.#incarnation;
    if (!isAccused && claim.incarnation <= this.#incarnation) return;
    // Only a higher incarnation outranks a suspicion (SWIM §4.2). A higher one left over from an earlier run is
    // adopted.
    const incarnation = claim.incarnation + (isAccused ? 1 : 0);
    assert(incarnation > this.#incarnation, 'the incarnation of this node only rises');
    this.#incarnation = incarnation;
    this.#queue.add(claim.name);
    onIncarnation(this.#incarnation);
    if (isAccused) onAccused();
  }

  #report(claim: Claim, from: string): void {
    if (this.#reported.has(claim.name)) return;
    this.#reported.add(claim.name);
    this.#options.onImplausible(claim, from);
  }

  // Outgoing claims.

  get hasUpdates(): boolean {
    return this.#queue.size > 0;
  }

  /** The updates for the next message. Each counts as sent once. */
  takeUpdates(): Claim[] {
    const names = this.#queue.take(CLAIMS_MAX, transmissionsMax(this.size));
    return names.flatMap((name) => this.#claimOf(name) ?? []);
  }

  /** The updates, preceded by any accusation of the target, so that it can refute it (Lifeguard's buddy system). */
  claimsFor(target: string): Claim[] {
    const accusation = this.accusationOf(target);
    return [...accusation, ...this.takeUpdates().filter((claim) => claim !== accusation[0])];
  }

  /** The claim about a member if it is suspect or faulty; otherwise empty. */
  accusationOf(target: string): Claim[] {
    const claim = this.#table.get(target)?.claim;
    return claim === undefined || claim.state === 'alive' ? [] : [claim];
  }

  /** All members, this node first. */
  allClaims(): Claim[] {
    return [this.#own(), ...[...this.#table.records()].map(({ claim }) => claim)];
  }

  #claimOf(name: string): Claim | undefined {
    return name === this.#options.name ? this.#own() : this.#table.get(name)?.claim;
  }

  #own(): Claim {
    const { name, identity } = this.#options;
    return { name, identity, incarnation: this.#incarnation, state: 'alive', by: [] };
  }
}
