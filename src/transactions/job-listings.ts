/**
 * Loads the listings that a transaction's runs lack, and keeps them for its later runs. A listing waits for locked keys, so the transaction
 * must hold none meanwhile.
 */
import { definite } from '../base/errors.js';
import type { Random } from '../ports/random.js';
import { keyPosition } from '../ring/scan-position.js';
import {
  covering,
  type Lister,
  type Listing,
  type ListingQuery,
  type ListingSource,
  subjectOf,
} from './listings/listing.js';
import type { RunOwner } from './running/run.js';

/** Ends a script that invents ever new patterns. */
const LISTINGS_MAX = 10_000;
const LISTING_BYTES = 256;
/** For a key's string and position, and for a run's copy of them. */
const KEY_BYTES = 128;
/** Each load repeats the run, so a SCAN loop reads this many times further ahead than before. */
const GROWTH = 16;

export class JobListings implements ListingSource {
  /** The memory that the listings take. */
  bytes = 0;
  keyCount = 0;
  readonly #job: RunOwner;
  readonly #lister: Lister;
  readonly #random: Random;
  readonly #bySubject = new Map<string, Listing[]>();
  #loads = 0;
  #randomPosition: number | undefined;

  constructor(job: RunOwner, lister: Lister, random: Random) {
    this.#job = job;
    this.#lister = lister;
    this.#random = random;
  }

  find(query: ListingQuery): Listing | undefined {
    return covering(this.#bySubject.get(subjectOf(query)), query.from);
  }

  keys(): Iterable<string> {
    return this.#job.keys.keys();
  }

  positionsOf(names: readonly string[]): (number | undefined)[] {
    return names.map((name) => this.#lister.positionOf(name));
  }

  randomPosition(): number {
    this.#randomPosition ??= keyPosition(this.#random.u32(), 0);
    return this.#randomPosition;
  }

  /** @param checkTime throws a KvError if the time is up. @throws KvError */
  async load(queries: readonly ListingQuery[], checkTime: () => void): Promise<void> {
    for (const query of queries) {
      if (this.find(query) !== undefined) continue;
      if (++this.#loads > LISTINGS_MAX)
        throw definite(
          'TOO_LARGE',
          `a transaction may list keys by at most ${LISTINGS_MAX} patterns; split it`,
        );
      const subject = subjectOf(query);
      const earlier = this.#bySubject.get(subject) ?? [];
      this.bytes += LISTING_BYTES + subject.length;
      let { bytes } = this;
      const listing = await this.#lister.list(query, GROWTH ** earlier.length, (names) => {
        checkTime();
        bytes += bytesOf(names);
        this.#job.memory?.cover(bytes);
      });
      this.bytes += bytesOf(listing.names);
      this.keyCount += listing.names.length;
      this.#bySubject.set(subject, [...earlier, listing]);
    }
  }

  clear(): void {
    this.#bySubject.clear();
    this.bytes = this.keyCount = this.#loads = 0;
  }
}

function bytesOf(names: readonly string[]): number {
  return names.reduce((sum, name) => sum + KEY_BYTES + name.length, 0);
}
