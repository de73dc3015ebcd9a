/**
 * Limits how fast one host can guess one user's password. Only distinct passwords count, so any number of clients may
 * repeat the same one, right or wrong, without locking out their neighbours.
 */
import { RecencyMap } from '../../base/recency-map.ts';

export const GUESSES_BURST = 20;
export const GUESSES_PER_SECOND = 2;
const BUCKETS_MAX = 10_000;
/** Limits the new user names from one host, so that it cannot evict its own empty bucket before that has refilled. */
const NAMES_BURST = 2000;
const NAMES_PER_SECOND = 100;
/** More than a user's passwords. */
const REMEMBERED_MAX = 32;

interface Bucket {
  tokens: number;
  refilledAtMs: number;
  /** Fingerprints, oldest first. */
  readonly tried: string[];
}

export class GuessLimit {
  /** By host and user for guesses, and by host alone for names. */
  readonly #buckets = new RecencyMap<string, Bucket>();

  /**
   * Whether the attempt may be checked. Over the limit no attempt may, because accepting the right password would
   * reveal it.
   * @param nowMs monotonic.
   */
  admits(host: string, user: string, fingerprint: string, nowMs: number): boolean {
    const id = `${host} ${user}`;
    if (!this.#buckets.has(id)) {
      const names = this.#refilled(host, NAMES_BURST, NAMES_PER_SECOND, nowMs);
      if (names.tokens < 1) return false;
      names.tokens--;
    }
    const bucket = this.#refilled(id, GUESSES_BURST, GUESSES_PER_SECOND, nowMs);
    if (bucket.tokens < 1) return false;
    if (bucket.tried.includes(fingerprint)) return true;
    bucket.tokens--;
    if (bucket.tried.push(fingerprint) > REMEMBERED_MAX) bucket.tried.shift();
    return true;
  }

  #refilled(id: string, burst: number, perSecond: number, nowMs: number): Bucket {
    const bucket = this.#buckets.get(id) ?? { tokens: burst, refilledAtMs: nowMs, tried: [] };
    this.#buckets.set(id, bucket);
    if (this.#buckets.size > BUCKETS_MAX) this.#buckets.delete(this.#buckets.oldest!.key);
    bucket.tokens = Math.min(burst, bucket.tokens + ((nowMs - bucket.refilledAtMs) / 1000) * perSecond);
    bucket.refilledAtMs = nowMs;
    return bucket;
  }
}
