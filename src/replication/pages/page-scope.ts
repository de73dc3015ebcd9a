/** The pages of one request. It keeps them whatever the cache evicts, so each repetition of a void run gets further. */
import { REASONS } from '../../base/error-reasons.ts';
import { assert, KvError } from '../../base/errors.ts';
import {
  type PageName,
  type PageRef,
  type PageSource,
  PagesMissing,
} from '../../collections/tree/page-source.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { batchesOf, bytesOfPages, inLanes } from './batches.ts';
import type { Holding, ScopeMemory } from './scope-memory.ts';

/** Batches of one load that are in flight together. */
const LANES = 4;
/** A read asks whether its client is still there after each such amount of pages, so a small one is always answered. */
const UNCHECKED_BYTES_MAX = 64 * 1024;

/** No reachable node has a page, usually because its root was replaced long ago. Read the record again, and start over. */
export class PagesGone extends KvError {
  constructor() {
    super('QUORUM_UNAVAILABLE', REASONS.pagesGone.text(), { definite: true });
  }
}

/** The loader, as its scopes see it. */
export interface PageSupply extends Pick<PageSource, 'pageBytes'> {
  readonly memory: ScopeMemory;
  /** The result refers to `key`. */
  keyRef(key: Uint8Array): KeyRef;
  get(key: KeyRef, ref: PageRef): Uint8Array | undefined;
  /** The result lacks the pages that no node could supply. */
  load(key: KeyRef, refs: readonly PageRef[]): Promise<ReadonlyMap<PageName, Uint8Array>>;
  nameOf(key: KeyRef, bytes: Uint8Array): PageName;
}

/** The request for which pages are read, if that work should end with its client. */
export interface PageReader {
  /** @throws KvError, definite, if nobody waits for the result any more. */
  requireClient(): void;
}

/** Asks a reader about its client as the work advances. */
class ClientCheck {
  readonly #reader: PageReader;
  #bytes = 0;

  constructor(reader: PageReader) {
    this.#reader = reader;
  }

  /** Call it before the work on these bytes. @throws KvError, definite. */
  onPages(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes <= UNCHECKED_BYTES_MAX) return;
    this.#reader.requireClient();
    this.#bytes = 0;
  }
}

export class PageScope {
  readonly #supply: PageSupply;
  readonly #check: ClientCheck | undefined;
  readonly #holding: Holding = { bytes: 0, smallBytes: 0, isReleased: false };
  readonly #sources = new Map<string, ScopedSource>();

  /** @param reader its error ends the loads, and also any evaluation, from within {@link PageSource.get}. */
  constructor(supply: PageSupply, reader?: PageReader) {
    this.#supply = supply;
    this.#check = reader && new ClientCheck(reader);
  }

  /** @param given the stored key; it is copied. */
  source(given: Uint8Array | KeyRef): PageSource {
    const key = given instanceof KeyRef ? given : this.#supply.keyRef(given);
    const id = key.id();
    return this.#sources.getOrInsertComputed(
      id,
      () => new ScopedSource(this.#supply, this.#holding, this.#check, key.copy(), id),
    );
  }

  /**
   * Loads from the local disk, and then from peers.
   * @param reader for a scope without one, whose evaluations must not meet its error.
   * @throws KvError, definite: {@link PagesGone}, `BUSY`, `TOO_LARGE`, or that of the reader.
   */
  load({ source, refs }: PagesMissing, reader?: PageReader): Promise<void> {
    assert(source instanceof ScopedSource, 'a request reads pages through a scope');
    return source.load(refs, reader === undefined ? this.#check : new ClientCheck(reader));
  }

  /** Repeats an evaluation until it has its pages. The first is synchronous. @throws what it or {@link load} throws. */
  async run<T>(evaluate: () => T | Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await evaluate();
      } catch (error) {
        if (!(error instanceof PagesMissing)) throw error;
        await this.load(error);
      }
    }
  }

  /** Loads in flight, and later ones, fail. */
  close(): void {
    for (const source of this.#sources.values()) source.pages.clear();
    this.#supply.memory.release(this.#holding);
  }
}

class ScopedSource implements PageSource {
  readonly keyId: string;
  readonly pages = new Map<PageName, Uint8Array>();
  readonly #supply: PageSupply;
  readonly #holding: Holding;
  readonly #check: ClientCheck | undefined;
  readonly #key: KeyRef;

  constructor(
    supply: PageSupply,
    holding: Holding,
    check: ClientCheck | undefined,
    key: KeyRef,
    keyId: string,
  ) {
    this.#check = check;
    this.keyId = keyId;
    this.#supply = supply;
    this.#holding = holding;
    this.#key = key;
  }

  get pageBytes(): number {
    return this.#supply.pageBytes;
  }

  get(ref: PageRef): Uint8Array | undefined {
    this.#check?.onPages(ref.length);
    const kept = this.pages.get(ref.name);
    if (kept !== undefined) return kept;
    const bytes = this.#supply.get(this.#key, ref);
    if (bytes !== undefined && this.#supply.memory.tryReserve(this.#holding, bytes.length))
      this.pages.set(ref.name, bytes);
    return bytes;
  }

  nameOf(bytes: Uint8Array): PageName {
    return this.#supply.nameOf(this.#key, bytes);
  }

  async load(refs: readonly PageRef[], check: ClientCheck | undefined): Promise<void> {
    const wanted = [...new Map(refs.map((ref) => [ref.name, ref])).values()].filter(
      ({ name }) => !this.pages.has(name),
    );
    if (wanted.length === 0) return;
    await this.#supply.memory.reserve(this.#holding, bytesOfPages(wanted));
    await inLanes(LANES, batchesOf(wanted), (batch) => this.#loadBatch(batch, check));
  }

  async #loadBatch(refs: readonly PageRef[], check: ClientCheck | undefined): Promise<void> {
    check?.onPages(bytesOfPages(refs));
    const loaded = this.#holding.isReleased ? undefined : await this.#supply.load(this.#key, refs);
    for (const { name } of refs) {
      const bytes = loaded?.get(name);
      if (bytes === undefined || this.#holding.isReleased) throw new PagesGone();
      this.pages.set(name, bytes);
    }
  }
}
