/** How a node that did not run a transaction learns its writes, whatever form its record has. */

import { latin1 } from '../../base/bytes.ts';
import { PagesGone } from '../../replication/pages/page-scope.ts';
import { NO_WRITES, type Writes } from './transaction-record.ts';

/**
 * The results are parts of the writes, to pass to `Steps.release`. Once the record is gone they may be empty, because all
 * written keys are released by then.
 */
export interface CommittedWrites {
  /** The number of writes, if they are all in memory. */
  readonly size?: number;
  /** The write of this key, if it has one. @throws KvError */
  lookUp(key: Uint8Array): Promise<Writes>;
  /** All writes but the first `skipped`, always in the same order, in parts of a bounded size. @throws KvError */
  batches(skipped?: number): AsyncIterable<Writes>;
}

const BATCH_KEYS_MAX = 1024;

/** Writes that are all in memory. */
export class FlatWrites implements CommittedWrites {
  readonly #writes: Writes;

  constructor(writes: Writes) {
    this.#writes = writes;
  }

  get size(): number {
    return this.#writes.size;
  }

  async lookUp(key: Uint8Array): Promise<Writes> {
    const name = latin1(key);
    const state = this.#writes.get(name);
    return state === undefined ? NO_WRITES : new Map([[name, state]]);
  }

  async *batches(skipped = 0): AsyncIterable<Writes> {
    const all = [...this.#writes];
    for (let at = skipped; at < all.length; at += BATCH_KEYS_MAX)
      yield new Map(all.slice(at, at + BATCH_KEYS_MAX));
  }
}

export const NOTHING_COMMITTED: CommittedWrites = new FlatWrites(NO_WRITES);

/**
 * Writes in the tree of a live record, whose pages are freed once it is gone. A missing page never means that a key was not written:
 * only the record can tell whether the transaction is finished, or the page is merely out of reach.
 */
export class PagedWrites implements CommittedWrites {
  readonly #tree: CommittedWrites;
  readonly #hasRecord: () => Promise<boolean>;

  constructor(tree: CommittedWrites, hasRecord: () => Promise<boolean>) {
    this.#tree = tree;
    this.#hasRecord = hasRecord;
  }

  async lookUp(key: Uint8Array): Promise<Writes> {
    try {
      return await this.#tree.lookUp(key);
    } catch (error) {
      await this.requireFinished(error);
      return NO_WRITES;
    }
  }

  async *batches(skipped = 0): AsyncIterable<Writes> {
    try {
      yield* this.#tree.batches(skipped);
    } catch (error) {
      await this.requireFinished(error);
    }
  }

  /** @throws `error`, unless the record is gone. */
  async requireFinished(error: unknown): Promise<void> {
    if (!(error instanceof PagesGone) || (await this.#hasRecord())) throw error;
  }
}
