/** Opens the pages that one command reads in one section. It counts their memory, and collects those that are missing or planned. */
import { assert, definite } from '../../base/errors.ts';
import { holdScratch, isScratchCounted, releaseScratch, STRING_BYTES } from '../../base/scratch-memory.ts';
import { spend, spendOnCopy, spendOnScan } from '../../base/work-meter.ts';
import type { Width } from '../section-editor.ts';
import { malformed } from '../strings.ts';
import { Inner } from './inner.ts';
import { Leaf } from './leaf.ts';
import type { Node } from './node.ts';
import { type PageName, type PageRef, type PageSource, PagesMissing, type ReadAhead } from './page-source.ts';
import { ReadPlan } from './read-plan.ts';

/** The most bytes of leaves that a command may keep if its memory is not counted. */
const READ_BYTES_MAX = 32 * 1024 * 1024;
/** Opened pages are dropped above the first size. Below the second, that is not worth opening some of them again. */
const OPENED_BYTES_MAX = 16 * 1024 * 1024;
const OPENED_BYTES_MIN = 64 * 1024;
/** The objects of an opened page, and the offset of each item. */
const NODE_BYTES = 400;
const ITEM_BYTES = 8;
const READ_AHEAD_BYTES_MAX = 256 * 1024;
const OPEN_STEPS = 100;
const STEPS_PER_ITEM = 2;

export type PagesByName = ReadonlyMap<PageName, Uint8Array>;

export class NodeReader {
  readonly #source: PageSource | undefined;
  readonly #fresh: PagesByName;
  readonly #width: Width;
  /** Null for a missing page. Most edits in a batch meet only drafts, and need no map. */
  #opened: Map<PageName, Node | null> | undefined;
  readonly #missing: PageRef[] = [];
  #plan: ReadPlan | undefined;
  #leafBytes = 0;
  #decodedBytes = 0;
  /** What it holds for opened pages, and for the strings that were decoded from them. */
  #openedBytes = 0;
  #stringBytes = 0;

  /** @param fresh pages that `source` may not have yet. */
  constructor(source: PageSource | undefined, fresh: PagesByName, width: Width) {
    this.#source = source;
    this.#fresh = fresh;
    this.#width = width;
  }

  get source(): PageSource {
    assert(this.#source !== undefined, 'a tree is bound to a source before its pages are used');
    return this.#source;
  }

  /** Whether the source waits for pages. A prefetch then plans its pages, instead of reporting them as missing. */
  get blocks(): boolean {
    return this.#source?.wouldBlock !== undefined;
  }

  /** Tells a blocking source that the command will read this child, after those that it has planned so far. @throws KvError */
  plan(parent: Inner, index: number): void {
    const name = parent.pageAt(index);
    if (typeof name !== 'string' || this.#fresh.has(name)) return;
    this.#plan ??= new ReadPlan();
    this.#plan.add(refAt(parent, index, name));
  }

  get plannedCount(): number {
    return this.#plan?.count ?? 0;
  }

  /** Forgets the pages that were planned after the first `count`. */
  cutPlan(count: number): void {
    this.#plan?.cut(count);
  }

  /** Undefined if the page is missing, and then the caller must end with {@link requireAll}. @throws KvError */
  child(parent: Inner, index: number): Node | undefined {
    const name = parent.pageAt(index);
    if (typeof name !== 'string') return name;
    const known = this.#opened?.get(name);
    if (known !== undefined) return known ?? undefined;
    const ref = refAt(parent, index, name);
    if (ref.height === 0) this.#leafBytes += ref.length;
    requireReadable(this.#leafBytes);
    if (this.#openedBytes > OPENED_BYTES_MAX && this.#missing.length === 0) this.#dropOpened();
    const node = this.#open(ref, parent.countAt(index));
    if (node === undefined) this.#missing.push(ref);
    else {
      const bytes = NODE_BYTES + node.length + node.size * ITEM_BYTES;
      holdScratch(bytes);
      this.#openedBytes += bytes;
    }
    this.#opened ??= new Map();
    this.#opened.set(name, node ?? null);
    return node;
  }

  /** {@link child} without decoding or keeping the page. */
  pageOf(parent: Inner, index: number): Uint8Array | Node | undefined {
    const name = parent.pageAt(index);
    if (typeof name !== 'string') return name;
    const ref = refAt(parent, index, name);
    spend(OPEN_STEPS);
    spendOnCopy(ref.length);
    const page = this.#fresh.get(name) ?? this.source.get(ref, this.#plan);
    if (page === undefined) this.#missing.push(ref);
    return page;
  }

  /** For work that is not worth a load. */
  childIfPresent(parent: Inner, index: number): Node | undefined {
    const name = parent.pageAt(index);
    if (typeof name !== 'string') return name;
    const opened = this.#opened?.get(name);
    if (opened) return opened;
    const ref = refAt(parent, index, name);
    if (!this.#fresh.has(name) && this.source.wouldBlock?.(ref)) return undefined;
    return this.#open(ref, parent.countAt(index));
  }

  /** Pays for strings. HMGET could copy one element without end, whereas a pop decodes each at most twice. @throws KvError */
  onDecoded(count: number, bytes: number): void {
    spendOnScan(bytes);
    this.#decodedBytes += bytes;
    requireReadable(this.#decodedBytes / 2);
    holdScratch(bytes + count * STRING_BYTES);
    this.#stringBytes += bytes + count * STRING_BYTES;
  }

  /** The caller no longer uses the strings that were decoded, nor the plan. */
  forgetReads(): void {
    this.cutPlan(0);
    releaseScratch(this.#stringBytes);
    this.#stringBytes = this.#decodedBytes = this.#leafBytes = 0;
    if (this.#openedBytes > OPENED_BYTES_MIN) this.#dropOpened();
  }

  /** @throws PagesMissing with every page that {@link child} has lacked. */
  requireAll(readAhead?: ReadAhead): void {
    if (this.#missing.length === 0) return;
    this.#dropOpened();
    this.#leafBytes = 0;
    throw new PagesMissing(this.source, this.#missing.splice(0), readAhead);
  }

  /** The missing children with the first or last `count` entries, up to a moderate size. */
  missingAtEnd(parent: Inner, isFirst: boolean, count: number): PageRef[] {
    const refs: PageRef[] = [];
    for (let i = 0, left = count, bytes = 0; i < parent.size && left > 0; i++) {
      const index = isFirst ? i : parent.size - 1 - i;
      left -= parent.countAt(index);
      bytes += parent.lengthAt(index);
      if (bytes > READ_AHEAD_BYTES_MAX) break;
      const name = parent.pageAt(index);
      if (typeof name === 'string' && !this.#fresh.has(name)) refs.push(refAt(parent, index, name));
    }
    return refs.filter((ref) => this.source.get(ref) === undefined);
  }

  #dropOpened(): void {
    releaseScratch(this.#openedBytes);
    this.#openedBytes = 0;
    this.#opened = undefined;
  }

  #open(ref: PageRef, count: number): Node | undefined {
    spend(OPEN_STEPS);
    const page = this.#fresh.get(ref.name) ?? this.source.get(ref, this.#plan);
    if (page === undefined) return undefined;
    const node = decodeNode(page, this.#width, ref.name);
    if (node.height !== ref.height || node.count !== count || count === 0)
      throw malformed('a page differs from its reference');
    spend(node.size * STEPS_PER_ITEM);
    return node;
  }
}

/** @throws KvError if the page is malformed. */
export function decodeNode(page: Uint8Array, width: Width, name?: PageName): Node {
  return page[0] === 0 ? Leaf.decode(page, width, name) : Inner.decode(page);
}

/** @throws KvError `TOO_LARGE` */
export function requireReadable(bytes: number): void {
  if (bytes > READ_BYTES_MAX && !isScratchCounted())
    throw definite(
      'TOO_LARGE',
      `the command reads more than ${READ_BYTES_MAX} bytes of a collection; use fewer elements, or a scan`,
    );
}

function refAt(parent: Inner, index: number, name: PageName): PageRef {
  return { name, length: parent.lengthAt(index), height: parent.height - 1 };
}
