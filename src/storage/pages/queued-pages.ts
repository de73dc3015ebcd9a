/** The puts and deletions of pages that the engine does not show yet. They are kept by batch, so a commit frees them at once. */
import type { PageName } from '../../collections/tree/page-source.ts';
import type { Commits } from '../commit/group-committer.ts';

/** The bytes are kept here only if the cache had no room for them. */
type Change = Uint8Array | 'cached' | 'deleted';

interface Batch {
  readonly seq: number;
  readonly keys: Map<string, Map<PageName, Change>>;
}

export class QueuedPages {
  readonly #committer: Commits;
  /** Oldest first. */
  #batches: Batch[] = [];

  constructor(committer: Commits) {
    this.#committer = committer;
  }

  add(keyId: string, name: PageName, change: Change, seq: number): void {
    if (this.#batches.at(-1)?.seq !== seq) {
      this.dropCommitted();
      this.#batches.push({ seq, keys: new Map() });
    }
    const { keys } = this.#batches.at(-1)!;
    const changes = keys.get(keyId);
    if (changes !== undefined) changes.set(name, change);
    else keys.set(keyId, new Map<PageName, Change>().set(name, change));
  }

  /** The page's newest uncommitted change. */
  find(keyId: string, name: PageName): Change | undefined {
    this.dropCommitted();
    for (let i = this.#batches.length - 1; i >= 0; i--) {
      const change = this.#batches[i]!.keys.get(keyId)?.get(name);
      if (change !== undefined) return change;
    }
    return undefined;
  }

  dropCommitted(): void {
    const batches = this.#batches;
    while (batches.length > 0 && batches[0]!.seq <= this.#committer.committedSeq) batches.shift();
  }

  clear(): void {
    this.#batches = [];
  }
}
