/**
 * The decision logic of a write, without I/O: counts the replicas' responses to one version (`src/docs/quorums.md`).
 *
 * A *one-phase* write sends its version at once, and is done when W replicas have accepted that exact version. STALE
 * means that a replica holds a higher version and never accepted this one. Once more than N − W and more than N −
 * majority replicas reply so, the version is *dead*: it cannot reach W, and no majority read has returned it. The write
 * is then resent under a new version.
 *
 * A *two-phase* write first queries a majority for their versions, and takes a higher one (Attiya, Bar-Noy and Dolev
 * 1995). Any still higher version is then concurrent, so STALE and UNSURE count as accepted: the write is ordered just
 * before the one that superseded it. This is needed when a replica is down, because one STALE would leave a one-phase
 * write undecided.
 *
 * Atomic operations add two cases. A write that an atomic operation superseded without seeing it cannot be ordered just
 * before that operation, so the response counts as *passed*, not as accepted, and enough of them make the version dead.
 * A replica that is *blocked* by a promise has not accepted the version but still may, and is asked again.
 *
 * A write has *crossed* if it continues on a new replica set. A previous replica may have accepted the version and
 * transferred it, so the write keeps its version and is never declared dead.
 *
 * The counts describe each replica's latest response, and asking a replica again withdraws that. So they cannot show that
 * the version is nowhere. Only the set of *possible holders* can, which never shrinks.
 */
import { assert } from '../../base/errors.ts';
import { majority } from '../../membership/config/cluster-config.ts';

/** Responses that can change the decision are outstanding. */
export const WAIT = 0;
/** W reached. */
export const DONE = 1;
/** The version is dead: send the write again under a new one. */
export const RESEND = 2;
/** W cannot be reached, and no replica has accepted anything. */
export const FAILED = 3;
/** W cannot be reached, but a replica may hold the version, so the outcome is indeterminate. */
export const UNKNOWN = 4;
export type WriteDecision = typeof WAIT | typeof DONE | typeof RESEND | typeof FAILED | typeof UNKNOWN;

export class WriteQuorum {
  #replicas = 0;
  #needed = 0;
  #isTwoPhase = false;
  #hasCrossed = false;
  /** A bit for each replica that was sent the version, and whose response did not rule out that it has stored it. */
  #possibleHolders = 0;
  /** Replicas that were sent the version and have not answered. */
  outstanding = 0;
  accepted = 0;
  stale = 0;
  unsure = 0;
  /**
   * Replicas that hold the version or a higher one, but cannot know whether an atomic operation skips it. They count
   * towards W, never towards a majority.
   */
  uninformed = 0;
  /**
   * Replicas that never accepted the version, and hold a higher one from an atomic operation that may have skipped it.
   */
  passed = 0;
  blocked = 0;
  /** Replicas that may or may not have accepted the version, because their link or log failed. */
  lost = 0;

  reset(replicas: number, needed: number, sent: number, isTwoPhase: boolean, hasCrossed = false): void {
    this.#hasCrossed = hasCrossed;
    this.#possibleHolders = 0;
    this.#replicas = replicas;
    this.#needed = needed;
    this.#isTwoPhase = isTwoPhase;
    this.outstanding = sent;
    this.accepted = 0;
    this.stale = 0;
    this.unsure = 0;
    this.uninformed = 0;
    this.passed = 0;
    this.blocked = 0;
    this.lost = 0;
  }

  addPossibleHolder(replica: number): void {
    this.#possibleHolders |= 1 << replica;
  }

  isPossibleHolder(replica: number): boolean {
    return (this.#possibleHolders & (1 << replica)) !== 0;
  }

  /** No replica has the version, and none can still receive it. */
  get isNowhere(): boolean {
    return !this.#hasCrossed && this.#possibleHolders === 0 && this.outstanding === 0;
  }

  /**
   * A write that has crossed needs voting replicas. It cannot take a new version, and UNSURE reveals neither whether
   * its version is the highest nor what the previous owners promised.
   */
  get needsVotes(): boolean {
    return this.#hasCrossed;
  }

  decide(): WriteDecision {
    assert(this.outstanding >= 0 && this.blocked >= 0, 'a write counts only responses that it waited for');
    const responses =
      this.accepted + this.stale + this.unsure + this.uninformed + this.passed + this.blocked + this.lost;
    assert(this.outstanding + responses <= this.#replicas, 'a write counts each replica once');
    if (this.#isDone()) return DONE;
    if (this.#isDead()) return RESEND;
    if (this.outstanding + this.blocked > 0) return WAIT;
    return this.isNowhere ? FAILED : UNKNOWN;
  }

  #isDone(): boolean {
    if (this.accepted >= this.#needed) return true;
    const isCommitted = this.accepted >= majority(this.#replicas);
    // Once a majority has accepted the version it is committed, and a replica with a higher one counts towards W too.
    const superseded = this.stale + this.unsure + (isCommitted ? this.passed : 0);
    const votes = this.accepted + superseded;
    const copies = votes >= majority(this.#replicas) ? votes + this.uninformed : votes;
    return (isCommitted || this.#isTwoPhase) && copies >= this.#needed;
  }

  #isDead(): boolean {
    if (this.isNowhere && this.passed + this.blocked > 0) return true;
    const spare = this.#replicas - Math.min(this.#needed, majority(this.#replicas));
    if (this.#hasCrossed) return false;
    if (this.#isTwoPhase) return this.passed > 0 && this.stale + this.passed > spare;
    // The second case needs a small W and few live replicas: none has the version, and W of them hold a higher one.
    return this.stale + this.passed > spare || (this.isNowhere && this.stale >= this.#needed);
  }
}
