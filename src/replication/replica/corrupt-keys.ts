/**
 * The keys whose record on this replica is corrupt, each with an upper bound on that record's version time.
 *
 * The replica cannot vote on such a key until it has recovered the record from its peers. But a write above the bound
 * replaces the record, as it would if the record were readable, so a key that is corrupt on most replicas can still be
 * written. The bound is fixed when the corruption is found: nothing has been accepted for the key since, so writes to
 * other keys need not raise it.
 */
import type { KeyRef } from '../../ring/key-ref.ts';
import type { AcceptedBound } from './accepted-bound.ts';

/** Further keys use the replica's current accepted bound. */
const KEYS_MAX = 4096;

export class CorruptKeys {
  readonly #accepted: AcceptedBound;
  readonly #bounds = new Map<string, number>();

  constructor(accepted: AcceptedBound) {
    this.#accepted = accepted;
  }

  get size(): number {
    return this.#bounds.size;
  }

  /** The highest version time that the key's corrupt record can have. */
  boundOf(key: KeyRef): number {
    const id = key.id();
    const known = this.#bounds.get(id);
    if (known !== undefined) return known;
    if (this.#bounds.size < KEYS_MAX) this.#bounds.set(id, this.#accepted.time);
    return this.#accepted.time;
  }

  /** The corrupt record has been replaced. */
  delete(key: KeyRef): void {
    this.#bounds.delete(key.id());
  }
}
