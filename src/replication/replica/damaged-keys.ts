/**
 * Keys of which this replica has found its own record damaged, and what that can have been at most.
 *
 * Until the others have given it back the replica has no word on such a key. But a write above everything that it can have held
 * takes its place, as it would if the record could be read. So a key whose records are damaged at most replicas can be written.
 * The bound of a key stays where it was when the damage was found: nothing has been accepted for it since, and writes to other keys
 * do not raise it.
 */
import type { KeyRef } from '../../ring/key-ref.js';
import type { AcceptedBound } from './accepted-bound.js';

/** Of others the bound is that of the moment. */
const KEYS_MAX = 4096;

export class DamagedKeys {
  readonly #accepted: AcceptedBound;
  readonly #bounds = new Map<string, number>();

  constructor(accepted: AcceptedBound) {
    this.#accepted = accepted;
  }

  get size(): number {
    return this.#bounds.size;
  }

  /** The highest time that the damaged record of this key can have. */
  boundOf(key: KeyRef): number {
    const id = key.id();
    const known = this.#bounds.get(id);
    if (known !== undefined) return known;
    if (this.#bounds.size < KEYS_MAX) this.#bounds.set(id, this.#accepted.time);
    return this.#accepted.time;
  }

  /** Something is stored for the key again. */
  delete(key: KeyRef): void {
    this.#bounds.delete(key.id());
  }
}
