/**
 * Pages the matches of a SCAN whose prefix is short enough to be listed at once, without listing it again for each page.
 *
 * A cursor is an ordinary position (`ring/scan-position.ts`) in the gap between two keys, so it is valid without this table. Its low bits
 * name the scan. A node may reuse only a listing that it took for that same scan, because an earlier one could lack a key.
 */
import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { lowerBound } from '../../base/lower-bound.ts';
import { RecencyMap } from '../../base/recency-map.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Random } from '../../ports/random.ts';

/** The low bits of a cursor: a marker of 8 bits, and then the scan's id. */
const IDS = 2 ** 28;
const MARKS = 256 * IDS;
const MARKER = 0xa5;
const TABLE_BYTES_MAX = 8 * 1024 * 1024;
const KEY_BYTES = 48;
/** With smaller pages, the requests would cost several times as much as the listing. */
const PAGE_KEYS_MIN = 16;
const KEPT_MS = 60_000;

export interface Found {
  readonly key: Uint8Array;
  readonly position: number;
}

export interface Part {
  readonly keys: readonly Uint8Array[];
  /** Position of the next part; 0 after the last. */
  readonly next: number;
}

export interface PrefixScan {
  readonly id: number;
  /** Its database, type and pattern. */
  readonly subject: string;
  /** Compared by identity. A caller with other rules may see other keys. */
  readonly grants: unknown;
}

interface Listing {
  readonly scan: PrefixScan;
  readonly names: readonly string[];
  readonly positions: readonly number[];
  readonly bytes: number;
  readonly untilMs: number;
}

/** Undefined unless the cursor may be one of {@link PrefixScans}. */
export function scanIdOf(cursor: number): number | undefined {
  return Math.floor((cursor % MARKS) / IDS) === MARKER ? cursor % IDS : undefined;
}

export function newScanId(random: Random): number {
  return random.u32() % IDS;
}

export class PrefixScans {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #listings = new RecencyMap<number, Listing>();
  #bytes = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Undefined if this node has no listing for the scan. */
  resume({ id, subject, grants }: PrefixScan, from: number, count: number): Part | undefined {
    const listing = this.#listings.get(id);
    if (listing?.scan.subject !== subject || listing.scan.grants !== grants) return undefined;
    return this.#clock.monotonicMs() < listing.untilMs ? this.#page(listing, from, count) : undefined;
  }

  /** @param matches all of them, listed since the scan began, in the order of their positions. */
  begin(scan: PrefixScan, matches: readonly Found[], from: number, count: number): Part {
    const nowMs = this.#clock.monotonicMs();
    const listing = {
      scan,
      names: matches.map(({ key }) => latin1(key)),
      positions: matches.map(({ position }) => position),
      bytes: matches.reduce((sum, { key }) => sum + KEY_BYTES + key.length, KEY_BYTES + scan.subject.length),
      untilMs: nowMs + KEPT_MS,
    };
    this.#drop(scan.id);
    this.#listings.set(scan.id, listing);
    this.#bytes += listing.bytes;
    for (let oldest = this.#listings.oldest; oldest !== undefined; oldest = this.#listings.oldest) {
      if (this.#bytes <= TABLE_BYTES_MAX && nowMs < oldest.value.untilMs) break;
      this.#drop(oldest.key);
    }
    return this.#page(listing, from, count);
  }

  #page({ scan, names, positions }: Listing, from: number, count: number): Part {
    const start = lowerBound(positions, from);
    const low = MARKER * IDS + scan.id;
    const cursorBefore = (i: number) => Math.floor((positions[i]! - low) / MARKS) * MARKS + low;
    let end = Math.min(start + Math.max(count, PAGE_KEYS_MIN), names.length);
    while (end < names.length && cursorBefore(end) <= positions[end - 1]!) end++;
    if (end === names.length) this.#drop(scan.id);
    const keys = names.slice(start, end).map((name) => latin1Bytes(name));
    return { keys, next: end === names.length ? 0 : cursorBefore(end) };
  }

  #drop(id: number): void {
    this.#bytes -= this.#listings.get(id)?.bytes ?? 0;
    this.#listings.delete(id);
  }
}
