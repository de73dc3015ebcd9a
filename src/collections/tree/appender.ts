/** Builds the tree of one section from its entries in order. It fills each page, and keeps only the last of each level. */
import { copyBytes } from '../../base/bytes.ts';
import type { SectionShape } from '../section-editor.ts';
import { entryEnd, stringAt } from '../strings.ts';
import { type Child, childOf, Inner } from './inner.ts';
import { Leaf } from './leaf.ts';
import { HEIGHT_BYTES, NO_DATA, type Node } from './node.ts';
import type { NamedPage, PageName, PageSource } from './page-source.ts';
import { isOversized, SEPARATOR_BYTES_MAX, separatorBetween, topLengthMax } from './shape.ts';

export class Appender {
  readonly #shape: SectionShape;
  readonly #source: PageSource;
  readonly #onPage: (page: NamedPage) => void;
  /** The entries of the unfinished leaf, and the separator before it. */
  #rest = NO_DATA;
  #restCount = 0;
  #separator = '';
  /** The unfinished inner nodes, from height 1 up. */
  readonly #levels: { readonly node: Inner; readonly separator: string }[] = [];

  /** @param onPage receives each page before its parent. */
  constructor(shape: SectionShape, source: PageSource, onPage: (page: NamedPage) => void) {
    this.#shape = shape;
    this.#source = source;
    this.#onPage = onPage;
  }

  /** @param entries their encoding, which is not kept. @throws KvError if it is malformed. */
  add(entries: Uint8Array): void {
    const run = this.#rest.length === 0 ? entries : Buffer.concat([this.#rest, entries]);
    const { width, isSorted } = this.#shape;
    const bytesMax = this.#source.pageBytes - HEIGHT_BYTES;
    const keyAt = (at: number) => stringAt(run, at, SEPARATOR_BYTES_MAX);
    let [start, previous, count] = [0, 0, 0];
    for (let at = 0; at < run.length; count++) {
      const end = entryEnd(run, at, width);
      if (count > 0 && end - start > bytesMax) {
        this.#finishLeaf(run.subarray(start, at), count);
        if (isSorted) this.#separator = separatorBetween(keyAt(previous), keyAt(at));
        start = at;
        count = 0;
      }
      previous = at;
      at = end;
    }
    this.#rest = copyBytes(run.subarray(start));
    this.#restCount = count;
  }

  /** @returns the top node. */
  finish(): Node {
    const fitsRoot =
      this.#shape.staysInRoot || HEIGHT_BYTES + this.#rest.length <= topLengthMax(0, this.#source.pageBytes);
    if (this.#levels.length === 0 && fitsRoot) return Leaf.decode(leafPage(this.#rest), this.#shape.width);
    this.#finishLeaf(this.#rest, this.#restCount);
    for (let level = 0; ; level++) {
      const { node } = this.#levels[level]!;
      const isHighest = level === this.#levels.length - 1;
      if (isHighest && node.length <= topLengthMax(node.height, this.#source.pageBytes)) return node;
      this.#finishInner(level);
    }
  }

  #finishLeaf(entries: Uint8Array, count: number): void {
    const page = leafPage(entries);
    const totals = { length: page.length, count, bytes: entries.length, bytesBelow: 0 };
    this.#append(0, childOf(this.#separator, this.#emit(page), totals));
  }

  #finishInner(level: number): void {
    const { node, separator } = this.#levels[level]!;
    this.#append(level + 1, childOf(separator, this.#emit(node.encode()), node));
  }

  #append(level: number, child: Child): void {
    const last = this.#levels[level]?.node;
    if (last !== undefined) {
      last.splice(last.size, 0, [child]);
      if (!isOversized(last, this.#source.pageBytes)) return;
      last.splice(last.size - 1, 1, []);
      this.#finishInner(level);
    }
    const node = new Inner(level + 1);
    node.splice(0, 0, [childOf('', child.page, child)]);
    this.#levels[level] = { node, separator: child.separator };
  }

  #emit(bytes: Uint8Array): PageName {
    const name = this.#source.nameOf(bytes);
    this.#onPage({ name, bytes });
    return name;
  }
}

function leafPage(entries: Uint8Array): Uint8Array {
  const page = new Uint8Array(HEIGHT_BYTES + entries.length);
  page.set(entries, HEIGHT_BYTES);
  return page;
}
