/**
 * A leaf's pending changes. Tombstone GC leaves a few short forms at every leaf, and long keys need many leaves. So those are packed into a
 * string, because the objects of {@link Changes} would take several times their size.
 */
import { latin1, writeLatin1 } from '../../base/bytes.ts';
import { Changes, changeBytesAt } from './changes.ts';
import type { Leaf } from './leaf-store.ts';

/** Holds the short forms of all keys in a leaf of long ones. */
const PACKED_BYTES_MAX = 384;
/** About what the objects of each form take on the heap. */
const PENDING_OBJECT_BYTES = 250;
const STRING_OBJECT_BYTES = 16;

const unpacked = new Changes();
const packedBytes = new Uint8Array(PACKED_BYTES_MAX);

export function addShortForm(leaf: Leaf, shortForm: Uint8Array): void {
  const { pending = '' } = leaf;
  const length = pending.length + shortForm.length;
  if (typeof pending === 'string' && length <= PACKED_BYTES_MAX) {
    // A concatenation would keep each part as an object.
    writeLatin1(packedBytes, 0, pending);
    packedBytes.set(shortForm, pending.length);
    leaf.pending = latin1(packedBytes, 0, length);
  } else ownChangesOf(leaf).add(shortForm, 0);
}

/** The result is valid until the next call. */
export function changesOf({ pending }: Leaf): Changes | undefined {
  return typeof pending === 'string' ? unpack(pending, unpacked) : pending;
}

export function ownChangesOf(leaf: Leaf): Changes {
  if (typeof leaf.pending !== 'object') leaf.pending = unpack(leaf.pending ?? '', new Changes());
  return leaf.pending;
}

function unpack(packed: string, changes: Changes): Changes {
  changes.clear();
  writeLatin1(packedBytes, 0, packed);
  for (let at = 0; at < packed.length; at += changeBytesAt(packedBytes, at)) changes.add(packedBytes, at);
  return changes;
}

export function pendingMemoryOf({ pending }: Leaf): number {
  if (typeof pending === 'string') return STRING_OBJECT_BYTES + pending.length;
  return pending === undefined ? 0 : PENDING_OBJECT_BYTES + pending.bytes.length;
}
