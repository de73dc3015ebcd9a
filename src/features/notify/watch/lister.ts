/**
 * Lists the keys under watched prefixes. While the ordered keys are unavailable, that takes a scan of the whole store. The
 * prefixes that are waiting therefore share passes, and the node runs one pass at a time.
 */
import { latin1 } from '../../../base/bytes.ts';
import { asKvError, type KvError } from '../../../base/errors.ts';
import { type KeyRange, rangesPast } from '../../../base/key-range.ts';
import { type Target, TargetIndex } from '../../../base/target-index.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Version } from '../../../version/version.ts';
import type { ClusterReads } from '../../listing/cluster-reads.ts';
import type { VersionPage } from '../../listing/ranges/by-slot/scan-page.ts';
import { isIndexUnavailable } from '../../listing/ranges/errors.ts';
import { inPasses, type ListedPrefixes, listedPrefixes, listedRanges } from '../changes/listed-prefixes.ts';
import { FAILING_MS_MAX } from './limits.ts';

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
  readonly reads: Pick<ClusterReads, 'listVersions' | 'scanVersions'>;
  readonly nextTick: () => Promise<void>;
}

interface Page extends Pick<VersionPage, 'keys'> {
  /** Undefined after the last page. */
  readonly readNext: (() => Promise<Page>) | undefined;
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
    const { clock, nextTick } = this.#options;
    const index = new TargetIndex<Listing>();
    for (const listing of listings) index.add(listing.target, listing);
    const texts = listings.map(({ target }) => target.text);
    let readNext = () => this.#list(listedRanges(texts), texts);
    let failingSinceMs: number | undefined;
    while (listings.some(({ isWanted }) => isWanted())) {
      const page = await readNext().catch(asKvError);
      if (page instanceof Error) {
        failingSinceMs ??= clock.monotonicMs();
        if (clock.monotonicMs() - failingSinceMs > FAILING_MS_MAX) return page;
        await nextTick();
        continue;
      }
      const reads = page.keys.flatMap(({ key, version }) =>
        index.covering(key).flatMap(({ onKey }) => onKey(latin1(key), version) ?? []),
      );
      if (page.readNext === undefined) break;
      [readNext, failingSinceMs] = [page.readNext, undefined];
      // The reads pace the pass, but one locked key must not hold it up.
      if (reads.length > 0) await Promise.race([Promise.all(reads), nextTick()]);
    }
    return undefined;
  }

  async #list(ranges: readonly KeyRange[], texts: readonly string[]): Promise<Page> {
    try {
      const { keys, boundary } = await this.#options.reads.listVersions(ranges);
      const rest = boundary === undefined ? [] : rangesPast(ranges, boundary, false);
      return { keys, readNext: rest.length === 0 ? undefined : () => this.#list(rest, texts) };
    } catch (error) {
      if (!isIndexUnavailable(error)) throw error;
      // The pass starts over. A key that is listed twice costs at most another read.
      return this.#scan(listedPrefixes(texts), undefined);
    }
  }

  async #scan(prefixes: ListedPrefixes, from: Uint8Array | undefined): Promise<Page> {
    const { keys, cursor } = await this.#options.reads.scanVersions(prefixes, from);
    return { keys, readNext: cursor && (() => this.#scan(prefixes, cursor)) };
  }
}
