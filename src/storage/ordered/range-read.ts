/** One bounded read of the ordered index. It visits each leaf once, however many of the ranges lie in it. */

import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { boundaryPast, type KeyRange } from '../../base/key-range.ts';
import { LIVE } from './changes.ts';
import type { Entry } from './leaf-content.ts';
import type { Leaf } from './leaf-store.ts';
import type { Leaves } from './leaves.ts';
import { Bound } from './merged-entries.ts';
import { changesOf } from './pending.ts';

export interface ReadOptions {
  readonly isReverse: boolean;
  /** Whether to list tombstones too. */
  readonly tombstones: boolean;
  /** Without `tombstones`: list them too, beyond the limit, if the read meets only a few. */
  readonly fewTombstones?: boolean | undefined;
  /** At least 1. */
  readonly limit: number;
}

export interface IndexPage {
  readonly positions: string[];
  /** Where the next read continues, which is always past this one's start. Undefined if the ranges are exhausted. */
  readonly boundary: string | undefined;
  /** Set if `fewTombstones` was granted. */
  readonly hasTombstones?: true;
}

/** A read ends after the work of this many full leaves, which takes a millisecond or two. */
const LEAVES_MAX = 24;
/** It also ends after skipping this many leaves, or with this many bytes of positions. */
const SKIPPED_MAX = 8192;
const PAGE_BYTES_MAX = 1024 * 1024;
/** With more tombstones than this, as at the head of a queue, a read with `fewTombstones` lists none. */
const FEW_TOMBSTONES_MAX = 32;
/** Each read of a leaf sorts its pending changes. Above this share of its size, a rewrite is cheaper. */
const PENDING_SHARE = 1 / 4;

export class RangeRead {
  readonly #leaves: Leaves;
  readonly #options: ReadOptions;
  /** What is left of the ranges, with the next one last. */
  readonly #ranges: KeyRange[];
  readonly #positions: string[] = [];
  /** Undefined unless few are wanted and few have been met. */
  #tombstones: Set<string> | undefined;
  #bytesLeft = PAGE_BYTES_MAX;
  #skipsLeft = SKIPPED_MAX;

  constructor(leaves: Leaves, ranges: readonly KeyRange[], options: ReadOptions) {
    this.#leaves = leaves;
    this.#options = options;
    this.#ranges = ranges.filter(({ from, to }) => from < to);
    if (!options.isReverse) this.#ranges.reverse();
    if (options.fewTombstones === true && !options.tombstones) this.#tombstones = new Set();
  }

  run(): IndexPage {
    const { positions, boundary } = this.#read();
    if (this.#tombstones === undefined) return { positions, boundary };
    const { isReverse } = this.#options;
    const passed = [...this.#tombstones].filter(
      (position) => boundary === undefined || (isReverse ? position >= boundary : position < boundary),
    );
    if (passed.length > 0) {
      positions.push(...passed);
      positions.sort((a, b) => (a < b === isReverse ? 1 : -1));
    }
    return { positions, boundary, hasTombstones: true };
  }

  /** Instead of {@link run}: the leaves that it would probably read. How many of a leaf's keys are in a range is known only if all are. */
  predictLeaves(): Leaf[] {
    const { all } = this.#leaves;
    const { isReverse, limit, tombstones } = this.#options;
    const found: Leaf[] = [];
    for (
      let keys = 0;
      this.#ranges.length > 0 && keys < limit && found.length < LEAVES_MAX && this.#skipsLeft > 0;
    ) {
      const index = this.#nextLeaf(this.#ranges.at(-1)!);
      const [leaf, end] = [all[index]!, all[index + 1]?.fence];
      const [first] = isReverse ? this.#takeFrom(leaf.fence) : this.#takeBelow(end);
      if (this.#isSkipped(leaf)) continue;
      found.push(leaf);
      if (covers(first!, leaf, end)) keys += tombstones ? leaf.count : leaf.liveCount;
    }
    return found;
  }

  #read(): IndexPage {
    const [leaves, positions] = [this.#leaves, this.#positions];
    const { isReverse } = this.#options;
    const workEnd = leaves.workBytes + LEAVES_MAX * leaves.leafBytes;
    while (this.#ranges.length > 0) {
      const range = this.#ranges.at(-1)!;
      if (this.#isFull() || leaves.workBytes >= workEnd || this.#skipsLeft <= 0)
        return { positions, boundary: isReverse ? range.to : range.from };
      if (!this.#readLeaf(this.#nextLeaf(range)))
        return { positions, boundary: boundaryPast(positions.at(-1)!, isReverse) };
    }
    return { positions, boundary: undefined };
  }

  #isFull(): boolean {
    return this.#positions.length >= this.#options.limit || this.#bytesLeft <= 0;
  }

  /** The first leaf of the range that may have keys to list, or else the last one that was skipped. */
  #nextLeaf({ from, to }: KeyRange): number {
    const leaves = this.#leaves;
    const low = leaves.indexOf(from);
    let high = leaves.indexOf(to);
    if (leaves.all[high]!.fence === to) high--;
    const [first, last, step] = this.#options.isReverse ? [high, low, -1] : [low, high, 1];
    let index = first;
    while (index !== last && this.#isSkipped(leaves.all[index]!) && --this.#skipsLeft > 0) index += step;
    return index;
  }

  /** A leaf without live keys is read only if its tombstones may still be few. */
  #isSkipped(leaf: Leaf): boolean {
    const [{ count, liveCount }, pending] = [leaf, changesOf(leaf)];
    if (this.#options.tombstones || liveCount + (pending?.liveCount ?? 0) > 0) return false;
    if (count + (pending?.count ?? 0) > FEW_TOMBSTONES_MAX) this.#tombstones = undefined;
    return this.#tombstones === undefined;
  }

  /** Returns false if the page has no room for some of the leaf's keys. */
  #readLeaf(index: number): boolean {
    const leaves = this.#leaves;
    const leaf = leaves.all[index]!;
    const end = leaves.all[index + 1]?.fence;
    const { isReverse } = this.#options;
    const ranges = isReverse ? this.#takeFrom(leaf.fence) : this.#takeBelow(end);
    if (this.#isSkipped(leaf)) return true;
    const listedBefore = this.#positions.length;
    const isDone = isReverse ? this.#listBackward(leaf, ranges) : this.#listForward(leaf, ranges);
    // Later reads skip a leaf without live keys once it is rewritten, as at the head of a queue.
    const isDead = covers(ranges[0]!, leaf, end) && this.#positions.length === listedBefore;
    if ((leaf.pending?.length ?? 0) > (isDead ? 0 : leaves.leafBytes * PENDING_SHARE)) leaves.rewrite(index);
    return isDone;
  }

  /** Consumes the ranges up to a position, and returns those that it touched in ascending order. */
  #takeBelow(end: string | undefined): KeyRange[] {
    const left = this.#ranges;
    const taken = left.splice(end === undefined ? 0 : left.findLastIndex(({ from }) => from >= end) + 1);
    const { to } = taken[0]!;
    if (end !== undefined && to > end) left.push({ from: end, to });
    return taken.reverse();
  }

  /** Like {@link #takeBelow}, in reverse. */
  #takeFrom(start: string): KeyRange[] {
    const left = this.#ranges;
    const taken = left.splice(left.findLastIndex(({ to }) => to <= start) + 1);
    const { from } = taken[0]!;
    if (from < start) left.push({ from, to: start });
    return taken;
  }

  #listForward(leaf: Leaf, ranges: readonly KeyRange[]): boolean {
    return this.#visit(leaf, ranges, ({ key, start, length }) => {
      if (this.#isFull()) return false;
      this.#positions.push(latin1(key, start, length));
      this.#bytesLeft -= length;
      return true;
    });
  }

  /** A leaf can be decoded only forward, so a first visit finds out which of its keys fit. */
  #listBackward(leaf: Leaf, ranges: readonly KeyRange[]): boolean {
    const positions = this.#positions;
    const lengths: number[] = [];
    this.#visit(leaf, ranges, ({ length }) => lengths.push(length) > 0);
    let at = positions.length + lengths.length;
    while (lengths.length > 0 && !this.#isFull()) {
      this.#bytesLeft -= lengths.pop()!;
      positions.push('');
    }
    this.#visit(leaf, ranges, ({ key, start, length }) => {
      if (--at < positions.length) positions[at] = latin1(key, start, length);
      return true;
    });
    return lengths.length === 0;
  }

  /** Passes the leaf's entries in the ranges to `onEntry`. Returns false as soon as that does. */
  #visit(leaf: Leaf, ranges: readonly KeyRange[], onEntry: (entry: Entry) => boolean): boolean {
    const { tombstones } = this.#options;
    const entries = this.#leaves.entriesOf(leaf);
    const bound = new Bound();
    let hasEntry = entries.next();
    for (const { from, to } of ranges) {
      bound.set(latin1Bytes(from));
      while (hasEntry && bound.compare(entries) < 0) hasEntry = entries.next();
      bound.set(latin1Bytes(to));
      for (; hasEntry && bound.compare(entries) < 0; hasEntry = entries.next())
        if (!tombstones && entries.state !== LIVE) this.#onTombstone(entries);
        else if (!onEntry(entries)) return false;
    }
    return true;
  }

  #onTombstone({ key, start, length }: Entry): void {
    if (this.#tombstones === undefined) return;
    this.#tombstones.add(latin1(key, start, length));
    if (this.#tombstones.size > FEW_TOMBSTONES_MAX) this.#tombstones = undefined;
  }
}

/** @param end the next leaf's fence. */
function covers({ from, to }: KeyRange, { fence }: Leaf, end: string | undefined): boolean {
  return from <= fence && end !== undefined && to >= end;
}
