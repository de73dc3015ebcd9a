/** The clients of one node that cache keys, and the two ways in which they learn of changes (`src/docs/notify.md`). */

import { type Membership, requireMembership } from '../../../membership/availability.ts';
import type { OwnWrite } from '../../../service/observer/observed.ts';
import { Broadcasts } from './broadcasts.ts';
import { KeyTable } from './key-table.ts';
import type { Cache, TrackingParts } from './parts.ts';

export interface TrackingOptions extends TrackingParts {
  readonly placement: () => Membership;
  /** Whether a flush is running. Its end resets every cache. */
  readonly isFlushing: () => boolean;
}

export class Tracking {
  readonly keys: KeyTable;
  readonly broadcasts: Broadcasts;
  readonly isFlushing: TrackingOptions['isFlushing'];
  readonly #placement: TrackingOptions['placement'];
  readonly #caches = new Set<Cache>();

  constructor(options: TrackingOptions) {
    this.keys = new KeyTable(options);
    this.broadcasts = new Broadcasts(options);
    this.isFlushing = options.isFlushing;
    this.#placement = options.placement;
  }

  get clients(): number {
    return this.#caches.size;
  }

  /** @throws KvError if this node is no member. */
  open(cache: Cache): void {
    requireMembership(this.#placement());
    this.#caches.add(cache);
  }

  close(cache: Cache, prefixes: Iterable<string>): void {
    if (!this.#caches.delete(cache)) return;
    this.keys.release(cache);
    for (const prefix of prefixes) this.broadcasts.delete(cache, prefix);
  }

  /**
   * Invalidates the key before the writer gets its reply. The replicas' notifications would come too late for its next read.
   * @param silent the writer, if it does not want to hear of its own changes.
   */
  onOwnWrite(write: OwnWrite, silent: Cache | undefined): void {
    if (write.effect === 'none') return;
    this.keys.onOwnWrite(write, silent);
    this.broadcasts.onOwnWrite(write, silent);
  }

  /** A flush has ended. A node that misses this still learns of each deleted key. */
  onFlushed(): void {
    for (const cache of this.#caches) {
      this.keys.release(cache);
      cache.invalidateAll();
    }
  }

  onTick(nowMs: number): void {
    this.keys.onTick(nowMs);
    this.broadcasts.onTick(nowMs);
    for (const cache of this.#caches) cache.onTick();
  }
}
