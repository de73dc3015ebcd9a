/**
 * A page of a tree in memory: `u8 height · item …`. Every item begins with a string, its key.
 *
 * A node keeps the page's bytes and the offsets of its items. It searches them in place, and holds only new items as objects,
 * so encoding an edited node copies a few runs of bytes.
 */
import { copyRange } from '../../base/bytes.ts';
import { compareAt, plain, type Target } from '../strings.ts';

export const HEIGHT_BYTES = 1;
export const NO_DATA: Uint8Array = new Uint8Array(0);

/** An item, or its offset in the node's data. */
export type Slot<Item> = Item | number;

export abstract class Node<Item extends object = object> {
  /** 0 for a leaf. */
  readonly height: number;
  /** The size of this page. */
  length = HEIGHT_BYTES;
  /** The number of entries in the subtree, and their encoded size. */
  count = 0;
  bytes = 0;
  /** The size of all pages below this one, and of those among them that have no name yet. */
  bytesBelow = 0;
  draftBytesBelow = 0;
  /** Only this object may change the node. For any other it is immutable. */
  owner: object | undefined;
  protected readonly data: Uint8Array;
  protected slots: Slot<Item>[] = [];

  constructor(height: number, data: Uint8Array) {
    this.height = height;
    this.data = data;
  }

  /** The number of items. */
  get size(): number {
    return this.slots.length;
  }

  itemAt(index: number): Item {
    const slot = this.slots[index]!;
    return typeof slot === 'number' ? this.read(slot) : slot;
  }

  /** Negative, zero or positive, as the item's key sorts before, with or after `key`. */
  compare(index: number, key: string): number {
    const slot = this.slots[index]!;
    if (typeof slot === 'number') return compareAt(this.data, slot, key);
    const own = this.keyOf(slot);
    return own < key ? -1 : own === key ? 0 : 1;
  }

  copy(owner?: object): this {
    const node = this.blank();
    node.owner = owner;
    node.slots = this.slots.slice();
    node.length = this.length;
    node.count = this.count;
    node.bytes = this.bytes;
    node.bytesBelow = this.bytesBelow;
    node.draftBytesBelow = this.draftBytesBelow;
    return node;
  }

  /** A node with the items in [from, to), and the same owner. */
  slice(from: number, to: number): this {
    const node = this.blank();
    node.owner = this.owner;
    node.slots = this.slots.slice(from, to);
    for (const slot of node.slots) node.tally(slot, 1);
    return node;
  }

  /** Replaces `removed` items, from `index` on, with those in `added`. */
  splice(index: number, removed: number, added: readonly Item[]): void {
    for (let i = 0; i < removed; i++) this.tally(this.slots[index + i]!, -1);
    for (const item of added) this.tally(item, 1);
    if (added.length === 1 && (removed === 1 || index === this.size)) this.slots[index] = added[0]!;
    else this.slots.splice(index, removed, ...added);
  }

  encode(): Uint8Array {
    const page = Buffer.allocUnsafe(this.length);
    page[0] = this.height;
    this.writeItems(page, HEIGHT_BYTES);
    return plain(page);
  }

  /** @returns the offset after them. */
  writeItems(target: Target, start: number): number {
    const { slots } = this;
    let at = start;
    for (let i = 0; i < slots.length;) {
      const slot = slots[i++]!;
      if (typeof slot !== 'number') at = this.write(target, at, slot);
      else {
        let end = this.endOf(slot);
        for (; i < slots.length && slots[i] === end; i++) end = this.endOf(end);
        copyRange(target, at, this.data, slot, end - slot);
        at += end - slot;
      }
    }
    return at;
  }

  /** A node with the same data and no items. */
  protected abstract blank(): this;
  /** Adds an item to the totals, or subtracts it. */
  protected abstract tally(slot: Slot<Item>, sign: 1 | -1): void;
  protected abstract keyOf(item: Item): string;
  protected abstract endOf(offset: number): number;
  protected abstract read(offset: number): Item;
  protected abstract write(target: Target, at: number, item: Item): number;
}
