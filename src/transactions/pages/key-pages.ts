/** The pages of one key during a transaction's runs. It collects those that a run lacks. */
import {
  type PageName,
  type PageRef,
  type PageSource,
  PagesMissing,
} from '../../collections/tree/page-source.ts';
import { childRefs } from '../../collections/tree/refs.ts';

export class KeyPages implements PageSource {
  readonly keyId: string;
  readonly pageBytes: number;
  readonly missing = new Map<PageName, PageRef>();
  readonly #source: PageSource;
  /** The inner pages that were read since the last load. */
  readonly #parents = new Map<PageName, Uint8Array>();

  constructor(source: PageSource) {
    this.keyId = source.keyId;
    this.pageBytes = source.pageBytes;
    this.#source = source;
  }

  get(ref: PageRef): Uint8Array | undefined {
    const page = this.#source.get(ref);
    if (page !== undefined && ref.height > 0) this.#parents.set(ref.name, page);
    return page;
  }

  nameOf(bytes: Uint8Array): PageName {
    return this.#source.nameOf(bytes);
  }

  /** Adds the siblings of the missing pages, as far as they fit. @returns their size. */
  readAhead(bytesMax: number): number {
    let bytes = 0;
    for (const parent of this.#parents.values()) {
      const children = childRefs(parent);
      if (!children.some(({ name }) => this.missing.has(name))) continue;
      for (const ref of children) {
        if (bytes + ref.length > bytesMax || this.#source.get(ref) !== undefined) continue;
        bytes += ref.length;
        this.missing.set(ref.name, ref);
      }
    }
    return bytes;
  }

  takeMissing(): PagesMissing {
    const refs = [...this.missing.values()];
    this.missing.clear();
    this.#parents.clear();
    return new PagesMissing(this.#source, refs);
  }
}
