/**
 * Reads and edits one section of a paged collection: a copy-on-write B+tree whose references count their entries.
 *
 * An edit needs only the pages on its path. It merges a small node with a sibling only if that is in memory, so that a command
 * can name all its pages in advance. Readers rely on no minimum fill.
 */
import { holdScratch } from '../../base/scratch-memory.ts';
import { spend, spendOnCopy } from '../../base/work-meter.ts';
import { type Entry, requireEntrySize, type SectionEditor, type SectionShape } from '../section-editor.ts';
import { Inner } from './inner.ts';
import { Leaf } from './leaf.ts';
import type { Node } from './node.ts';
import type { NodeReader } from './node-reader.ts';
import {
  bytesBefore,
  countAtEnd,
  countKeysWithin,
  countWithin,
  leavesIn,
  type Path,
  pathNear,
  pathToKey,
  pathToRank,
  planKeys,
  planRanks,
  rankOf,
  requireLeaves,
} from './search.ts';
import { type Edge, merge, type SplitRule, shouldMerge, split, topLengthMax } from './shape.ts';

const STEPS_PER_STRING = 6;
const LEVEL_STEPS = 10;
/** To encode, name and send a page that has not been edited before. */
const NEW_PAGE_STEPS = 400;
/** A draft keeps the page that it was copied from, which may be larger. A new entry is an array of strings. */
const DRAFT_COPIES = 1.5;
const ENTRY_BYTES = 96;
/** A range of any length is read with little memory, so only its start is planned. The source then reads ahead by itself. */
const PLANNED_RANGE_BYTES = 512 * 1024;

export class TreeEntries implements SectionEditor {
  readonly #reader: NodeReader;
  readonly #shape: SectionShape;
  #top: Node;
  /** Marks the nodes that this editor has copied since it was sealed. */
  #owner: object | undefined;
  /** Until the next edit. Many commands read an entry and then write it. */
  #lastSearch: { readonly key: string; readonly path: Path<Leaf> } | undefined;
  /** The memory of the drafts that it started with, less that of the entries which it has added; and the most that it has held since. */
  #baseBytes: number;
  #heldBytes = 0;

  constructor(top: Node, shape: SectionShape, reader: NodeReader) {
    this.#top = top;
    this.#baseBytes = DRAFT_COPIES * top.draftBytesBelow;
    this.#shape = shape;
    this.#reader = reader;
  }

  get count(): number {
    return this.#top.count;
  }

  get bytes(): number {
    return this.#top.bytes;
  }

  get isChanged(): boolean {
    return this.#owner !== undefined;
  }

  /** The top node. Later edits do not affect it. */
  seal(): Node {
    this.#owner = undefined;
    return this.#top;
  }

  /** The encoding of all entries. */
  run(): Uint8Array {
    spend(this.count * this.#shape.width);
    spendOnCopy(this.bytes);
    const leaves = leavesIn(this.#reader, this.#top, 0, this.count);
    const run = Buffer.allocUnsafe(leaves.reduce((bytes, { node }) => bytes + node.bytes, 0));
    let at = 0;
    for (const { node } of leaves) at = node.writeItems(run, at);
    return run;
  }

  // By rank.

  slice(from = 0, to = this.count): string[] {
    const end = Math.min(to, this.count);
    const strings: string[] = [];
    if (from >= end) return strings;
    spend((end - from) * this.#shape.width * STEPS_PER_STRING);
    for (const { node, start } of leavesIn(this.#reader, this.#top, from, end)) {
      const first = Math.max(0, from - start);
      const last = Math.min(node.size, end - start);
      this.#reader.onDecoded((last - first) * this.#shape.width, (node.bytes * (last - first)) / node.size);
      node.collect(first, last, strings);
    }
    return strings;
  }

  /** {@link slice} for entries of two strings, without a copy of the second. */
  views(from: number, to: number): [key: string, value: Uint8Array][] {
    const entries: [string, Uint8Array][] = [];
    if (from >= to) return entries;
    spend((to - from) * STEPS_PER_STRING);
    for (const { node, start } of leavesIn(this.#reader, this.#top, from, to))
      for (let i = Math.max(0, from - start); i < Math.min(node.size, to - start); i++)
        entries.push([node.keyAt(i, node.length), node.valueBytesAt(i)]);
    return entries;
  }

  endWithin(from: number, bytesMax: number): number {
    const path = this.#locate(from);
    const bytes = bytesBefore(path) + Math.max(bytesMax, path.node.bytes);
    return this.#require(countWithin(this.#reader, this.#top, bytes));
  }

  countAtEnd(ranks: readonly [number, number], bytesMax: number, isLast: boolean): number {
    return this.#require(countAtEnd(this.#reader, this.#top, ranks, bytesMax, isLast));
  }

  prefetchRange(from: number, to: number): void {
    const end = this.#reader.blocks ? from + this.countAtEnd([from, to], PLANNED_RANGE_BYTES, false) : to;
    requireLeaves(this.#reader, this.#top, from, end);
  }

  forgetReads(): void {
    this.#reader.forgetReads();
  }

  ranksOf(key: string, from: number, to: number): number[] {
    const ranks: number[] = [];
    for (const { node, start } of leavesIn(this.#reader, this.#top, from, to))
      node.findAll(key, [Math.max(0, from - start), Math.min(node.size, to - start)], start, ranks);
    return ranks;
  }

  insertAt(rank: number, entry: Entry): void {
    this.#splice(this.#locate(rank), 0, entry);
  }

  replaceAt(rank: number, entry: Entry): void {
    this.#splice(this.#locate(rank), 1, entry);
  }

  removeRange(from: number, to: number): void {
    let left = Math.min(to, this.count) - from;
    if (left > 1) this.prefetchRanks([from, to - 1].filter((rank) => rank > 0 && rank < this.count - 1));
    while (left > 0) {
      const path = this.#locate(from, left);
      const before = this.count;
      this.#splice(path, itemsWithin(path, left));
      left -= before - this.count;
    }
  }

  prefetchRanks(ranks: readonly number[]): void {
    if (this.#reader.blocks) return planRanks(this.#reader, this.#top, ranks);
    for (const rank of ranks) pathToRank(this.#reader, this.#top, rank);
    this.#reader.requireAll();
  }

  // By key.

  get(key: string): string | undefined {
    const path = this.#search(key);
    if (!holds(path, key)) return undefined;
    if (this.#shape.width === 1) return key;
    const value = path.node.valueAt(path.index);
    this.#reader.onDecoded(1, value.length);
    return value;
  }

  put(entry: Entry): boolean {
    const path = this.#search(entry[0]!);
    const isNew = !holds(path, entry[0]!);
    if (isNew || this.#shape.width > 1) this.#splice(path, isNew ? 0 : 1, entry);
    return isNew;
  }

  delete(key: string): boolean {
    const path = this.#search(key);
    const isFound = holds(path, key);
    if (isFound) this.#splice(path, 1);
    return isFound;
  }

  countBelow(key: string): number {
    return rankOf(this.#search(key));
  }

  countKeysWithin(keys: readonly string[], bytesMax: number): number {
    return this.#require(countKeysWithin(this.#reader, this.#top, keys, bytesMax));
  }

  prefetch(keys: Iterable<string>): void {
    if (this.#reader.blocks) return planKeys(this.#reader, this.#top, keys);
    let path: Path<Leaf> | undefined;
    for (const key of keys) path = this.#find(key, path);
    this.#reader.requireAll();
  }

  #locate(rank: number, wholeMax = 0): Path {
    return this.#require(pathToRank(this.#reader, this.#top, rank, wholeMax));
  }

  #search(key: string): Path<Leaf> {
    spendOnCopy(key.length);
    if (this.#lastSearch?.key !== key)
      this.#lastSearch = { key, path: this.#require(this.#find(key, this.#lastSearch?.path)) };
    return this.#lastSearch.path;
  }

  #find(key: string, earlier: Path<Leaf> | undefined): Path<Leaf> | undefined {
    return pathNear(earlier, key) ?? pathToKey(this.#reader, this.#top, key);
  }

  #require<T>(found: T | undefined): T {
    this.#reader.requireAll();
    return found!;
  }

  /** Edits the node at the end of the path, and then each of its ancestors. */
  #splice(path: Path, removed: number, added?: Entry): void {
    if (added !== undefined) requireEntrySize(added);
    this.#lastSearch = undefined;
    const { pageBytes } = this.#reader.source;
    const rule = {
      pageBytes,
      isSorted: this.#shape.isSorted,
      edge: removed === 0 ? edgeOf(path) : undefined,
    };
    let node = this.#own(path.node);
    let lengthBefore = node.length;
    node.splice(path.index, removed, added === undefined ? [] : [added]);
    for (let at = path.parent; at !== undefined; at = at.parent) {
      const hasShrunk = node.length < lengthBefore && node.size > 0;
      const parent = this.#own(at.node);
      lengthBefore = parent.length;
      if (!hasShrunk || !this.#mergeWithSibling(parent, at.index, node, rule))
        parent.splice(at.index, 1, split(node, parent.separatorAt(at.index), rule));
      node = parent;
    }
    this.#top = node.size === 0 ? new Leaf(this.#shape.width) : this.#fitTop(node, rule);
    if (added !== undefined) this.#baseBytes -= ENTRY_BYTES;
    const growth = DRAFT_COPIES * this.#top.draftBytesBelow - this.#baseBytes - this.#heldBytes;
    if (growth <= 0) return;
    holdScratch(growth);
    this.#heldBytes += growth;
  }

  /** @param node the edited child at `index`. @returns whether it has replaced that child and a sibling. */
  #mergeWithSibling(parent: Inner, index: number, node: Node, rule: SplitRule): boolean {
    for (let other = index === 0 ? 1 : index - 1; other <= index + 1 && other < parent.size; other += 2) {
      if (!shouldMerge(node, parent.lengthAt(other), rule.pageBytes)) continue;
      const sibling = this.#reader.childIfPresent(parent, other);
      if (sibling === undefined) continue;
      const [first, left, right] = other < index ? [other, this.#own(sibling), node] : [index, node, sibling];
      spend(right.size * this.#shape.width * STEPS_PER_STRING);
      merge(left, parent.separatorAt(first + 1), right);
      parent.splice(first, 2, split(left, parent.separatorAt(first), rule));
      return true;
    }
    return false;
  }

  /** Adds levels while the top is too large for the root, and removes those that are no longer needed. */
  #fitTop(node: Node, rule: SplitRule): Node {
    if (this.#shape.staysInRoot) return node;
    let top = node;
    while (top.length > topLengthMax(top.height, rule.pageBytes)) {
      const parent = this.#own(new Inner(top.height + 1));
      parent.splice(0, 0, split(top, '', rule));
      top = parent;
    }
    while (
      top instanceof Inner &&
      top.size === 1 &&
      top.lengthAt(0) <= topLengthMax(top.height - 1, rule.pageBytes)
    ) {
      const child = this.#reader.childIfPresent(top, 0);
      if (child === undefined) break;
      top = child;
    }
    return top;
  }

  #own<N extends Node>(node: N): N {
    spend(LEVEL_STEPS);
    this.#owner ??= {};
    if (node.owner === this.#owner) return node;
    // This is more than the copy takes, so that the work limit also bounds the nodes in a transaction's undo log.
    spend(node.size + (node.owner === undefined ? NEW_PAGE_STEPS : 0));
    return node.copy(this.#owner);
  }
}

function holds({ node, index }: Path<Leaf>, key: string): boolean {
  return index < node.size && node.compare(index, key) === 0;
}

/** How many items from the path's position on have at most `countMax` entries together. */
function itemsWithin({ node, index }: Path, countMax: number): number {
  if (!(node instanceof Inner)) return Math.min(countMax, node.size - index);
  let end = index;
  for (let left = countMax; end < node.size && node.countAt(end) <= left; end++) left -= node.countAt(end);
  return end - index;
}

function edgeOf(path: Path): Edge {
  let isFirst = path.index === 0;
  let isLast = path.index === path.node.size;
  for (let at = path.parent; at !== undefined; at = at.parent) {
    isFirst &&= at.index === 0;
    isLast &&= at.index === at.node.size - 1;
  }
  return isLast ? 'last' : isFirst ? 'first' : undefined;
}
