/**
 * Lists the keys under watched prefixes. A replica that has no prefix index yet examines its whole store. The prefixes
 * that are waiting therefore share passes, and the node runs one pass at a time.
 */
import { latin1 } from '../../base/bytes.js';
import { asKvError, type KvError } from '../../base/errors.js';
import type { Clock } from '../../ports/clock.js';
import type { VersionPage } from '../../replication/coordinator/scan-page.js';
import { inPasses, type ListedPrefixes, listedPrefixes } from '../../replication/watch/listed-prefixes.js';
import { type Target, TargetIndex } from '../../replication/watch/target-index.js';
import type { Version } from '../../version/version.js';
import { FAILING_MS_MAX } from './limits.js';

export interface Listing {
  readonly target: Target;
  readonly isWanted: () => boolean;
  /**
   * @param version the newest on a majority of the replicas, committed or not; undefined if a record is corrupt.
   * @returns the read that this has caused, if any.
   */
  readonly onKey: (key: string, version: Version | undefined) => Promise<void> | undefined;
  readonly onEnd: (error?: KvError) => void;
}

export interface ListerOptions {
  readonly clock: Clock;
  readonly scan: (prefixes: ListedPrefixes, cursor: Uint8Array | undefined) => Promise<VersionPage>;
  readonly nextTick: () => Promise<void>;
}

export class Lister {
  readonly #options: ListerOptions;
  #waiting: Listing[] = [];
  #isRunning = false;

  constructor(options: ListerOptions) {
    this.#options = options;
  }

  /** The listing is served by a pass that starts after this call. */
  add(listing: Listing): void {
    this.#waiting.push(listing);
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#options.clock.defer(() => void this.#run());
  }

  async #run(): Promise<void> {
    while (this.#waiting.length > 0) {
      const passes = inPasses(this.#waiting.filter(({ isWanted }) => isWanted()));
      this.#waiting = [];
      let error: KvError | undefined;
      for (const listings of passes) {
        // All passes need the same replicas, so the later ones would only fail later.
        error ??= await this.#pass(listings);
        for (const { onEnd } of listings) onEnd(error);
      }
    }
    this.#isRunning = false;
  }

  async #pass(listings: readonly Listing[]): Promise<KvError | undefined> {
    const { clock, scan, nextTick } = this.#options;
    const index = new TargetIndex<Listing>();
    for (const listing of listings) index.add(listing.target, listing);
    const prefixes = listedPrefixes(listings.map(({ target }) => target.text));
    let cursor: Uint8Array | undefined;
    let failingSinceMs: number | undefined;
    while (listings.some(({ isWanted }) => isWanted())) {
      const page = await scan(prefixes, cursor).catch(asKvError);
      if (page instanceof Error) {
        failingSinceMs ??= clock.monotonicMs();
        if (clock.monotonicMs() - failingSinceMs > FAILING_MS_MAX) return page;
        await nextTick();
        continue;
      }
      const reads = page.keys.flatMap(({ key, version }) =>
        index.covering(key).flatMap(({ onKey }) => onKey(latin1(key), version) ?? []),
      );
      if (page.cursor === undefined) break;
      [cursor, failingSinceMs] = [page.cursor, undefined];
      // The reads pace the pass, but one locked key must not hold it up.
      if (reads.length > 0) await Promise.race([Promise.all(reads), nextTick()]);
    }
    return undefined;
  }
}
