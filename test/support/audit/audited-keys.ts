/** The keys that any node of an audited cluster has stored, and what is known about their deletion. */
import { latin1 } from '../../../src/base/bytes.ts';
import { KeyRef } from '../../../src/ring/key-ref.ts';
import { type Slot, slotOf } from '../../../src/ring/slot.ts';
import { engineKey } from '../../../src/storage/keyspace.ts';
import { formatVersion, isAbove, NO_VERSION, type Version } from '../../../src/version/version.ts';

export interface AuditedKey {
  readonly id: string;
  readonly ref: KeyRef;
  readonly slot: Slot;
  /** Its key in the engine. */
  readonly place: Uint8Array;
  /** The highest tombstone that any node has queued. Tombstones are collected, so a missing record may stand for any version up to it. */
  deletedUpTo: Version;
  /** The highest tombstone that a node has collected, and that node's epoch at the time. */
  collected: { readonly version: Version; readonly epoch: number };
}

/** What an engine holds of a key. */
export type Stored =
  | { readonly kind: 'nothing' | 'damage' }
  | { readonly kind: 'value' | 'tombstone'; readonly version: Version; readonly bytes: Uint8Array };

export class AuditedKeys {
  readonly bySlot = new Map<Slot, AuditedKey[]>();
  readonly #byId = new Map<string, AuditedKey>();

  [Symbol.iterator](): Iterator<AuditedKey> {
    return this.#byId.values();
  }

  find(bytes: Uint8Array, start = 0, length = bytes.length): AuditedKey | undefined {
    return this.#byId.get(latin1(bytes, start, length));
  }

  /** Finds a key, or adds it. */
  enter(hashHi: number, hashLo: number, bytes: Uint8Array, start: number, length: number): AuditedKey {
    const known = this.find(bytes, start, length);
    if (known !== undefined) return known;
    const ref = new KeyRef();
    ref.set(Uint8Array.from(bytes.subarray(start, start + length)), 0, length, hashHi, hashLo);
    const slot = slotOf(hashHi);
    const place = engineKey(slot, ref.bytes);
    const collected = { version: NO_VERSION, epoch: 0 };
    const key = { id: ref.id(), ref, slot, place, deletedUpTo: NO_VERSION, collected };
    this.#byId.set(key.id, key);
    this.bySlot.set(slot, [...(this.bySlot.get(slot) ?? []), key]);
    return key;
  }
}

/** Whether a replica has this version, or something that has replaced it. Damage counts, because the replica then refuses to answer. */
export function covers(key: AuditedKey, stored: Stored, version: Version): boolean {
  if (stored.kind === 'damage' || ('version' in stored && !isAbove(version, stored.version))) return true;
  return stored.kind !== 'value' && !isAbove(version, key.deletedUpTo);
}

export function higher(a: Version, b: Version): Version {
  return isAbove(b, a) ? b : a;
}

/** Keys of transaction records are binary. */
export function keyText({ id }: AuditedKey): string {
  return /^[\w:. ,-]+$/.test(id) ? id : JSON.stringify(id);
}

export function storedText(stored: Stored): string {
  return 'version' in stored ? `a ${stored.kind} of ${formatVersion(stored.version)}` : stored.kind;
}
