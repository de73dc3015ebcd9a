/**
 * A compact set of 64-bit hashes: one Int32Array of (high, low) pairs, 11 to 21 bytes per entry.
 *
 * It uses linear probing and is at most three quarters full. Deletion shifts the rest of the run back, as in
 * `hash-index.ts`. Two keys with the same hash are indistinguishable.
 */
const BUCKETS_MIN = 64;

export class HintHashes {
  #pairs = new Int32Array(2 * BUCKETS_MIN);
  #mask = BUCKETS_MIN - 1;
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /** Memory used. */
  get bytes(): number {
    return this.#pairs.byteLength;
  }

  has(hi: number, lo: number): boolean {
    return this.#pairs[2 * this.#findBucket(hi | 0, nonZeroLow(hi, lo)) + 1] !== 0;
  }

  /** @returns false if the hash was already present. */
  add(hi: number, lo: number): boolean {
    if (4 * (this.#count + 1) > 3 * (this.#mask + 1)) this.#resize(2 * (this.#mask + 1));
    const low = nonZeroLow(hi, lo);
    const bucket = this.#findBucket(hi | 0, low);
    if (this.#pairs[2 * bucket + 1] !== 0) return false;
    this.#pairs[2 * bucket] = hi;
    this.#pairs[2 * bucket + 1] = low;
    this.#count++;
    return true;
  }

  /** @returns false if the hash was not present. */
  delete(hi: number, lo: number): boolean {
    const pairs = this.#pairs;
    const mask = this.#mask;
    let hole = this.#findBucket(hi | 0, nonZeroLow(hi, lo));
    if (pairs[2 * hole + 1] === 0) return false;
    for (let bucket = (hole + 1) & mask; pairs[2 * bucket + 1] !== 0; bucket = (bucket + 1) & mask) {
      const home = pairs[2 * bucket + 1]! & mask;
      // An entry whose home is after the hole must stay, or lookups would miss it.
      if (((bucket - home) & mask) < ((bucket - hole) & mask)) continue;
      pairs[2 * hole] = pairs[2 * bucket]!;
      pairs[2 * hole + 1] = pairs[2 * bucket + 1]!;
      hole = bucket;
    }
    pairs[2 * hole + 1] = 0;
    this.#count--;
    // Release the memory once the hints from a long outage have drained.
    if (this.#count === 0 && mask >= BUCKETS_MIN) this.#resize(BUCKETS_MIN);
    return true;
  }

  /** The bucket that holds this hash, or the empty bucket where it would go. */
  #findBucket(high: number, low: number): number {
    const pairs = this.#pairs;
    let bucket = low & this.#mask;
    while (pairs[2 * bucket + 1] !== 0 && (pairs[2 * bucket + 1] !== low || pairs[2 * bucket] !== high)) {
      bucket = (bucket + 1) & this.#mask;
    }
    return bucket;
  }

  #resize(buckets: number): void {
    const old = this.#pairs;
    this.#pairs = new Int32Array(2 * buckets);
    this.#mask = buckets - 1;
    for (let i = 0; i < old.length; i += 2) {
      if (old[i + 1] === 0) continue;
      const bucket = this.#findBucket(old[i]!, old[i + 1]!);
      this.#pairs[2 * bucket] = old[i]!;
      this.#pairs[2 * bucket + 1] = old[i + 1]!;
    }
  }
}

/** The low half of the hash, made non-zero because 0 marks an empty bucket. */
function nonZeroLow(hi: number, lo: number): number {
  return lo | 0 || hi | 1;
}
