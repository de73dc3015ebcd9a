/** A node whose items are entries. */
import { latin1Bytes } from '../../base/bytes.ts';
import { COPIED_BYTES_PER_STEP, SCANNED_BYTES_PER_STEP, spendAfterwards } from '../../base/work-meter.ts';
import type { Entry, Width } from '../section-editor.ts';
import {
  bytesOf,
  commonSuffixAt,
  entryEnd,
  lengthAt,
  readStrings,
  stringAt,
  stringEnd,
  type Target,
  writeStrings,
} from '../strings.ts';
import { HEIGHT_BYTES, NO_DATA, Node, type Slot } from './node.ts';
import type { PageName } from './page-source.ts';

export class Leaf extends Node<Entry> {
  readonly #width: Width;
  readonly #dataName: PageName | undefined;

  constructor(width: Width, data = NO_DATA, dataName?: PageName) {
    super(0, data);
    this.#width = width;
    this.#dataName = dataName;
  }

  /** @throws KvError if the page is malformed. */
  static decode(page: Uint8Array, width: Width, name?: PageName): Leaf {
    const leaf = new Leaf(width, page, name);
    const { slots } = leaf;
    for (let at = HEIGHT_BYTES; at < page.length; at = entryEnd(page, at, width)) slots.push(at);
    leaf.length = page.length;
    leaf.count = slots.length;
    leaf.bytes = page.length - HEIGHT_BYTES;
    return leaf;
  }

  /** The name of the page that it was decoded from, if it has exactly its entries, as after a split next to a new one. */
  unchangedName(): PageName | undefined {
    const isSame = this.length === this.data.length && this.slots.every((slot) => typeof slot === 'number');
    return isSame ? this.#dataName : undefined;
  }

  /** The index of the first entry whose key is not below this one. */
  search(key: string): number {
    let index = 0;
    for (let end = this.size; index < end;) {
      const middle = (index + end) >>> 1;
      if (this.compare(middle, key) < 0) index = middle + 1;
      else end = middle;
    }
    return index;
  }

  keyAt(index: number, lengthMax: number): string {
    const slot = this.slots[index]!;
    return typeof slot === 'number' ? stringAt(this.data, slot, lengthMax) : slot[0]!.slice(0, lengthMax);
  }

  /** The second string of an entry. */
  valueAt(index: number): string {
    const slot = this.slots[index]!;
    return typeof slot === 'number' ? stringAt(this.data, stringEnd(this.data, slot)) : slot[1]!;
  }

  /** The same as bytes, which may be a view of the page. */
  valueBytesAt(index: number): Uint8Array {
    const slot = this.slots[index]!;
    if (typeof slot !== 'number') return latin1Bytes(slot[1]!);
    const at = stringEnd(this.data, slot);
    const end = stringEnd(this.data, at);
    return this.data.subarray(end - lengthAt(this.data, at), end);
  }

  /** Appends the strings of the entries in [from, to) to `strings`. */
  collect(from: number, to: number, strings: string[]): void {
    for (let i = from; i < to;) {
      const slot = this.slots[i++]!;
      if (typeof slot !== 'number') strings.push(...slot);
      else {
        let end = this.endOf(slot);
        for (; i < to && this.slots[i] === end; i++) end = this.endOf(end);
        readStrings(this.data, slot, end, strings);
      }
    }
  }

  /** Appends `start` plus the index of each entry in [from, to) with this key to `found`. It decodes none. */
  findAll(key: string, [from, to]: readonly [number, number], start: number, found: number[]): void {
    // Fetching the page may have copied it.
    let [scanned, compared] = [0, this.bytes];
    for (let i = from; i < to; i++) {
      const slot = this.slots[i]!;
      if (typeof slot === 'number') {
        const common = commonSuffixAt(this.data, slot, key);
        if (common > 0) scanned += common;
        if (common === key.length) found.push(start + i);
      } else {
        if (slot[0]!.length === key.length) compared += key.length;
        if (slot[0] === key) found.push(start + i);
      }
    }
    spendAfterwards(to - from + scanned / SCANNED_BYTES_PER_STEP + compared / COPIED_BYTES_PER_STEP);
  }

  /** The index that halves the bytes of two or more entries. */
  middle(): number {
    let index = 1;
    for (let bytes = this.#bytesOf(this.slots[0]!); index < this.size - 1 && 2 * bytes < this.bytes; index++)
      bytes += this.#bytesOf(this.slots[index]!);
    return index;
  }

  protected blank(): this {
    return new Leaf(this.#width, this.data, this.#dataName) as this;
  }

  protected tally(slot: Slot<Entry>, sign: 1 | -1): void {
    this.count += sign;
    this.bytes += sign * this.#bytesOf(slot);
    this.length = HEIGHT_BYTES + this.bytes;
  }

  protected keyOf(entry: Entry): string {
    return entry[0]!;
  }

  protected endOf(offset: number): number {
    return entryEnd(this.data, offset, this.#width);
  }

  protected read(offset: number): Entry {
    return readStrings(this.data, offset, this.endOf(offset), []);
  }

  protected write(target: Target, at: number, entry: Entry): number {
    return writeStrings(target, at, entry);
  }

  #bytesOf(slot: Slot<Entry>): number {
    return typeof slot === 'number' ? this.endOf(slot) - slot : bytesOf(slot);
  }
}
