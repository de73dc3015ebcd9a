/** The pages of one key in a map, with a cache that a test can empty. */
import assert from 'node:assert/strict';
import { Collection } from '../../src/collections/collection.ts';
import {
  type NamedPage,
  type PageName,
  type PageRef,
  type PageSource,
  PagesMissing,
} from '../../src/collections/tree/page-source.ts';
import { checkPage, childRefs, pageName, rootRefs } from '../../src/collections/tree/refs.ts';

export const HASH_LO = 0x9abcdef0;

export class PageShelf implements PageSource {
  readonly keyId: string;
  pageBytes: number;
  readonly stored = new Map<PageName, Uint8Array>();
  /** The pages loaded, and the evaluations voided, since {@link cool}. */
  readonly loaded = new Set<PageName>();
  voidRuns = 0;
  #serial = 0;

  constructor(pageBytes: number, keyId = 'key') {
    this.pageBytes = pageBytes;
    this.keyId = keyId;
  }

  get({ name }: PageRef): Uint8Array | undefined {
    return this.loaded.has(name) ? this.stored.get(name) : undefined;
  }

  nameOf(bytes: Uint8Array): PageName {
    return pageName(0, ++this.#serial, bytes, HASH_LO);
  }

  cool(): void {
    this.loaded.clear();
    this.voidRuns = 0;
  }

  put(pages: readonly NamedPage[]): void {
    for (const { name, bytes } of pages) {
      assert.ok(checkPage(name, bytes, HASH_LO));
      assert.ok(
        childRefs(bytes).every((ref) => this.stored.has(ref.name)),
        'children come first',
      );
      this.stored.set(name, bytes);
    }
  }

  /** Stores the collection, and reads it back from its record. */
  write(collection: Collection): Collection {
    const stored = collection.store(this);
    this.put(stored.freshPages);
    return Collection.decode(stored.recordValue()).bind(this);
  }

  /** All pages of a stored collection, from the top down. */
  refsOf(collection: Collection): PageRef[] {
    const refs = collection.isPaged ? rootRefs(collection.recordValue()) : [];
    for (const { name, length, height } of refs) {
      const page = this.stored.get(name)!;
      assert.ok(page.length === length && page[0] === height, 'a reference describes its page');
      refs.push(...childRefs(page));
    }
    return refs;
  }
}

/** Evaluates until no page is missing. */
export function loading<T>(evaluate: () => T): T {
  for (;;) {
    try {
      return evaluate();
    } catch (error) {
      if (!(error instanceof PagesMissing)) throw error;
      const shelf = error.source as PageShelf;
      shelf.voidRuns++;
      assert.ok(error.refs.length > 0);
      for (const { name } of error.refs) {
        assert.ok(shelf.stored.has(name) && !shelf.loaded.has(name), 'a missing page is named once');
        shelf.loaded.add(name);
      }
    }
  }
}
