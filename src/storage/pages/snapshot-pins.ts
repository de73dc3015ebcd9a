/**
 * Keeps the trees of a backup's view. A record that has not changed keeps its own tree, so only the first change of each key
 * needs a pin. The pages that a busy key writes and replaces during the backup are freed as usual.
 */
import { treeBytes } from '../../collections/tree/refs.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { Commits } from '../commit/group-committer.ts';
import type { Ledgers } from './ledgers.ts';

/** Bounds the memory for roots. Beyond it, no page is freed until the snapshot ends. */
export const PINNED_KEYS_MAX = 16_384;

export class SnapshotPins {
  /** The size of the pinned trees, including the pages that current records share. Infinite once all pages are kept. */
  bytes = 0;
  readonly #ledgers: Ledgers;
  /** By key id; undefined if the key has no tree in the snapshot. */
  readonly #releases = new Map<string, (() => void) | undefined>();
  /** The changed keys, until the engine has the snapshot's records. */
  #waiting: KeyRef[] | undefined;

  constructor(ledgers: Ledgers, committer: Commits) {
    this.#ledgers = ledgers;
    if (committer.newestSeq <= committer.committedSeq) return;
    this.#waiting = [];
    committer.wait(committer.newestSeq, this, 0, 0);
  }

  get holdsAll(): boolean {
    return this.#waiting !== undefined || this.#releases.size >= PINNED_KEYS_MAX;
  }

  onRecord(key: KeyRef): void {
    const id = key.id();
    if (this.#releases.has(id) || this.#releases.size >= PINNED_KEYS_MAX) return;
    this.#releases.set(id, undefined);
    if (this.#releases.size === PINNED_KEYS_MAX) this.bytes = Infinity;
    if (this.#waiting === undefined) this.#pin(key);
    else this.#waiting.push(key.copy());
  }

  onCommit(): void {
    for (const key of this.#waiting ?? []) this.#pin(key);
    this.#waiting = undefined;
  }

  release(): void {
    this.#waiting = undefined;
    for (const release of this.#releases.values()) release?.();
  }

  #pin(key: KeyRef): void {
    const root = this.#ledgers.committedRoot(key);
    if (root instanceof Uint8Array) this.bytes += treeBytes(root);
    if (root !== undefined)
      this.#releases.set(key.id(), this.#ledgers.keep(key, root === 'unreadable' ? 'all' : root));
  }
}
