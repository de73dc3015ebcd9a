/**
 * What one watch has reported about its keys. A node lists the present keys again after each reconnect or reset, and
 * this class reduces such a listing to its differences: newer states, and the deletes that it implies.
 *
 * It holds a version for each present key, and for the most recently deleted ones.
 */
import { latin1, latin1Bytes } from '../base/bytes.js';
import { compareVersions, NO_VERSION, type Version } from '../version/version.js';
import type { WatchedState } from '../wire/watch-event.js';

const DELETED_KEYS_MAX = 4096;

export class WatchHistory {
  readonly #present = new Map<string, { readonly version: Version; listing: number }>();
  /** Two generations, so that forgetting the older one takes constant time. */
  #deleted = new Map<string, Version>();
  #deletedEarlier: Map<string, Version> | undefined;
  #listing = 0;
  /** A watch of one key reports its first state even if the key is absent. */
  #reportsAbsence: boolean;

  constructor(isOneKey: boolean) {
    this.#reportsAbsence = isOneKey;
  }

  onReset(): void {
    this.#listing++;
  }

  /** Records the state, and returns whether it is a change to report. */
  onState({ key, type, version }: WatchedState): boolean {
    const id = latin1(key);
    const present = this.#present.get(id);
    if (present !== undefined) present.listing = this.#listing;
    const last = present?.version ?? this.#deleted.get(id) ?? this.#deletedEarlier?.get(id) ?? NO_VERSION;
    // An absent key has no version once its tombstone is collected. The node has still read it after the last event.
    const known = version.time === 0 ? last : version;
    const order = compareVersions(known.time, known.node, last.time, last.node);
    if (order < 0 || (order === 0 && present !== undefined && type !== undefined)) return false;
    const isChange = type !== undefined || present !== undefined || this.#reportsAbsence;
    this.#reportsAbsence = false;
    if (type !== undefined) this.#present.set(id, { version, listing: this.#listing });
    else if (isChange) this.#onDeleted(id, known);
    return isChange;
  }

  /** Returns the deletes of the keys that the listing did not have. */
  onSynced(): WatchedState[] {
    const deletes: WatchedState[] = [];
    for (const [id, { version, listing }] of this.#present) {
      if (listing === this.#listing) continue;
      this.#onDeleted(id, version);
      const key = latin1Bytes(id);
      deletes.push({ key, type: undefined, value: undefined, expiryMs: 0, version: NO_VERSION });
    }
    return deletes;
  }

  #onDeleted(id: string, version: Version): void {
    this.#present.delete(id);
    this.#deleted.set(id, version);
    if (this.#deleted.size < DELETED_KEYS_MAX) return;
    this.#deletedEarlier = this.#deleted;
    this.#deleted = new Map();
  }
}
