/**
 * What one watch has reported about its keys. A node lists the present keys again after each reconnect or reset, and
 * this class reduces such a listing to its differences: newer states, and the deletes that it implies.
 *
 * It holds a version for each present key, and for the most recently deleted ones.
 */
import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { compareVersions, NO_VERSION, type Version } from '../../version/version.ts';
import type { WatchedState } from '../../wire/watch-event.ts';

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

  /** Records the state. @returns the change to report, if it is one. */
  onState(state: WatchedState): WatchedState | undefined {
    const { key, type, version } = state;
    const id = latin1(key);
    const present = this.#present.get(id);
    if (present !== undefined) present.listing = this.#listing;
    const last = present?.version ?? this.#deleted.get(id) ?? this.#deletedEarlier?.get(id) ?? NO_VERSION;
    const order = compareVersions(version.time, version.node, last.time, last.node);
    const reportsAbsence = this.#reportsAbsence || present !== undefined;
    this.#reportsAbsence = false;
    if (type !== undefined) {
      // A key that was hidden from the user for a while returns with the version that it had.
      if (order < 0 || (order === 0 && present !== undefined)) return undefined;
      this.#present.set(id, { version, listing: this.#listing });
      return state;
    }
    if (!reportsAbsence) return undefined;
    // A node reads a key after the watch has arrived, so an absence is current even if its tombstone was collected.
    this.#onDeleted(id, order > 0 ? version : last);
    return order > 0 ? state : absence(key);
  }

  /** Returns the deletes of the keys that the listing did not have. */
  onSynced(): WatchedState[] {
    const deletes: WatchedState[] = [];
    for (const [id, { version, listing }] of this.#present) {
      if (listing === this.#listing) continue;
      this.#onDeleted(id, version);
      deletes.push(absence(latin1Bytes(id)));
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

function absence(key: Uint8Array): WatchedState {
  return { key, type: undefined, value: undefined, expiryMs: 0, version: NO_VERSION };
}
