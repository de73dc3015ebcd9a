/**
 * Keeps a responder's key listings open between two pages, each under a cursor number. A listing reads a snapshot, so
 * only the exchange that began it may continue it. Losing one costs only time: the next page starts a new listing.
 */
import { equalBytes } from '../../base/bytes.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Random } from '../../ports/random.ts';
import type { LeafListing } from './leaf-keys.ts';
import { RPC_TIMEOUT_MS } from './limits.ts';

/** The request for a listing's next page. */
export interface NextPage {
  /** Packed, as in the request. */
  readonly leaves: Uint8Array;
  readonly from: Uint8Array;
  readonly withRecords: boolean;
}

interface OpenListing extends NextPage {
  readonly listing: LeafListing;
  readonly expiresMs: number;
}

const FIRST_CURSOR_MAX = 2 ** 48;

/** Each holds an engine iterator and up to a few megabytes. */
export const OPEN_LISTINGS_MAX = 32;

export class OpenListings {
  readonly #clock: Clock;
  /** By cursor, oldest first. */
  readonly #open = new Map<number, OpenListing>();
  /** The cursors begin at random, so that one from before a restart names no listing. */
  #lastCursor: number | undefined;
  readonly #random: Random;

  constructor(clock: Clock, random: Random) {
    this.#random = random;
    this.#clock = clock;
  }

  /** @returns the cursor, which is valid once. */
  keep(listing: LeafListing, next: NextPage): number {
    if (this.#open.size >= OPEN_LISTINGS_MAX) void this.#close(this.#open.keys().next().value!);
    const expiresMs = this.#clock.monotonicMs() + RPC_TIMEOUT_MS;
    this.#lastCursor ??= Math.floor(this.#random.next() * FIRST_CURSOR_MAX);
    this.#open.set(++this.#lastCursor, { ...next, listing, expiresMs });
    return this.#lastCursor;
  }

  take(cursor: number, { leaves, from, withRecords }: NextPage): LeafListing | undefined {
    const open = this.#open.get(cursor);
    if (open?.withRecords !== withRecords || !equalBytes(open.leaves, leaves) || !equalBytes(open.from, from))
      return undefined;
    this.#open.delete(cursor);
    return open.listing;
  }

  /** Closes abandoned listings, whose iterators would keep merged files on the disk. */
  async closeExpired(nowMs: number): Promise<void> {
    const expired = [...this.#open].filter(([, { expiresMs }]) => expiresMs <= nowMs);
    await Promise.all(expired.map(([cursor]) => this.#close(cursor)));
  }

  #close(cursor: number): Promise<void> {
    const { listing } = this.#open.get(cursor)!;
    this.#open.delete(cursor);
    return listing.close();
  }
}
