/**
 * The pages that a replica receives while it is short of space. Only the record that follows shows whether they grow
 * the collection, so they wait in memory until the growth gate has admitted it.
 */
import { copyBytes } from '../../base/bytes.ts';
import { FRAME_BYTES_MAX } from '../../base/limits.ts';
import { RecencyMap } from '../../base/recency-map.ts';
import type { NamedPage } from '../../collections/tree/page-source.ts';

/** Beyond this, the oldest keys are dropped. Their pages can be fetched again. */
const BYTES_MAX = 2 * FRAME_BYTES_MAX;
/** The estimated memory of a page besides its bytes. */
const OVERHEAD_BYTES = 256;
const NO_PAGES: readonly NamedPage[] = [];

export class StagedPages {
  readonly #byKey = new RecencyMap<string, { readonly pages: NamedPage[]; bytes: number }>();
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  add(keyId: string, pages: readonly NamedPage[]): void {
    const staged = this.#byKey.get(keyId) ?? { pages: [], bytes: 0 };
    this.#byKey.set(keyId, staged);
    for (const { name, bytes } of pages) staged.pages.push({ name, bytes: copyBytes(bytes) });
    const added = pages.reduce((sum, { bytes }) => sum + bytes.length + OVERHEAD_BYTES, keyId.length);
    staged.bytes += added;
    this.#bytes += added;
    while (this.#bytes > BYTES_MAX) this.take(this.#byKey.oldest!.key);
  }

  take(keyId: string): readonly NamedPage[] {
    const staged = this.#byKey.get(keyId);
    if (staged === undefined) return NO_PAGES;
    this.#byKey.delete(keyId);
    this.#bytes -= staged.bytes;
    return staged.pages;
  }

  clear(): void {
    this.#byKey.clear();
    this.#bytes = 0;
  }
}
