/** The keys of other replicas whose pages this node recently had to fetch. Requests on them take routes with fewer round trips. */
import { RecencyMap } from '../../base/recency-map.ts';
import { type KeyRef, keyNumber } from '../../ring/key-ref.ts';

const KEYS_MAX = 10_000;
/**
 * A fetch gives a key credit, which its requests use up: its pages may be cached by now, or it may have shrunk. A needless
 * prefetch is a wasted message, whereas a forwarded write costs about as much as a local one.
 */
const CREDIT = 256;
const COSTS = { read: 32, write: 1 };

export class RemoteTrees {
  readonly #credits = new RecencyMap<number, number>();

  /** A cheap check that saves hashing the key. */
  get isEmpty(): boolean {
    return this.#credits.size === 0;
  }

  onFetched({ hashHi, hashLo }: KeyRef): void {
    this.#credits.set(keyNumber(hashHi, hashLo), CREDIT);
    if (this.#credits.size > KEYS_MAX) this.#credits.delete(this.#credits.oldest!.key);
  }

  has({ hashHi, hashLo }: KeyRef): boolean {
    return this.#credits.has(keyNumber(hashHi, hashLo));
  }

  /** Counts a request. @returns whether it would probably have to fetch pages. */
  onRequest({ hashHi, hashLo }: KeyRef, access: keyof typeof COSTS): boolean {
    const id = keyNumber(hashHi, hashLo);
    const left = this.#credits.get(id) ?? 0;
    if (left <= 0) this.#credits.delete(id);
    else this.#credits.set(id, left - COSTS[access]);
    return left > 0;
  }
}
