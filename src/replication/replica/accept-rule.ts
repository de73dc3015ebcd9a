/**
 * The accept rule: what a replica does with a record that it receives (`src/docs/quorums.md`).
 *
 * A replica stores a record only if it is newer than the one held and no promise blocks it. When it does not store the
 * record, the reply matters: STALE and BARRED assert that this replica never accepted the version, which lets the
 * coordinator write the value again under a new version. A replica that cannot be certain replies UNSURE; otherwise the
 * write could take effect twice.
 */
import type { SpanStatus } from './acceptor/promise-span.ts';
import type { Vote } from './votes.ts';

/** The rule reads only the facts that it needs, so they can be computed lazily. */
export interface AcceptFacts {
  /** Positive if the record is newer than the one held, zero if it is the same version. A missing or corrupt record is the oldest. */
  readonly order: number;
  /** A read, a hint or anti-entropy sent the record, not the coordinator that wrote it. */
  readonly isRepair: boolean;
  /** A repair by anti-entropy. No quorum counts the reply. */
  readonly isExchange: boolean;
  readonly vote: Vote;
  /** The replica is still copying the slot from its previous owners. */
  readonly isSlotIncoming: boolean;
  /** The stored record is corrupt, and may have been as new as this one. */
  readonly mayBeBelowCorrupt: boolean;
  /** The version is at or below the slot's proposed tombstone GC watermark. */
  readonly isBelowWatermark: boolean;
  /** The record has a value, and a tombstone that deleted it may have been collected. */
  readonly mayResurrect: boolean;
  /** A promise to a higher ballot blocks the version. */
  readonly isBlocked: boolean;
  /** The key has an outstanding promise from before this replica could vote on its slot. */
  readonly hasInheritedPromise: boolean;
  /** The version may date from before this replica could vote on its slot. */
  readonly predatesVote: boolean;
  /** How the version relates to the key's recent promises. */
  readonly spanStatus: SpanStatus;
  /** A proposer used the version as its base, although this replica could not store it. */
  readonly wasUsedAsBase: boolean;
  /** The replica remembers accepting the version, or its expired form, from a repair. */
  readonly wasAccepted: boolean;
  /** The replica may have forgotten that it accepted the version, for example in a restart. */
  readonly mayHaveForgotten: boolean;
}

/** `passed` means that an atomic operation may have superseded the write without seeing it. */
export type AcceptVerdict =
  | 'store'
  /** It was accepted earlier. */
  | 'accepted'
  /** The replica promised this ballot, and no other atomic operation can have skipped it, so it counts as accepted. */
  | 'accepted-as-promised'
  | 'stale'
  | 'stale-passed'
  | 'unsure'
  | 'unsure-passed'
  | 'blocked'
  /** Blocked, but an atomic operation may have been computed from it. */
  | 'blocked-unsure'
  /** It was delayed for so long that the replica cannot know whether a repair delivered it earlier. */
  | 'too-old'
  | 'collected'
  | 'corrupt';

export function decideAccept(facts: AcceptFacts): AcceptVerdict {
  if (facts.mayBeBelowCorrupt) return 'corrupt';
  const { order, isRepair } = facts;
  if (order === 0) return isRepair || facts.vote === 'granted' ? 'accepted' : 'unsure';
  if (order < 0) return isRepair ? 'stale' : decideSuperseded(facts);
  if (facts.isBelowWatermark) {
    if (!isRepair) return 'too-old';
    if (facts.mayResurrect) return 'collected';
  }
  // A recovering replica copies records below its promises. It votes on such a key only once the promise has ended (`votes.ts`).
  if (!facts.isBlocked || (facts.isExchange && isCopying(facts.vote))) return 'store';
  if (isRepair) return 'blocked';
  const mayBeBase = facts.isSlotIncoming || facts.hasInheritedPromise || facts.wasUsedAsBase;
  return mayBeBase ? 'blocked-unsure' : 'blocked';
}

function isCopying(vote: Vote): boolean {
  return vote === 'lost' || vote === 'behind' || vote === 'incoming' || vote === 'inherited';
}

/** The replica holds something newer than the version that its coordinator sends. */
function decideSuperseded(facts: AcceptFacts): AcceptVerdict {
  const { spanStatus } = facts;
  const isForeign = facts.isSlotIncoming || facts.predatesVote;
  const isPassed = isForeign || spanStatus === 'skippable';
  const unsure = isPassed ? 'unsure-passed' : 'unsure';
  if (facts.wasUsedAsBase || facts.vote !== 'granted') return unsure;
  if (spanStatus === 'own') return 'accepted-as-promised';
  if (facts.wasAccepted) return 'accepted';
  if (facts.mayHaveForgotten || isForeign) return unsure;
  return isPassed ? 'stale-passed' : 'stale';
}
