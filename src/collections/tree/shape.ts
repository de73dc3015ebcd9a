/**
 * When nodes split and merge, and how their keys are separated. Only writers depend on the page size.
 *
 * A *separator* is above all keys to its left, and not above any to its right. One of {@link SEPARATOR_BYTES_MAX} may have been
 * cut off, so that long keys cannot enlarge inner pages. Keys that begin with such a separator can be on either side of it.
 */
import { type Child, childOf, Inner } from './inner.ts';
import { Leaf } from './leaf.ts';
import type { Node } from './node.ts';

export const SEPARATOR_BYTES_MAX = 512;

/** With these minimums, neither tiny pages nor long separators keep a tree from branching. */
const INNER_BYTES_MIN = 128;
const SPLIT_CHILDREN_MIN = 4;

/** The end of a section at which an entry is added. More are likely to follow, so a split leaves the old page full. */
export type Edge = 'first' | 'last' | undefined;

export interface SplitRule {
  readonly pageBytes: number;
  readonly isSorted: boolean;
  readonly edge: Edge;
}

/** The shortest prefix of `right` that is above `left`. If they were cut off to the same string, it is that string. */
export function separatorBetween(left: string, right: string): string {
  let common = 0;
  while (common < left.length && left.charCodeAt(common) === right.charCodeAt(common)) common++;
  return right.slice(0, common + 1);
}

export function isOversized({ height, length, size }: Node, pageBytes: number): boolean {
  return length > lengthMax(height, pageBytes) && size >= (height === 0 ? 2 : SPLIT_CHILDREN_MIN);
}

/** The most that a node in the root may have. Every read of the key carries the root, so it is half a page. */
export function topLengthMax(height: number, pageBytes: number): number {
  return lengthMax(height, pageBytes >>> 1);
}

/** The result leaves room, so that it does not split again at once. */
export function shouldMerge({ height, length }: Node, siblingLength: number, pageBytes: number): boolean {
  return 4 * (length + siblingLength) <= 3 * lengthMax(height, pageBytes);
}

/** The children that stand for an edited node in its parent: none if it is empty, and several if it is oversized. */
export function split(node: Node, separator: string, rule: SplitRule): Child[] {
  if (node.size === 0) return [];
  if (!isOversized(node, rule.pageBytes))
    return [childOf(separator, (node instanceof Leaf && node.unchangedName()) || node, node)];
  const at = splitIndex(node, rule.edge);
  const [left, right] = [node.slice(0, at), node.slice(at, node.size)];
  if (right instanceof Inner) setSeparator(right, 0, '');
  const evenly = { ...rule, edge: undefined };
  return [
    ...split(left, separator, evenly),
    ...split(right, rule.isSorted ? separatorAt(node, at) : '', evenly),
  ];
}

/** Appends the items of `right` to `left`. @param separator the one between them in their parent. */
export function merge(left: Node, separator: string, right: Node): void {
  const { size } = left;
  left.splice(
    size,
    0,
    Array.from({ length: right.size }, (_, i) => right.itemAt(i)),
  );
  if (left instanceof Inner) setSeparator(left, size, separator);
}

function lengthMax(height: number, pageBytes: number): number {
  return height === 0 ? pageBytes : Math.max(pageBytes, INNER_BYTES_MIN);
}

function splitIndex(node: Node, edge: Edge): number {
  if (edge !== undefined) return edge === 'first' ? 1 : node.size - 1;
  return node instanceof Leaf ? node.middle() : node.size >>> 1;
}

function separatorAt(node: Node, index: number): string {
  if (!(node instanceof Leaf)) return (node as Inner).separatorAt(index);
  return separatorBetween(node.keyAt(index - 1, SEPARATOR_BYTES_MAX), node.keyAt(index, SEPARATOR_BYTES_MAX));
}

function setSeparator(node: Inner, index: number, separator: string): void {
  const child = node.itemAt(index);
  node.splice(index, 1, [childOf(separator, child.page, child)]);
}
