/** Reserves memory for the pages of scans and listings with values. A page's size is known only once it is in memory, so recent pages predict it. */

import type { ScanPage } from '../../replication/coordinator/scan-page.js';
import type { Payer } from '../../scheduling/memory/account.js';
import { ResultMemory } from '../../scheduling/memory/result-memory.js';

export class PageMemory {
  /** It rises at once, and halves with each smaller page. */
  #expectedBytes = Number.POSITIVE_INFINITY;

  scan<Page extends ScanPage>(payer: Payer, readPage: () => Promise<Page>): Promise<Page> {
    const { loadWindowBytes } = payer.account.arbiter.ledger;
    const expected = Math.min(loadWindowBytes, Math.max(loadWindowBytes >> 4, this.#expectedBytes));
    return new ResultMemory(payer).run(async (memory) => {
      memory.cover(expected);
      const page = await readPage();
      const bytes = page.entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
      this.#expectedBytes = Math.max(bytes, expected >> 1);
      memory.cover(bytes);
      return page;
    });
  }
}
