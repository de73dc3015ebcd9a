/**
 * Reads a collection whose pages certain members have pinned, for a download, a backup or a streamed reply. Unlike an ordinary read, it asks
 * those members even after the slot has moved, and by default leaves this node's page cache alone.
 */

import { definite } from '../../base/errors.ts';
import type { Collection, Value } from '../../collections/collection.ts';
import { partCounts, readPart } from '../../collections/parts.ts';
import type { PageName, PageRef } from '../../collections/tree/page-source.ts';
import { rootRefs } from '../../collections/tree/refs.ts';
import type { Peers } from '../../links/peers.ts';
import { formatKey } from '../../replication/coordinator/request.ts';
import type { Coordinator } from '../../replication/coordinator.ts';
import type { PageFetcher } from '../../replication/pages/fetcher.ts';
import { type PageReader, PageScope, type PageSupply } from '../../replication/pages/page-scope.ts';
import type { Parts } from '../../replication/replica/local-parts.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { Payer } from '../../scheduling/request-terms.ts';
import { ResultMemory } from '../../scheduling/result-memory.ts';
import type { NewPages } from '../../transactions/protocol/transaction-record.ts';
import { flatValueOf } from './whole-values.ts';

export interface PinnedContext extends Parts<'pages'> {
  readonly coordinator: Coordinator;
  readonly fetcher: PageFetcher;
  readonly peers: Peers;
  readonly self: { readonly name: string };
}

interface PinnedOptions {
  /** Whether the parts and the encoding of a timed hash have its TTLs. */
  readonly withTtls?: boolean;
  /** The pages that only the record of a transaction has. */
  readonly newPages?: NewPages | undefined;
  /** Selects the pages that use this node's cache. */
  readonly isCached?: (ref: PageRef) => boolean;
}

/** 256 KiB with pages of the default size. */
const PAGES_PER_PART = 128;

export class PinnedCollection {
  readonly collection: Collection;
  readonly #context: PinnedContext;
  readonly #key: KeyRef;
  readonly #withTtls: boolean;
  readonly #members: readonly string[];
  readonly #newPages: NewPages | undefined;
  readonly #isCached: (ref: PageRef) => boolean;

  constructor(
    context: PinnedContext,
    key: KeyRef,
    collection: Collection,
    members: readonly string[],
    { newPages, isCached = () => false, withTtls = false }: PinnedOptions = {},
  ) {
    this.#isCached = isCached;
    this.#newPages = newPages;
    this.collection = collection;
    this.#context = context;
    this.#key = key;
    this.#withTtls = withTtls;
    this.#members = members;
  }

  /** The number of ranks in each section of the parts. Expired fields have ranks, but are in no part. */
  get counts(): number[] {
    return partCounts(this.collection, this.#withTtls);
  }

  /** `next` is the rank of the following part, or null at the end of the section. @throws KvError */
  async part(
    section: number,
    rank: number,
    payer: Payer,
  ): Promise<{ part: Uint8Array; next: number | null }> {
    const entries = this.counts[section] ?? 0;
    if (rank >= entries)
      throw definite('BAD_REQUEST', `the collection has no entry ${rank} in section ${section}`);
    const bytesMax = PAGES_PER_PART * this.#context.coordinator.pages.pageBytes;
    const { part, count } = await new ResultMemory(payer).run(async (memory) => {
      const read = await this.evaluate((bound) => readPart(bound, section, rank, bytesMax, this.#withTtls));
      memory.cover(read.part.length);
      return read;
    });
    return { part, next: rank + count < entries ? rank + count : null };
  }

  /** The flat form, or the bytes of a string. The caller reserves their memory. @throws KvError */
  flatten(reader: PageReader): Promise<Value> {
    return this.evaluate((bound) => flatValueOf(bound, this.#withTtls), reader);
  }

  /** Whether the members store the root's children. A write replaces one of them, so a sweep before the pin is likely to show here. */
  async hasTopPages(): Promise<boolean> {
    const refs = rootRefs(this.collection.recordValue());
    return (await this.#fetch(refs)).size === refs.length;
  }

  /** The pages are kept, and paid for, only until it ends. */
  evaluate<T>(read: (bound: Collection) => T, reader?: PageReader): Promise<T> {
    const scope = new PageScope(this.#supply(), reader);
    const bound = this.collection.bind(scope.source(this.#key));
    return scope
      .run(() => this.#context.coordinator.work.run(() => read(bound)))
      .finally(() => scope.close());
  }

  /** For the worker, which has a cache of its own. @throws KvError */
  pages(refs: readonly PageRef[]): Uint8Array[] | Promise<Uint8Array[]> {
    const cached = refs.map((ref) => this.#context.coordinator.pages.get(this.#key, ref));
    const absent = refs.filter((_, i) => cached[i] === undefined);
    if (absent.length === 0) return cached as Uint8Array[];
    return this.#load(absent).then((loaded) => refs.map(({ name }, i) => cached[i] ?? loaded.get(name)!));
  }

  #supply(): PageSupply {
    const loader = this.#context.coordinator.pages;
    return {
      pageBytes: loader.pageBytes,
      memory: loader.memory,
      keyRef: (key) => loader.keyRef(key),
      nameOf: (key, bytes) => loader.nameOf(key, bytes),
      get: (key, ref) => (this.#isCached(ref) ? loader.get(key, ref) : undefined),
      load: (_key, refs) => this.#load(refs),
    };
  }

  /** Fails with its own error rather than `PagesGone`, because a newer record would be another version. */
  async #load(refs: readonly PageRef[]): Promise<Map<PageName, Uint8Array>> {
    const loaded = await this.#fetch(refs);
    if (refs.every(({ name }) => loaded.has(name))) return loaded;
    const cause = 'the replicas that kept this version are down, or have restarted';
    throw definite('QUORUM_UNAVAILABLE', `cannot read a part of ${formatKey(this.#key.key())}: ${cause}`);
  }

  async #fetch(refs: readonly PageRef[]): Promise<Map<PageName, Uint8Array>> {
    const loaded = new Map<PageName, Uint8Array>();
    const { coordinator, pages, fetcher, peers, self } = this.#context;
    let missing = refs;
    const keep = (found: readonly (Uint8Array | undefined)[]): void => {
      for (const [i, bytes] of found.entries()) if (bytes !== undefined) loaded.set(missing[i]!.name, bytes);
      missing = missing.filter(({ name }) => !loaded.has(name));
    };
    if (this.#newPages !== undefined) keep(await this.#newPages.find(missing));
    if (this.#members.includes(self.name)) keep(await pages.verify(this.#key, missing));
    for (const name of this.#members) {
      const peer = peers.get(name);
      if (missing.length > 0 && peer?.isLive === true) keep(await fetcher.fetch(this.#key, missing, peer));
    }
    for (const ref of refs) {
      const bytes = loaded.get(ref.name);
      if (bytes !== undefined && this.#isCached(ref))
        coordinator.pages.remember(this.#key, { name: ref.name, bytes });
    }
    return loaded;
  }
}
