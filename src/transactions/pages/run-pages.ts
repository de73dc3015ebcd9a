/**
 * Loads the pages that a transaction's runs lack, and keeps them until a run lacks none. Other requests may be waiting for that
 * memory, so release them before any wait for a key.
 */

import { latin1Bytes } from '../../base/bytes.ts';
import { assert } from '../../base/errors.ts';
import { allOf } from '../../base/key-window.ts';
import type { PageSource, PagesMissing } from '../../collections/tree/page-source.ts';
import type { PageLoader } from '../../replication/pages/page-loader.ts';
import type { PageReader, PageScope } from '../../replication/pages/page-scope.ts';
import { KeyPages } from './key-pages.ts';

/**
 * After this many loads, a run that lacks only a few pages is probably a loop whose steps depend on each other, such as one of pops.
 * It would otherwise be repeated for every page.
 */
const READ_AHEAD_AFTER = 5;
const FEW_PAGES = 4;
const READ_AHEAD_BYTES_MAX = 8 * 1024 * 1024;

export class RunPages {
  /** The distinct pages that the last run lacked. */
  missingCount = 0;
  /** Over the whole transaction. */
  loads = 0;
  /** The size of the pages that the runs have lacked since the last release. */
  lackedBytes = 0;
  readonly #loader: PageLoader;
  #open:
    | { readonly scope: PageScope; readonly keys: Map<string, KeyPages>; readAheadBytes: number }
    | undefined;

  constructor(loader: PageLoader) {
    this.#loader = loader;
  }

  get plainStringBytesMax(): number {
    return this.#loader.plainStringBytesMax;
  }

  /** @param name a stored key in Latin-1. */
  sourceOf(name: string): PageSource {
    this.#open ??= { scope: this.#loader.open(), keys: new Map(), readAheadBytes: 0 };
    const { scope, keys } = this.#open;
    return keys.getOrInsertComputed(name, () => new KeyPages(scope.source(latin1Bytes(name))));
  }

  onRun(): void {
    if (this.missingCount > 0) for (const key of this.#open!.keys.values()) key.missing.clear();
    this.missingCount = 0;
  }

  onMissing({ source, refs }: PagesMissing): void {
    assert(refs.length > 0, 'a missing page voids the run');
    const { missing } = this.#open!.keys.get(source.keyId)!;
    const before = missing.size;
    for (const ref of refs) {
      if (!missing.has(ref.name)) this.lackedBytes += ref.length;
      missing.set(ref.name, ref);
    }
    this.missingCount += missing.size - before;
  }

  /** Loads what the last run lacked. @throws KvError, definite. */
  async load(reader?: PageReader): Promise<void> {
    const open = this.#open!;
    const lacking = [...open.keys.values()].filter(({ missing }) => missing.size > 0);
    if (++this.loads > READ_AHEAD_AFTER && this.missingCount <= FEW_PAGES)
      for (const key of lacking)
        open.readAheadBytes += key.readAhead(READ_AHEAD_BYTES_MAX - open.readAheadBytes);
    await allOf(
      lacking.map((key) => key.takeMissing()),
      (missing) => open.scope.load(missing, reader),
    );
  }

  release(): void {
    this.#open?.scope.close();
    this.#open = undefined;
    this.missingCount = this.lackedBytes = 0;
  }
}
