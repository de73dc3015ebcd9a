/**
 * Limits how fast one host can guess one user's password. Only distinct passwords count, so any number of clients may
 * repeat the same one, right or wrong, without locking out their neighbours.
 */
import { RecencyMap } from '../../base/recency-map.js';

export const GUESSES_BURST = 20;
export const GUESSES_PER_SECOND = 2;
const BUCKETS_MAX = 10_000;
/** More than a user's passwords. */
const REMEMBERED_MAX = 32;

interface Bucket {
  tokens: number;
  refilledAtMs: number;
  /** Fingerprints, oldest first. */
  readonly tried: string[];
}

export class GuessLimit {
  readonly #buckets = new RecencyMap<string, Bucket>();

  /**
   * Whether the attempt may be checked. Over the limit no attempt may, because accepting the right password would
   * reveal it.
   * @param nowMs monotonic.
   */
  admits(host: string, user: string, fingerprint: string, nowMs: number): boolean {
    const id = `${host} ${user}`;
    const bucket = this.#buckets.get(id) ?? { tokens: GUESSES_BURST, refilledAtMs: nowMs, tried: [] };
    this.#buckets.set(id, bucket);
    if (this.#buckets.size > BUCKETS_MAX) this.#buckets.delete(this.#buckets.oldest!.key);
    const refill = ((nowMs - bucket.refilledAtMs) / 1000) * GUESSES_PER_SECOND;
    bucket.tokens = Math.min(GUESSES_BURST, bucket.tokens + refill);
    bucket.refilledAtMs = nowMs;
    if (bucket.tokens < 1) return false;
    if (bucket.tried.includes(fingerprint)) return true;
    bucket.tokens--;
    if (bucket.tried.push(fingerprint) > REMEMBERED_MAX) bucket.tried.shift();
    return true;
  }
}
