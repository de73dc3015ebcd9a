/**
 * The records that a member which is behind has offered for keys that this replica cannot read. Such a record may be a deleted value,
 * so it is used only if the operator accepts a loss. It is then better than none, and the member would drop its own copy next.
 */
import { copyBytes } from '../../base/bytes.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { type Slot, slotOf } from '../../ring/slot.ts';

const BYTES_MAX = 16 * 1024 * 1024;

export interface OfferedCopy {
  readonly key: KeyRef;
  readonly record: Uint8Array;
}

export class OfferedCopies {
  /** By key id. The member offers its records again at each attempt of its resync. */
  readonly #copies = new Map<string, OfferedCopy>();
  #bytes = 0;

  /** Copies both arguments, unless the key has a copy already or the limit is reached. */
  keep(key: KeyRef, record: Uint8Array): void {
    const bytes = key.length + record.length;
    if (this.#copies.has(key.id()) || this.#bytes + bytes > BYTES_MAX) return;
    this.#copies.set(key.id(), { key: key.copy(), record: copyBytes(record) });
    this.#bytes += bytes;
  }

  /** Removes the copies of a slot, and returns them. */
  take(slot: Slot): OfferedCopy[] {
    const taken = [...this.#copies.values()].filter(({ key }) => slotOf(key.hashHi) === slot);
    for (const { key, record } of taken) {
      this.#copies.delete(key.id());
      this.#bytes -= key.length + record.length;
    }
    return taken;
  }
}
