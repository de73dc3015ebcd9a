/**
 * Reads the pages of scans and listings with values: reserves their memory, and loads their paged collections. A page's size is known
 * only once it has been read, so recent pages predict it.
 */

import { storedKey } from '../../../base/databases.ts';
import { allOf } from '../../../base/key-window.ts';
import type { Payer } from '../../../scheduling/request-terms.ts';
import { ResultMemory } from '../../../scheduling/result-memory.ts';
import { shouldReadAgain } from '../../../service/reads/rereads.ts';
import {
  flatten,
  needsFlattening,
  sentBytesOf,
  type WholeValueParts,
} from '../../../service/reads/whole-values.ts';
import type { ScanPage, ScanPageEntry } from '../ranges/by-slot/scan-page.ts';

export class PageValues {
  readonly #parts: WholeValueParts;
  /** It rises at once, and halves with each smaller page. */
  #expectedBytes = Number.POSITIVE_INFINITY;

  constructor(parts: WholeValueParts) {
    this.#parts = parts;
  }

  /** @param database that of the page's keys; 0 if they are stored keys. */
  scan<Page extends ScanPage>(payer: Payer, readPage: () => Promise<Page>, database = 0): Promise<Page> {
    const { loadWindowBytes } = payer.account.arbiter.ledger;
    const expected = Math.min(loadWindowBytes, Math.max(loadWindowBytes >> 4, this.#expectedBytes));
    return new ResultMemory(payer).run(async (memory) => {
      memory.cover(expected);
      for (let rereads = 0; ; rereads++) {
        const page = await readPage();
        const bytes = page.entries.reduce((sum, { key, value }) => sum + key.length + sentBytesOf(value), 0);
        this.#expectedBytes = Math.max(bytes, expected >> 1);
        memory.cover(bytes);
        if (!page.entries.some(({ value }) => needsFlattening(value))) return page;
        try {
          return {
            ...page,
            entries: await allOf(page.entries, (entry) => this.#whole(entry, database, memory)),
          };
        } catch (error) {
          if (!shouldReadAgain(error, rereads)) throw error;
        }
      }
    });
  }

  async #whole(entry: ScanPageEntry, database: number, memory: ResultMemory): Promise<ScanPageEntry> {
    const { key, value } = entry;
    return needsFlattening(value)
      ? { ...entry, value: await flatten(this.#parts, storedKey(database, key), value, memory) }
      : entry;
  }
}
