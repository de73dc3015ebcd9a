/** Finds entries in a tree, by key or by rank. A search that returns undefined has left a missing page with its reader. */
import { SCANNED_BYTES_PER_STEP, spend } from '../../base/work-meter.ts';
import { Inner } from './inner.ts';
import type { Leaf } from './leaf.ts';
import type { Node } from './node.ts';
import { type NodeReader, requireReadable } from './node-reader.ts';
import type { ReadAhead } from './page-source.ts';
import { SEPARATOR_BYTES_MAX } from './shape.ts';

/** A position in a node, linked to the node's own position. In a leaf, the index may equal the size. */
export interface Path<N extends Node = Node> {
  readonly node: N;
  readonly index: number;
  readonly parent: Path<Inner> | undefined;
}

/** A node, and the rank of its first entry. */
interface Placed<N extends Node> {
  readonly node: N;
  readonly start: number;
}

/** @param start the rank of the child's first entry. */
type VisitChild = (parent: Inner, index: number, start: number) => void;

const LEVEL_STEPS = 15;
/** The searches that are planned together. */
const PLANNED_KEYS_MAX = 4096;
/** The same for the children in a range. With pages of the default size, they fill one fetch. */
const PLANNED_CHILDREN_MAX = 256;

/** The position of the entry with this key, or where it belongs. */
export function pathToKey(reader: NodeReader, top: Node, key: string): Path<Leaf> | undefined {
  spend((top.height + 1) * LEVEL_STEPS + key.length / SCANNED_BYTES_PER_STEP);
  let parent: Path<Inner> | undefined;
  let node: Node | undefined = top;
  while (node instanceof Inner) {
    const index = childIndexOf(reader, node, key);
    if (index === undefined) return undefined;
    parent = { node, index, parent };
    node = reader.child(node, index);
  }
  const leaf = node as Leaf | undefined;
  return leaf && { node: leaf, index: leaf.search(key), parent };
}

/** {@link pathToKey} for a key within the leaf of an earlier search, as most of a sorted series are. Otherwise undefined. */
export function pathNear(earlier: Path<Leaf> | undefined, key: string): Path<Leaf> | undefined {
  if (earlier === undefined) return undefined;
  const { node, parent } = earlier;
  if (node.size === 0 || node.compare(node.size - 1, key) < 0 || node.compare(0, key) > 0) return undefined;
  spend(LEVEL_STEPS + key.length / SCANNED_BYTES_PER_STEP);
  return { node, index: node.search(key), parent };
}

/**
 * @param rank from 0 to the number of entries.
 * @param wholeMax the path ends above the leaves, at a child that begins with this rank, if that has at most so many entries.
 */
export function pathToRank(reader: NodeReader, top: Node, rank: number, wholeMax = 0): Path | undefined {
  spend((top.height + 1) * LEVEL_STEPS);
  let parent: Path<Inner> | undefined;
  let node: Node | undefined = top;
  let offset = rank;
  while (node instanceof Inner) {
    const { index, start } = childWithRank(node, offset);
    offset -= start;
    parent = { node, index, parent };
    if (offset === 0 && wholeMax > 0 && node.countAt(index) <= wholeMax) return parent;
    node = reader.child(node, index);
  }
  return node && { node, index: offset, parent };
}

/** Plans the pages on the paths to these keys, for a blocking source. It reads the inner pages, and no leaf. */
export function planKeys(reader: NodeReader, top: Node, keys: Iterable<string>): void {
  const route = (node: Inner, key: string) => ({ index: childIndexOf(reader, node, key)!, target: key });
  const batch: string[] = [];
  for (const key of keys)
    if (batch.push(key) === PLANNED_KEYS_MAX) planPaths(reader, top, batch.splice(0), route);
  planPaths(reader, top, batch, route);
}

/** {@link planKeys} for ranks. */
export function planRanks(reader: NodeReader, top: Node, ranks: readonly number[]): void {
  for (let at = 0; at < ranks.length; at += PLANNED_KEYS_MAX)
    planPaths(reader, top, ranks.slice(at, at + PLANNED_KEYS_MAX), (node, rank) => {
      const { index, start } = childWithRank(node, rank);
      return { index, target: rank - start };
    });
}

/**
 * Plans a whole level before it opens any page of it, so that those are loaded together too. It spends no steps on the searches:
 * the command repeats each of them, and pays then.
 * @param route finds the child for a target, and what to look for in that child.
 */
function planPaths<T>(
  reader: NodeReader,
  top: Node,
  targets: readonly T[],
  route: (node: Inner, target: T) => { readonly index: number; readonly target: T },
): void {
  let level = targets.map((target) => ({ node: top, target }));
  for (let height = top.height; height > 0; height--) {
    const steps = level.map(({ node, target }) => ({
      parent: node as Inner,
      ...route(node as Inner, target),
    }));
    for (const { parent, index } of steps) reader.plan(parent, index);
    if (height > 1)
      level = steps.map(({ parent, index, target }) => ({ node: reader.child(parent, index)!, target }));
  }
}

export function rankOf(path: Path<Leaf>): number {
  let rank = path.index;
  for (let at = path.parent; at !== undefined; at = at.parent) {
    spend(at.index);
    for (let i = 0; i < at.index; i++) rank += at.node.countAt(i);
  }
  return rank;
}

/** The size of the entries in all leaves before that of the path. */
export function bytesBefore(path: Path): number {
  let bytes = 0;
  for (let at = path.parent; at !== undefined; at = at.parent)
    for (let i = 0; i < at.index; i++) bytes += at.node.bytesAt(i);
  return bytes;
}

/** The number of entries in the first leaves that have at most `bytesMax` together. It reads no leaf. */
export function countWithin(reader: NodeReader, top: Node, bytesMax: number): number | undefined {
  if (top.bytes <= bytesMax) return top.count;
  let [count, left] = [0, bytesMax];
  let node: Node | undefined = top;
  while (node instanceof Inner) {
    let index = 0;
    for (; index < node.size - 1 && node.bytesAt(index) <= left; index++) {
      left -= node.bytesAt(index);
      count += node.countAt(index);
    }
    if (node.height === 1) break;
    node = reader.child(node, index);
  }
  return node && count;
}

/** How many of the first keys lie in leaves that have at most `bytesMax` together: at least one. The result is wrong if a page is missing. */
export function countKeysWithin(
  reader: NodeReader,
  top: Node,
  keys: readonly string[],
  bytesMax: number,
): number {
  if (top.bytes <= bytesMax) return keys.length;
  const leaves = new Set<unknown>();
  let bytes = 0;
  for (const [count, key] of keys.entries()) {
    spend(top.height * LEVEL_STEPS + key.length / SCANNED_BYTES_PER_STEP);
    for (let node: Node | undefined = top; node instanceof Inner;) {
      const index = childIndexOf(reader, node, key);
      if (index === undefined) return count;
      if (node.height === 1) {
        const leaf = node.pageAt(index);
        if (!leaves.has(leaf)) bytes += node.bytesAt(index);
        leaves.add(leaf);
        break;
      }
      node = reader.child(node, index);
    }
    if (bytes > bytesMax) return Math.max(1, count);
  }
  return keys.length;
}

/**
 * Counts the entries at one end of the ranks [from, to) whose leaves have at most `bytesMax` together. The outermost leaf always
 * counts, so a caller that works in chunks makes progress.
 *
 * It walks inwards from that end, using the counts and sizes that inner pages store for their children, and reads no leaf. If an inner
 * page is missing, the result is only an estimate.
 * @param isLast whether to count backwards from `to`, instead of forwards from `from`.
 */
export function countAtEnd(
  reader: NodeReader,
  top: Node,
  [from, to]: readonly [number, number],
  bytesMax: number,
  isLast: boolean,
): number {
  if (!(top instanceof Inner) || top.bytes <= bytesMax || to - from < 2) return to - from;
  let [count, left] = [0, bytesMax];
  const visit = (node: Inner, nodeStart: number): void => {
    spend(LEVEL_STEPS);
    // Start at the child with the range's last entry in this node if counting backwards, and otherwise its first.
    const outermost = isLast ? Math.min(node.count, to - nodeStart) - 1 : Math.max(0, from - nodeStart);
    let { index, start } = childWithRank(node, outermost);
    for (start += nodeStart; ; index += isLast ? -1 : 1) {
      const [size, bytes] = [node.countAt(index), node.bytesAt(index)];
      const covered = Math.min(to, start + size) - Math.max(from, start);
      // A leaf is never split. A subtree is opened only if it extends beyond the range, or does not fit in the remaining bytes.
      const isTakenWhole = node.height === 1 || (covered === size && bytes <= left);
      const child = isTakenWhole ? undefined : reader.child(node, index);
      if (child !== undefined) visit(child as Inner, start);
      else {
        left -= isTakenWhole ? bytes : (bytes * covered) / size;
        if (left >= 0 || count === 0) count += covered;
      }
      // Stop when the bytes are spent, the range is counted, or this node has no further child in the walk's direction.
      if (left < 0 || count === to - from || index === (isLast ? 0 : node.size - 1)) return;
      // `start` is the rank of a child's first entry, so a step backwards subtracts the count of the previous child.
      start += isLast ? -node.countAt(index - 1) : size;
    }
  };
  visit(top, 0);
  return count;
}

/**
 * The leaves with the ranks in [from, to).
 * @throws PagesMissing for a whole level at a time, or KvError `TOO_LARGE` as soon as a level shows that there are too many.
 */
export function leavesIn(reader: NodeReader, top: Node, from: number, to: number): Placed<Leaf>[] {
  return descend(reader, top, [from, to], true);
}

/** Like {@link leavesIn}, but it only makes sure that they can be read. For a blocking source, it plans them. */
export function requireLeaves(reader: NodeReader, top: Node, from: number, to: number): void {
  descend(reader, top, [from, to], false);
}

function descend(
  reader: NodeReader,
  top: Node,
  ranks: readonly [number, number],
  opensLeaves: boolean,
): Placed<Leaf>[] {
  let level: Placed<Node>[] = [{ node: top, start: 0 }];
  for (let height = top.height; height > 0; height--) {
    const parents = level as Placed<Inner>[];
    const below: Placed<Node>[] = [];
    spend(parents.length * LEVEL_STEPS);
    const open: VisitChild = (node, i, start) => {
      const child = reader.child(node, i);
      if (child !== undefined) below.push({ node: child, start });
    };
    if (height === 1 && !opensLeaves)
      forEachChild(parents, ranks, (node, i) =>
        reader.blocks ? reader.plan(node, i) : reader.pageOf(node, i),
      );
    else if (reader.blocks && ranks[1] - ranks[0] > 1) openPlanned(reader, parents, ranks, open);
    else forEachChild(parents, ranks, open);
    reader.requireAll(readAheadOf(reader, parents, ranks, top.count));
    level = below;
  }
  return level as Placed<Leaf>[];
}

/** {@link forEachChild} for a blocking source. It plans the children batch by batch, so that the plan of a long range stays small. */
function openPlanned(
  reader: NodeReader,
  parents: readonly Placed<Inner>[],
  ranks: readonly [number, number],
  open: VisitChild,
): void {
  const batch: Parameters<VisitChild>[] = [];
  const openBatch = (): void => {
    const before = reader.plannedCount;
    for (const [parent, index] of batch) reader.plan(parent, index);
    for (const child of batch.splice(0)) open(...child);
    reader.cutPlan(before);
  };
  forEachChild(parents, ranks, (...child) => {
    if (batch.push(child) === PLANNED_CHILDREN_MAX) openBatch();
  });
  openBatch();
}

/** Visits the children with entries in [from, to). @throws KvError `TOO_LARGE` */
function forEachChild(
  parents: readonly Placed<Inner>[],
  [from, to]: readonly [number, number],
  visit: VisitChild,
): void {
  let coveredBytes = 0;
  for (const { node, start: nodeStart } of parents) {
    const first = childWithRank(node, Math.max(0, from - nodeStart));
    for (let i = first.index, start = nodeStart + first.start; i < node.size && start < to; i++) {
      const end = start + node.countAt(i);
      if (start >= from && end <= to) coveredBytes += node.bytesAt(i);
      requireReadable(coveredBytes);
      visit(node, i, start);
      start = end;
    }
  }
}

function readAheadOf(
  reader: NodeReader,
  level: readonly Placed<Inner>[],
  [from, to]: readonly [number, number],
  count: number,
): ReadAhead | undefined {
  if (from > 0 && to < count) return undefined;
  return (pops) => reader.missingAtEnd(level.at(from === 0 ? 0 : -1)!.node, from === 0, pops * (to - from));
}

/** Counts from the nearer end, so that both ends of a list are found at once. */
function childWithRank(node: Inner, rank: number): { index: number; start: number } {
  let index = 0;
  let start = 0;
  if (2 * rank < node.count) {
    for (let end = node.countAt(0); end <= rank; end += node.countAt(++index)) start = end;
  } else {
    index = node.size - 1;
    for (start = node.count - node.countAt(index); start > rank;) start -= node.countAt(--index);
  }
  return { index, start };
}

function childIndexOf(reader: NodeReader, node: Inner, key: string): number | undefined {
  let index = 0;
  for (let last = node.size - 1; index < last;) {
    const middle = (index + last + 1) >>> 1;
    const order = isUndecided(node, middle, key)
      ? compareFirstKey(reader, node, middle, key)
      : node.compare(middle, key);
    if (order === undefined) return undefined;
    if (order <= 0) index = middle;
    else last = middle - 1;
  }
  return index;
}

/** Whether the key begins with a separator that may have been cut off. */
function isUndecided(node: Inner, index: number, key: string): boolean {
  return (
    key.length >= SEPARATOR_BYTES_MAX &&
    node.separatorLengthAt(index) === SEPARATOR_BYTES_MAX &&
    key.startsWith(node.separatorAt(index))
  );
}

function compareFirstKey(reader: NodeReader, parent: Inner, index: number, key: string): number | undefined {
  spend(parent.height * LEVEL_STEPS + key.length / SCANNED_BYTES_PER_STEP);
  let node = reader.child(parent, index);
  while (node instanceof Inner) node = reader.child(node, 0);
  return node?.compare(0, key);
}
