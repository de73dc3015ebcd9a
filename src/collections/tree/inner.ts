/**
 * A node whose items refer to the nodes one level below:
 *
 *     separator · name · u32 entries · u32 bytes of entries        and above height 1: u32 length · u32 bytes below
 */
import { latin1, setU32At, u32At } from '../../base/bytes.ts';
import {
  lengthAt,
  malformed,
  stringAt,
  stringEnd,
  type Target,
  varintBytes,
  writeStrings,
  writeText,
} from '../strings.ts';
import { HEIGHT_BYTES, NO_DATA, Node, type Slot } from './node.ts';
import { PAGE_NAME_BYTES, type PageName, type PageRef } from './page-source.ts';

type Totals = Readonly<Pick<Node, 'length' | 'count' | 'bytes' | 'bytesBelow'>>;

export interface Child extends Totals {
  /** See `shape.ts`. That of a node's first child means nothing. */
  readonly separator: string;
  /** A *draft* is a node that has not been encoded and named yet. */
  readonly page: PageName | Node;
  readonly draftBytes: number;
}

type Children = Pick<Inner, 'size' | 'refs' | 'refAt' | 'nameOffsetAt'>;

/** Offsets from the end of the separator. */
const COUNT_AT = PAGE_NAME_BYTES;
const BYTES_AT = COUNT_AT + 4;
const LENGTH_AT = BYTES_AT + 4;
const BYTES_BELOW_AT = LENGTH_AT + 4;

export function childOf(
  separator: string,
  page: PageName | Node,
  { length, count, bytes, bytesBelow }: Totals,
): Child {
  const draftBytes = typeof page === 'string' ? 0 : length + page.draftBytesBelow;
  return { separator, page, length, count, bytes, bytesBelow, draftBytes };
}

export class Inner extends Node<Child> {
  /** The size of an item after its separator. */
  readonly #fieldBytes: number;

  constructor(height: number, data = NO_DATA) {
    super(height, data);
    this.#fieldBytes = height === 1 ? LENGTH_AT : BYTES_BELOW_AT + 4;
  }

  /** @throws KvError if the page is malformed. */
  static decode(page: Uint8Array): Inner {
    const node = Inner.#locateItems(page);
    let [count, bytes, bytesBelow] = [0, 0, 0];
    for (let i = 1; i <= node.size; i++) {
      const at = (i < node.size ? (node.slots[i] as number) : page.length) - node.#fieldBytes;
      count += u32At(page, at + COUNT_AT);
      bytes += u32At(page, at + BYTES_AT);
      if (node.height > 1) bytesBelow += node.#lengthIn(at) + node.#bytesBelowIn(at);
    }
    node.length = page.length;
    node.count = count;
    node.bytes = bytes;
    node.bytesBelow = node.height > 1 ? bytesBelow : bytes + node.size * HEIGHT_BYTES;
    return node;
  }

  /** {@link decode} without the totals. */
  static children(page: Uint8Array): Children {
    return Inner.#locateItems(page);
  }

  static #locateItems(page: Uint8Array): Inner {
    const node = new Inner(page[0] ?? 0, page);
    const { slots } = node;
    const fieldBytes = node.#fieldBytes;
    let at = HEIGHT_BYTES;
    for (; at < page.length; at = stringEnd(page, at) + fieldBytes) slots.push(at);
    if (node.height === 0 || node.size === 0 || at > page.length)
      throw malformed('an inner page is incomplete');
    return node;
  }

  countAt(index: number): number {
    const slot = this.slots[index]!;
    return typeof slot === 'number' ? u32At(this.data, stringEnd(this.data, slot) + COUNT_AT) : slot.count;
  }

  bytesAt(index: number): number {
    const slot = this.slots[index]!;
    return typeof slot === 'number' ? u32At(this.data, stringEnd(this.data, slot) + BYTES_AT) : slot.bytes;
  }

  lengthAt(index: number): number {
    const slot = this.slots[index]!;
    return typeof slot === 'number' ? this.#lengthIn(stringEnd(this.data, slot)) : slot.length;
  }

  pageAt(index: number): PageName | Node {
    const slot = this.slots[index]!;
    return typeof slot === 'number'
      ? latin1(this.data, stringEnd(this.data, slot), PAGE_NAME_BYTES)
      : slot.page;
  }

  separatorAt(index: number): string {
    const slot = this.slots[index]!;
    return typeof slot === 'number' ? stringAt(this.data, slot) : slot.separator;
  }

  separatorLengthAt(index: number): number {
    const slot = this.slots[index]!;
    return typeof slot === 'number' ? lengthAt(this.data, slot) : slot.separator.length;
  }

  /** Those of a node without drafts. */
  refs(): PageRef[] {
    const refs: PageRef[] = [];
    for (let i = 0; i < this.size; i++) refs.push(this.refAt(i));
    return refs;
  }

  refAt(index: number): PageRef {
    return { name: this.pageAt(index) as PageName, length: this.lengthAt(index), height: this.height - 1 };
  }

  /** Where the page of a decoded node has this child's name. */
  nameOffsetAt(index: number): number {
    return stringEnd(this.data, this.slots[index] as number);
  }

  /** A copy that can be encoded, because `store` has named its drafts. */
  withoutDrafts(store: (draft: Node) => PageName): Inner {
    const node = this.copy();
    for (let i = 0; node.draftBytesBelow > 0; i++) {
      const slot = this.slots[i]!;
      if (typeof slot !== 'number' && typeof slot.page !== 'string')
        node.splice(i, 1, [childOf(slot.separator, store(slot.page), slot)]);
    }
    return node;
  }

  protected blank(): this {
    return new Inner(this.height, this.data) as this;
  }

  protected tally(slot: Slot<Child>, sign: 1 | -1): void {
    if (typeof slot === 'number') {
      const at = stringEnd(this.data, slot);
      this.length += sign * (at - slot + this.#fieldBytes);
      this.count += sign * u32At(this.data, at + COUNT_AT);
      this.bytes += sign * u32At(this.data, at + BYTES_AT);
      this.bytesBelow += sign * (this.#lengthIn(at) + this.#bytesBelowIn(at));
    } else {
      const { length } = slot.separator;
      this.length += sign * (varintBytes(length) + length + this.#fieldBytes);
      this.count += sign * slot.count;
      this.bytes += sign * slot.bytes;
      this.bytesBelow += sign * (slot.length + slot.bytesBelow);
      if (slot.draftBytes > 0) this.draftBytesBelow += sign * slot.draftBytes;
    }
  }

  protected keyOf({ separator }: Child): string {
    return separator;
  }

  protected endOf(offset: number): number {
    return stringEnd(this.data, offset) + this.#fieldBytes;
  }

  protected read(offset: number): Child {
    const at = stringEnd(this.data, offset);
    return childOf(stringAt(this.data, offset), latin1(this.data, at, PAGE_NAME_BYTES), {
      length: this.#lengthIn(at),
      count: u32At(this.data, at + COUNT_AT),
      bytes: u32At(this.data, at + BYTES_AT),
      bytesBelow: this.#bytesBelowIn(at),
    });
  }

  protected write(target: Target, start: number, child: Child): number {
    const at = writeStrings(target, start, [child.separator]);
    writeText(target, at, child.page as PageName);
    setU32At(target, at + COUNT_AT, child.count);
    setU32At(target, at + BYTES_AT, child.bytes);
    if (this.height > 1) {
      setU32At(target, at + LENGTH_AT, child.length);
      setU32At(target, at + BYTES_BELOW_AT, child.bytesBelow);
    }
    return at + this.#fieldBytes;
  }

  #lengthIn(fieldsAt: number): number {
    return this.height === 1
      ? HEIGHT_BYTES + u32At(this.data, fieldsAt + BYTES_AT)
      : u32At(this.data, fieldsAt + LENGTH_AT);
  }

  #bytesBelowIn(fieldsAt: number): number {
    return this.height === 1 ? 0 : u32At(this.data, fieldsAt + BYTES_BELOW_AT);
  }
}
