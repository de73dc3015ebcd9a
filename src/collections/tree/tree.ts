/**
 * The contents of a paged collection, as an immutable value: a top node for each section. A tree is *edited*, with drafts below
 * its tops, or *stored*, with an encoded root. Its *fresh* pages have names, but its source may not have them yet.
 */
import { assert } from '../../base/errors.ts';
import { spend, spendOnScan } from '../../base/work-meter.ts';
import type { SectionShape } from '../section-editor.ts';
import { malformed, plain } from '../strings.ts';
import { Appender } from './appender.ts';
import { childOf, Inner } from './inner.ts';
import { Leaf } from './leaf.ts';
import type { Node } from './node.ts';
import { decodeNode, NodeReader, type PagesByName } from './node-reader.ts';
import type { NamedPage, PageName, PageSource } from './page-source.ts';
import { encodeRoot, isPacked, PACKED_PAGE_BYTES, pack, rootLength, topPages, unpack } from './root.ts';
import { TreeEntries } from './tree-entries.ts';

interface Context {
  /** That of the collection's type. */
  readonly code: number;
  readonly shapes: readonly SectionShape[];
  readonly source: PageSource | undefined;
}

interface Fresh {
  readonly pages: PagesByName;
  readonly bytes: number;
}

const NAME_STEPS = 100;
const NO_FRESH: Fresh = { pages: new Map(), bytes: 0 };

export class Tree {
  readonly #context: Context;
  readonly #fresh: Fresh;
  readonly #root: Uint8Array | undefined;
  #tops: readonly Node[] | undefined;
  #ownBytes: number | undefined;

  private constructor(context: Context, fresh: Fresh, root: Uint8Array | undefined, tops?: readonly Node[]) {
    this.#context = context;
    this.#fresh = fresh;
    this.#root = root;
    this.#tops = tops;
  }

  /** Copies what it keeps of `bytes`, a root or a packed tree. */
  static decode(bytes: Uint8Array, shapes: readonly SectionShape[]): Tree {
    const context = { code: bytes[0]!, shapes, source: undefined };
    if (!isPacked(bytes)) return new Tree(context, NO_FRESH, plain(Buffer.from(bytes)));
    const { root, pages } = unpack(bytes);
    return new Tree(context, freshOf(pages), root);
  }

  /** @param runs the encoded entries of each section, in any number of runs. */
  static build(
    context: Context & { readonly source: PageSource },
    runs: readonly Iterable<Uint8Array>[],
  ): Tree {
    const pages = new Map<PageName, Uint8Array>();
    const tops = context.shapes.map((shape, i) => {
      const appender = new Appender(shape, context.source, ({ name, bytes }) => pages.set(name, bytes));
      for (const run of runs[i]!) appender.add(run);
      return appender.finish();
    });
    return new Tree(context, freshOf(pages), encodeRoot(context.code, tops));
  }

  get source(): PageSource | undefined {
    return this.#context.source;
  }

  /** @throws KvError if the root is malformed. */
  get tops(): readonly Node[] {
    if (this.#tops === undefined) {
      const { shapes } = this.#context;
      const pages = topPages(this.root);
      if (pages.length !== shapes.length) throw malformed('a root has the wrong number of sections');
      this.#tops = pages.map((page, i) => decodeNode(page, shapes[i]!.width));
    }
    return this.#tops;
  }

  get root(): Uint8Array {
    assert(this.#root !== undefined, 'an edited tree is stored before it is written');
    return this.#root;
  }

  get freshPages(): NamedPage[] {
    const pages: NamedPage[] = [];
    for (const [name, bytes] of this.freshPagesByName) pages.push({ name, bytes });
    return pages;
  }

  get freshPagesByName(): PagesByName {
    assert(this.#root !== undefined, 'an edited tree is stored before its pages are sent');
    return this.#fresh.pages;
  }

  /** That of an edited tree still includes the fresh pages that its edits have replaced. */
  get freshBytes(): number {
    this.#ownBytes ??=
      this.#root?.length ?? this.tops.reduce((sum, top) => sum + top.draftBytesBelow, rootLength(this.tops));
    return this.#ownBytes + this.#fresh.bytes;
  }

  /** An unbound tree belongs to the key that it is used with. */
  belongsTo(source: PageSource): boolean {
    return this.source === undefined || this.source.keyId === source.keyId;
  }

  bind(source: PageSource): Tree {
    if (source === this.source) return this;
    assert(this.belongsTo(source), 'the tree of another key is adopted first');
    const { code, shapes } = this.#context;
    return new Tree({ code, shapes, source }, this.#fresh, this.#root, this.#tops);
  }

  /** The same pages under new names, for another key. The leaves share their bytes. @throws PagesMissing, or KvError */
  copyFor(source: PageSource): Tree {
    spendOnScan(this.tops.reduce((sum, top) => sum + top.bytesBelow, 0));
    const readers = this.tops.map((top, section) => {
      const reader = this.#readerOf(section);
      new TreeEntries(top, this.#context.shapes[section]!, reader).prefetchRange(0, top.count);
      return reader;
    });
    const pages = new Map<PageName, Uint8Array>();
    const copyBelow = (node: Node, reader: NodeReader): Node => {
      if (!(node instanceof Inner)) return node;
      const copy = new Inner(node.height);
      for (let i = 0; i < node.size; i++) {
        spend(NAME_STEPS);
        const child = node.height === 1 ? reader.pageOf(node, i) : reader.child(node, i);
        reader.requireAll();
        const page = child instanceof Uint8Array ? child : copyBelow(child!, reader).encode();
        const [name, item] = [source.nameOf(page), node.itemAt(i)];
        pages.set(name, page);
        copy.splice(i, 0, [childOf(item.separator, name, item)]);
      }
      return copy;
    };
    const tops = this.tops.map((top, section) => copyBelow(top, readers[section]!));
    return new Tree({ ...this.#context, source }, freshOf(pages), encodeRoot(this.#context.code, tops));
  }

  open(section: number): TreeEntries {
    return new TreeEntries(this.tops[section]!, this.#context.shapes[section]!, this.#readerOf(section));
  }

  withFresh(pages: readonly NamedPage[]): Tree {
    const byName = new Map(pages.map(({ name, bytes }) => [name, bytes]));
    return new Tree(this.#context, freshOf(byName), this.root);
  }

  withTops(tops: readonly Node[]): Tree {
    return new Tree(this.#context, this.#fresh, undefined, tops);
  }

  /** Drops the last sections, or adds empty ones. */
  reshape(code: number, shapes: readonly SectionShape[]): Tree {
    const tops = shapes.map(({ width }, i) => this.tops[i] ?? new Leaf(width));
    return new Tree({ code, shapes, source: this.source }, this.#fresh, undefined, tops);
  }

  /** Encodes and names the drafts of a bound tree. */
  store(): Tree {
    if (this.#root !== undefined) return this;
    const pages = new Map<PageName, Uint8Array>();
    const tops = this.tops.map((top) => this.#storeBelow(top, pages));
    return new Tree(this.#context, freshOf(pages), encodeRoot(this.#context.code, tops));
  }

  pack(): Uint8Array {
    return this.#fresh.bytes === 0 ? this.root : pack(this.root, this.#fresh.pages);
  }

  #readerOf(section: number): NodeReader {
    return new NodeReader(this.source, this.#fresh.pages, this.#context.shapes[section]!.width);
  }

  /** Adds the drafts and fresh pages below the node to `pages`. @returns the node without drafts. */
  #storeBelow(node: Node, pages: Map<PageName, Uint8Array>): Node {
    if (!(node instanceof Inner)) return node;
    if (this.#fresh.bytes > 0) this.#keepFreshBelow(node, pages);
    return node.withoutDrafts((draft) => {
      const page = this.#storeBelow(draft, pages).encode();
      const name = this.source!.nameOf(page);
      pages.set(name, page);
      return name;
    });
  }

  /** An older page cannot refer to a fresh one, so it need not be read. */
  #keepFreshBelow(node: Inner, pages: Map<PageName, Uint8Array>): void {
    for (let i = 0; i < node.size; i++) {
      const name = node.pageAt(i);
      if (typeof name !== 'string') continue;
      const page = this.#fresh.pages.get(name);
      if (page === undefined) continue;
      if (node.height > 1) this.#keepFreshBelow(Inner.decode(page), pages);
      pages.set(name, page);
    }
  }
}

function freshOf(pages: PagesByName): Fresh {
  let bytes = 0;
  for (const page of pages.values()) bytes += PACKED_PAGE_BYTES + page.length;
  return { pages, bytes };
}
