/**
 * The checks of `/readyz?replica`: whether the other members can rely on this node's votes, so that one of them may be stopped.
 * They read only local state, and so work beside peers of any release.
 *
 * A link is one connection for both directions, so a live link shows that the peer reaches this node. A missing link to a
 * member that the failure detector knows to be alive must fail the probe at one end. It should not fail at both when one
 * member returns, or that member would take all peers that it has yet to reach out of service. So there are two states:
 *
 * - *Returning*, from the start and after being cut off. The node needs a link to every member that is not faulty.
 * - *Linked*, once it has those. Only a link that stays broken while its peer keeps running makes it return again.
 */
import type { PeerLink } from '../../links/peer-link.ts';
import type { Claim } from '../../membership/swim/member-claim.ts';
import type { ClusterParts } from './parts.ts';
import type { ReadyCheck } from './readiness.ts';

/** A node that was cut off has declared its peers faulty. Their refutations arrive well within this time after its first link. */
const REFUTATION_MS = 5000;
/** By this time after a link broke, the failure detector has noticed if the peer is down. */
const DETECTION_MS = 10_000;

export interface ReplicaReadinessOptions {
  readonly parts: Pick<ClusterParts, 'peers' | 'state' | 'votes'>;
  readonly isCutOff: () => boolean;
  /** The failure detector's verdict on a member. */
  readonly verdictOn: (name: string) => Pick<Claim, 'state' | 'incarnation'> | undefined;
}

export class ReplicaReadiness {
  readonly #options: ReplicaReadinessOptions;
  /** When each link last worked, and the peer's incarnation then. A restart raises the incarnation. */
  readonly #lastSeen = new WeakMap<PeerLink, { atMs: number; incarnation: number | undefined }>();
  #isLinked = false;
  /** While returning: since when only faulty members have lacked a link. */
  #onlyFaultySinceMs: number | undefined;

  constructor(options: ReplicaReadinessOptions) {
    this.#options = options;
  }

  /** The probe needs no login, so the problems name no other node. */
  checks(): ReadyCheck[] {
    const links = this.#isLinked ? undefined : 'not every live member reaches the node';
    return [
      { name: 'data', problem: this.#dataProblem() },
      { name: 'peers', problem: links },
    ];
  }

  onTick(nowMs: number): void {
    const { parts, isCutOff, verdictOn } = this.#options;
    const missing: PeerLink[] = [];
    for (const link of parts.peers.links()) {
      // A peer with failed storage reaches this node, and fails its own probe.
      if (!link.isLive && !link.hasFailedStorage) missing.push(link);
      else this.#lastSeen.set(link, { atMs: nowMs, incarnation: verdictOn(link.name)?.incarnation });
    }
    if (isCutOff() || missing.some((link) => this.#isNeeded(link, nowMs))) {
      this.#isLinked = false;
      this.#onlyFaultySinceMs = undefined;
    } else if (!this.#isLinked) {
      this.#onlyFaultySinceMs ??= nowMs;
      this.#isLinked = missing.length === 0 || nowMs - this.#onlyFaultySinceMs >= REFUTATION_MS;
    }
  }

  /** Whether the lack of this link counts against this node. */
  #isNeeded(link: PeerLink, nowMs: number): boolean {
    const verdict = this.#options.verdictOn(link.name);
    if (!this.#isLinked) return verdict?.state !== 'faulty';
    const seen = this.#lastSeen.get(link);
    if (seen === undefined || nowMs - seen.atMs < DETECTION_MS) return false;
    return verdict?.state === 'alive' && verdict.incarnation === seen.incarnation;
  }

  #dataProblem(): string | undefined {
    const { peers, state, votes } = this.#options.parts;
    // An excused node learns from a newer configuration that it must resync.
    const isOutdated = [...peers.links()].some((link) => link.isUp && link.handshakeEpoch > state.epoch);
    if (!votes.isConfirmed || isOutdated) return 'the node does not know yet whether its data is current';
    return votes.isSyncingUndamagedSlots ? 'the node is recovering or resyncing' : undefined;
  }
}
