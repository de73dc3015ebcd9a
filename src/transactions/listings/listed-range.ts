/**
 * The records of one listing, from its first pass, and their comparison with a second pass. If the two agree, the range had the same keys
 * at every instant between them. `src/docs/transactions.md` explains each rule, and `test/model/listed-ranges.ts` checks them.
 */

import { definite } from '../../base/errors.ts';
import { spend } from '../../base/work-meter.ts';
import { slotAt } from '../../ring/scan-position.ts';
import type { WorkBudget } from '../../scheduling/work-budget.ts';
import { EXPIRED_BIT, NO_VERSION, type Version } from '../../version/version.ts';
import type { Listing, ListingQuery, Span } from './listing.ts';
import type { RecordPage, SettledRecord } from './record-page.ts';

/** For a key's string, its entries here, and a run's copy of them. */
const RECORD_BYTES = 128;
const KEPT_VERSION_BYTES = 96;
/** A Map holds no more. */
const RECORDS_MAX = 2 ** 24 - 1;
const SORT_STEPS = 100;
/** In place of an expiry: a tombstone, or a value of another type than the query's. */
const HIDDEN = -1;
/** No record has its version. A client must be able to find such a key, in order to delete it. */
const UNREADABLE: SettledRecord = { version: NO_VERSION, type: undefined, expiryMs: 0, hasFieldTtls: false };

export type KnownRecord = SettledRecord | 'unreadable';

/** The keys of the transaction, in Latin-1. Their own states count, and are validated separately. */
export interface OwnKeys {
  has(name: string): boolean;
  keys(): Iterable<string>;
}

export class ListedRange {
  readonly query: ListingQuery;
  bytes = 0;
  /** Whether all pages so far are from one epoch. */
  hasOneEpoch = true;
  /** The hashes whose fields have TTLs. */
  readonly timedHashes: string[] = [];
  /** By stored key in Latin-1, its index in the arrays below. Objects would take twice the memory. */
  readonly #indexes = new Map<string, number>();
  readonly #names: string[] = [];
  readonly #positions: number[] = [];
  readonly #times: number[] = [];
  readonly #nodes: number[] = [];
  readonly #expiries: number[] = [];
  /** By index, for the values that have one. */
  readonly #keptVersions = new Map<number, Version>();
  readonly #stamps = new Map<string, string>();
  #epoch: number | undefined;
  #hasSameStamps = true;
  /** The indexes of the keys that runs see. */
  #shown: number[] = [];
  /** Runs see no key whose deadline is this time or earlier. */
  #expiredMs = 0;
  #nextExpiryMs = Number.POSITIVE_INFINITY;
  #listing: Listing | undefined;

  constructor(query: ListingQuery) {
    this.query = query;
  }

  /** The keys that runs see by name, and may go on to use. */
  get keyCount(): number {
    return this.query.kind === 'size' || this.query.kind === 'range' ? 0 : this.#shown.length;
  }

  /**
   * Call it for each page of both passes. Any two quorums of an epoch share a member, so a tombstone that was written and collected
   * between two of them has changed that member's stamp.
   * @returns whether all pages so far agree.
   */
  addStamps({ epoch, stamps }: Omit<RecordPage, 'records'>): boolean {
    this.#epoch ??= epoch;
    this.hasOneEpoch &&= this.#epoch === epoch;
    this.#hasSameStamps &&= this.hasOneEpoch;
    for (const [member, stamp] of stamps) {
      this.#hasSameStamps &&= (this.#stamps.get(member) ?? stamp) === stamp;
      this.#stamps.set(member, stamp);
    }
    return this.#hasSameStamps;
  }

  /** Adds a key of the first pass. @throws KvError */
  add(name: string, position: number, record: KnownRecord): void {
    const index = this.#names.length;
    if (index === RECORDS_MAX)
      throw definite('TOO_LARGE', `a transaction may list at most ${RECORDS_MAX} keys`);
    const { version, keptVersion, type, expiryMs, hasFieldTtls } =
      record === 'unreadable' ? UNREADABLE : record;
    const isShown = (type !== undefined || record === 'unreadable') && (this.query.type ?? type) === type;
    this.#indexes.set(name, index);
    this.#names.push(name);
    this.#positions.push(position);
    this.#times.push(version.time);
    this.#nodes.push(version.node);
    this.#expiries.push(isShown ? expiryMs : HIDDEN);
    this.bytes += RECORD_BYTES + name.length;
    if (type !== undefined && keptVersion !== undefined) {
      this.#keptVersions.set(index, keptVersion);
      this.bytes += KEPT_VERSION_BYTES;
    }
    if (hasFieldTtls) this.timedHashes.push(name);
    if (!isShown) return;
    this.#shown.push(index);
    if (expiryMs > 0) this.#nextExpiryMs = Math.min(this.#nextExpiryMs, expiryMs);
  }

  /** Orders the keys by position, slot by slot, so that it can yield. */
  async sort(work: WorkBudget): Promise<void> {
    const positions = this.#positions;
    const bySlot: Record<number, number[]> = {};
    await work.forEachOfMany(this.#shown, (index) => {
      const slot = slotAt(positions[index]!);
      bySlot[slot] ??= [];
      bySlot[slot].push(index);
    });
    this.#shown = [];
    await work.forEach(Object.values(bySlot), (slot) => {
      spend(slot.length * SORT_STEPS);
      for (const index of slot.sort((a, b) => positions[a]! - positions[b]!)) this.#shown.push(index);
    });
  }

  /** Hides the keys that have expired by this time. @returns whether there were any. */
  expire(wallMs: number): boolean {
    if (wallMs < this.#nextExpiryMs) return false;
    this.#expiredMs = wallMs;
    this.#nextExpiryMs = Number.POSITIVE_INFINITY;
    this.#listing = undefined;
    this.#shown = this.#shown.filter((index) => {
      const expiryMs = this.#expiries[index]!;
      if (expiryMs > wallMs) this.#nextExpiryMs = Math.min(this.#nextExpiryMs, expiryMs);
      return this.#isShown(index);
    });
    return true;
  }

  listing({ from, to }: Span, own: OwnKeys): Listing {
    const shown = this.#shown;
    if (this.query.kind === 'size') {
      let size = shown.length;
      for (const name of own.keys()) size -= Number(this.#isShown(this.#indexes.get(name)));
      return { from, to, names: [], positions: [], size };
    }
    this.#listing ??= {
      from,
      to,
      names: shown.map((index) => this.#names[index]!),
      positions: shown.map((index) => this.#positions[index]!),
      ...(this.query.kind === 'range' && { versions: shown.map((index) => this.#versionAt(index)) }),
    };
    return this.#listing;
  }

  /** Begins a second pass. */
  compare(own: OwnKeys) {
    const isFound = new Uint8Array(this.#names.length);
    return {
      /** Call it for each key that is not the transaction's own. @returns false if its record is new. */
      accepts: (name: string, record: KnownRecord): boolean => {
        const { version, keptVersion, type } = record === 'unreadable' ? UNREADABLE : record;
        const index = this.#indexes.get(name);
        if (index === undefined) return false;
        if (type === undefined || !this.#isKept(index, keptVersion)) {
          if (version.time !== this.#times[index]) return false;
          const node = this.#nodes[index]!;
          if (version.node !== node) return type === undefined && version.node === (node | EXPIRED_BIT) >>> 0;
        }
        isFound[index] = 1;
        // An expiry that a run has seen must be committed.
        return this.#expiries[index] === HIDDEN || this.#isShown(index);
      },
      /** Whether each value that the pass did not find again has expired by this time, as opposed to being evicted or deleted. */
      isComplete: (wallMs: number): boolean =>
        this.#shown.every((index) => {
          const expiryMs = this.#expiries[index]!;
          return isFound[index] === 1 || (expiryMs > 0 && expiryMs <= wallMs) || own.has(this.#names[index]!);
        }),
    };
  }

  /** Whether this is the version that clients saw at the first pass. */
  #isKept(index: number, kept: Version | undefined): boolean {
    if (kept === undefined) return false;
    const { time, node } = this.#versionAt(index);
    return kept.time === time && kept.node === node;
  }

  #versionAt(index: number): Version {
    return this.#keptVersions.get(index) ?? { time: this.#times[index]!, node: this.#nodes[index]! };
  }

  #isShown(index: number | undefined): boolean {
    const expiryMs = index === undefined ? HIDDEN : this.#expiries[index]!;
    return expiryMs === 0 || expiryMs > this.#expiredMs;
  }
}
