/**
 * Key choosers: uniform, and the scrambled Zipfian of YCSB (Cooper et al. 2010), drawn with the method of Gray et al.,
 * "Quickly generating billion-record synthetic databases" (SIGMOD 1994), §3.2.
 */
import type { Random } from '../../src/ports/random.ts';
import { scatter } from './ycsb-hash.ts';

/** Skew of YCSB. */
export const ZIPFIAN_THETA = 0.99;

/** YCSB always draws from this many items, and hard-codes their ζ. */
const YCSB_ITEMS = 10_000_000_000;
const YCSB_ZETA = 26.46902820178302;

/** Chooses key indexes in [0, count). */
export interface KeyChooser {
  next(): number;
}

export class UniformKeys implements KeyChooser {
  readonly #random: Random;
  readonly #count: number;

  constructor(random: Random, count: number) {
    this.#random = random;
    this.#count = count;
  }

  next(): number {
    return this.#random.below(this.#count);
  }
}

/** Ranks in [0, count), rank 0 being the most popular: rank i is drawn with probability (i + 1)^−θ / ζ(count, θ). */
export class ZipfianRanks implements KeyChooser {
  readonly #random: Random;
  readonly #count: number;
  readonly #zeta: number;
  readonly #secondBound: number;
  readonly #alpha: number;
  readonly #eta: number;

  /**
   * @param theta above 0 and below 1; higher is more skewed.
   * @param knownZeta ζ(count, θ), where computing it would take long.
   */
  constructor(random: Random, count: number, theta = ZIPFIAN_THETA, knownZeta = zeta(count, theta)) {
    this.#random = random;
    this.#count = count;
    this.#zeta = knownZeta;
    this.#secondBound = 1 + 0.5 ** theta;
    this.#alpha = 1 / (1 - theta);
    this.#eta = (1 - (2 / count) ** (1 - theta)) / (1 - this.#secondBound / this.#zeta);
  }

  next(): number {
    const u = this.#random.next();
    const scaled = u * this.#zeta;
    if (scaled < 1) return 0;
    if (scaled < this.#secondBound) return 1;
    const rank = Math.floor(this.#count * (this.#eta * u - this.#eta + 1) ** this.#alpha);
    // Rounding can reach the bound itself.
    return Math.min(rank, this.#count - 1);
  }
}

/**
 * The skew of YCSB's workloads, as its ScrambledZipfianGenerator makes it: an item of a fixed, wide range is drawn and hashed
 * onto the keys. So the most popular key gets 3.8 % of the requests, whatever their number, and the many items that are
 * hardly ever drawn give every key its share. A Zipfian law over the keys themselves would be twice as skewed.
 */
export class ScrambledZipfianKeys implements KeyChooser {
  readonly #items: ZipfianRanks;
  readonly #count: number;

  constructor(random: Random, count: number) {
    this.#items = new ZipfianRanks(random, YCSB_ITEMS, ZIPFIAN_THETA, YCSB_ZETA);
    this.#count = count;
  }

  next(): number {
    return scatter(this.#items.next(), this.#count);
  }
}

/** ζ(count, θ): the sum of i^−θ for i from 1 to count. */
export function zeta(count: number, theta: number): number {
  let sum = 0;
  for (let i = 1; i <= count; i++) sum += i ** -theta;
  return sum;
}
