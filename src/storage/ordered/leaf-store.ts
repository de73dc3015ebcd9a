/**
 * Reads and writes leaves. Each has two entries in the engine: its content, and a small descriptor, which is all that a start
 * reads. The descriptors form a linked list in key order, so a start needs no sort, and notices a missing one.
 */

import { latin1, latin1Bytes, setU32At, u32At, u64At, viewOf, writeU64 } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import type { CommitListener } from '../commit/group-committer.ts';
import { descriptorKey, leafKey } from '../keyspace.ts';
import type { Changes } from './changes.ts';
import { recycleContent } from './leaf-memory.ts';
import { type IndexStorage, NumberedValues, UnreadableIndex, withChecksum } from './stored-values.ts';

export interface Leaf {
  readonly id: number;
  /** The leaf covers the positions from this one up to the next leaf's fence. */
  readonly fence: string;
  /** The checksum and the entry counts of the stored content. */
  readonly crc: number;
  readonly count: number;
  readonly liveCount: number;
  /** The content includes the changes of all journal entries below this number. */
  readonly journalFrom: number;
  /** See `pending.ts`. */
  pending: Changes | string | undefined;
}

/** No leaf precedes the first, so its id also marks the end of the list. */
export const FIRST_LEAF_ID = 0;

/** The offsets of a descriptor's fields. */
const AT = { next: 4, crc: 8, count: 12, liveCount: 16, journalFrom: 20, fence: 28 };

export class LeafStore implements CommitListener {
  /** The size of the contents that wait for their commit. */
  queuedBytes = 0;
  readonly #storage: IndexStorage;
  /** The engine does not return a content before its batch has committed. */
  readonly #queued = new Map<number, { readonly content: Uint8Array; readonly seq: number }>();
  readonly #freeIds: number[] = [];
  #nextId = FIRST_LEAF_ID;

  constructor(storage: IndexStorage) {
    this.#storage = storage;
  }

  /** All leaves in key order. @throws UnreadableIndex */
  async load(): Promise<Leaf[]> {
    const values = new NumberedValues(this.#storage, descriptorKey);
    const unlinked = new Map<number, { leaf: Leaf; nextId: number }>();
    const leaves: Leaf[] = [];
    let id = FIRST_LEAF_ID;
    do {
      while (this.#nextId <= id) {
        for (const value of await values.readFrom(this.#nextId)) {
          if (value === undefined) this.#freeIds.push(this.#nextId);
          else unlinked.set(this.#nextId, decodeDescriptor(this.#nextId, value));
          this.#nextId++;
        }
      }
      const found = unlinked.get(id);
      if (found === undefined) throw new UnreadableIndex([descriptorKey(id)]);
      unlinked.delete(id);
      leaves.push(found.leaf);
      id = found.nextId;
    } while (id !== FIRST_LEAF_ID);
    // The lowest ids are reused first, because a start reads all up to the highest in use.
    this.#freeIds.reverse();
    return leaves;
  }

  takeId(): number {
    return this.#freeIds.pop() ?? this.#nextId++;
  }

  /** The result is valid until the engine's next call. @throws UnreadableIndex */
  read({ id, crc }: Leaf): Uint8Array {
    const queued = this.#queued.get(id);
    if (queued !== undefined) return queued.content;
    const key = leafKey(id);
    let content: Uint8Array | undefined;
    try {
      const { engine } = this.#storage;
      const lent = engine.borrow(key, true);
      content =
        typeof lent === 'object'
          ? lent.bytes.subarray(lent.start, lent.start + lent.length)
          : engine.getSync(key);
    } catch (error) {
      throw new UnreadableIndex([key], error);
    }
    if (content === undefined || crc32(content) !== crc) throw new UnreadableIndex([key]);
    return content;
  }

  /** Brings leaves into the kernel's cache, so that {@link read} does not wait for the disk. That read reports any failure. */
  async preload(leaves: readonly Leaf[]): Promise<void> {
    const keys = leaves.filter(({ id }) => !this.#queued.has(id)).map(({ id }) => leafKey(id));
    if (keys.length > 0) await this.#storage.engine.getMany(keys).catch(() => undefined);
  }

  /** Takes ownership of the content. */
  write(leaf: Leaf, content: Uint8Array, next: Leaf | undefined): void {
    const { committer } = this.#storage;
    const key = descriptorKey(leaf.id);
    committer.put(key, withChecksum(key, encodeDescriptor(leaf, next?.id ?? FIRST_LEAF_ID)));
    const seq = committer.put(leafKey(leaf.id), content);
    this.#unqueue(leaf.id);
    this.queuedBytes += content.length;
    this.#queued.set(leaf.id, { content, seq });
    if (seq !== 0) committer.wait(seq, this, leaf.id, seq);
  }

  delete({ id }: Leaf): void {
    this.#storage.committer.delete(descriptorKey(id));
    this.#storage.committer.delete(leafKey(id));
    this.#freeIds.push(id);
  }

  onCommit(id: number, seq: number): void {
    if (this.#queued.get(id)?.seq === seq) this.#unqueue(id);
  }

  #unqueue(id: number): void {
    const queued = this.#queued.get(id);
    if (queued === undefined) return;
    this.#queued.delete(id);
    this.queuedBytes -= queued.content.length;
    recycleContent(queued.content);
  }
}

function encodeDescriptor(leaf: Leaf, nextId: number): Uint8Array {
  const value = new Uint8Array(AT.fence + leaf.fence.length);
  setU32At(value, AT.next, nextId);
  setU32At(value, AT.crc, leaf.crc);
  setU32At(value, AT.count, leaf.count);
  setU32At(value, AT.liveCount, leaf.liveCount);
  writeU64(viewOf(value), AT.journalFrom, leaf.journalFrom);
  value.set(latin1Bytes(leaf.fence), AT.fence);
  return value;
}

function decodeDescriptor(id: number, value: Uint8Array): { leaf: Leaf; nextId: number } {
  const leaf = {
    id,
    fence: latin1(value, AT.fence),
    crc: u32At(value, AT.crc),
    count: u32At(value, AT.count),
    liveCount: u32At(value, AT.liveCount),
    journalFrom: u64At(value, AT.journalFrom),
    pending: undefined,
  };
  return { leaf, nextId: u32At(value, AT.next) };
}
