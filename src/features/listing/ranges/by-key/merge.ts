/** Merges a quorum's runs, and decides what they prove about each key. It does no I/O. */
import { spend } from '../../../../base/work-meter.ts';
import {
  isProvisional,
  isTombstone,
  needsExpiry,
  recordNode,
  recordTime,
} from '../../../../version/record.ts';
import { compareVersions } from '../../../../version/version.ts';
import type { ListQuorum, Runs } from './list-quorum.ts';
import { isPassed, precedes, type RunEntry } from './run.ts';

/** Includes decoding the entry, and its share of the page. */
const STEPS_PER_ENTRY = 100;

/** What the voting responders have listed for one key. */
export class KeyVotes {
  readonly position: string;
  readonly slot: number;
  /** Undefined if every listed record is corrupt. */
  newest: RunEntry | undefined;
  isCorrupt = false;
  hasOnlyTombstones = true;
  readonly #voters: number;
  /** How many list the newest version. */
  #holders = 0;

  /** @param voters the responders that vote on the key, whether or not they list it. They are at least a majority. */
  constructor({ position, slot }: RunEntry, voters: number) {
    this.position = position;
    this.slot = slot;
    this.#voters = voters;
  }

  add(entry: RunEntry): void {
    if (entry.length === 0 || !isTombstone(entry.bytes, entry.start)) this.hasOnlyTombstones = false;
    if (entry.length === 0) {
      this.isCorrupt = true;
      return;
    }
    const order = this.newest === undefined ? 1 : compareEntries(entry, this.newest);
    if (order === 0) this.#holders++;
    else if (order > 0) {
      this.newest = entry;
      this.#holders = 1;
    }
  }

  /** If so, the newest version is committed. A voter that omits the key may hold a newer tombstone. */
  isUnanimous(): boolean {
    return this.#holders === this.#voters;
  }

  /** Whether only an ordinary read can tell the key's state. It writes back, waits for a transaction, or commits an expiry. */
  needsRead(nowMs: number): boolean {
    if (this.newest === undefined || !this.isUnanimous()) return true;
    const { bytes, start } = this.newest;
    return isProvisional(bytes, start) || needsExpiry(bytes, start, nowMs);
  }

  /** A watch may skip only such a key, because an uncommitted tombstone can hide a committed value. */
  isCommittedTombstone(): boolean {
    return (
      this.newest !== undefined && this.isUnanimous() && isTombstone(this.newest.bytes, this.newest.start)
    );
  }
}

export class Merge {
  readonly #quorum: ListQuorum;
  readonly #runs: Runs;
  readonly #isReverse: boolean;

  constructor(quorum: ListQuorum, runs: Runs, isReverse: boolean) {
    this.#quorum = quorum;
    this.#runs = runs;
    this.#isReverse = isReverse;
  }

  /** Where the shortest run ends. Past it, that member's silence about a key means nothing. */
  boundary(): string | undefined {
    let first: string | undefined;
    for (const { boundary } of this.#runs.values())
      if (boundary !== undefined && (first === undefined || precedes(boundary, first, this.#isReverse)))
        first = boundary;
    return first;
  }

  /** The keys before the boundary that any voter lists, in the listing's order. */
  keys(): KeyVotes[] {
    const isReverse = this.#isReverse;
    const boundary = this.boundary();
    const entries: RunEntry[] = [];
    for (const [member, run] of this.#runs)
      for (const entry of run.entries) {
        if (boundary !== undefined && !isPassed(entry.position, boundary, isReverse)) break;
        if (this.#quorum.hasVote(member, run, entry.slot)) entries.push(entry);
      }
    spend(entries.length * STEPS_PER_ENTRY);
    // V8's sort finds the sorted runs, and only merges them.
    entries.sort((a, b) => (precedes(a.position, b.position, isReverse) ? -1 : +(a.position !== b.position)));
    const keys: KeyVotes[] = [];
    let votes: KeyVotes | undefined;
    for (const entry of entries) {
      if (votes?.position !== entry.position) {
        votes = new KeyVotes(entry, this.#quorum.votesOn(entry.slot, this.#runs));
        keys.push(votes);
      }
      votes.add(entry);
    }
    return keys;
  }
}

function compareEntries(a: RunEntry, b: RunEntry): number {
  return compareVersions(
    recordTime(a.bytes, a.start),
    recordNode(a.bytes, a.start),
    recordTime(b.bytes, b.start),
    recordNode(b.bytes, b.start),
  );
}
