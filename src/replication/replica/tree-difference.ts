/**
 * Finds the pages that a tree does not share with its *bases*, level by level from the top. A page never changes, so
 * the same name means the same subtree.
 */

import { requireKvError } from '../../base/errors.ts';
import type { PageRef } from '../../collections/tree/page-source.ts';
import { differingRefs, rootRefs } from '../../collections/tree/refs.ts';
import { topPages } from '../../collections/tree/root.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { PageStore } from '../../storage/pages/page-store.ts';

/** The references that a descent has reached, by height. The sections of a tree differ in height. */
export class Frontier {
  readonly #levels: PageRef[][] = [];

  constructor(roots: readonly Uint8Array[]) {
    for (const root of roots) this.add(rootRefs(root));
  }

  /** −1 if there are no pages. */
  get height(): number {
    return this.#levels.length - 1;
  }

  add(refs: readonly PageRef[]): void {
    for (const ref of refs) {
      while (this.#levels.length <= ref.height) this.#levels.push([]);
      this.#levels[ref.height]!.push(ref);
    }
  }

  at(height: number): readonly PageRef[] {
    return this.#levels[height] ?? [];
  }
}

/** The references of one level that only the tree has, and those that only the bases have. */
export function differenceAt(
  height: number,
  tree: Frontier,
  bases: Frontier,
): { readonly added: readonly PageRef[]; readonly dropped: readonly PageRef[] } {
  const [ours, theirs] = [tree.at(height), bases.at(height)];
  if (ours.length * theirs.length <= COMPARED_PAIRS_MAX)
    return { added: without(ours, theirs), dropped: without(theirs, ours) };
  const dropped = new Map(theirs.map((ref) => [ref.name, ref]));
  const added = ours.filter(({ name }) => !dropped.delete(name));
  return { added, dropped: [...dropped.values()] };
}

/** A map would hash each name, which costs more than this many comparisons. */
const COMPARED_PAIRS_MAX = 64;

function without(refs: readonly PageRef[], others: readonly PageRef[]): PageRef[] {
  return refs.filter(({ name }) => !others.some((other) => other.name === name));
}

/** Reading a base only saves lookups, so it stops at this many pages of a level beyond those that the tree adds. */
export const SPARE_BASE_PAGES = 64;

/** Enough for the pages of any one batch. A larger difference is checked in the background. */
const ADDED_PAGES_MAX = 4096;

interface Extension {
  readonly root: Uint8Array;
  readonly base: Uint8Array | undefined;
  readonly pagesMax?: number | undefined;
}

/** Whether every page that a tree adds to its base is stored. Also false if that cannot be shown without waiting. */
export function hasAddedPages(
  pages: Pick<PageStore, 'has' | 'get'>,
  key: KeyRef,
  { root, base, pagesMax = ADDED_PAGES_MAX }: Extension,
): boolean {
  const [tree, bases] = [new Frontier([]), new Frontier([])];
  const read = (refs: readonly PageRef[]) => refs.map((ref) => pages.get(key, ref));
  const expand = (ours: (Uint8Array | undefined)[], theirs: (Uint8Array | undefined)[]): void => {
    for (let i = 0; i < ours.length || i < theirs.length; i++) {
      const [added, dropped] = differingRefs(ours[i], theirs[i]);
      tree.add(added);
      bases.add(dropped);
    }
  };
  try {
    expand(topPages(root), base === undefined ? [] : topPages(base));
    for (let left = pagesMax, height = Math.max(tree.height, bases.height); height >= 0; height--) {
      const { added, dropped } = differenceAt(height, tree, bases);
      left -= added.length;
      if (left < 0 || !added.every(({ name }) => pages.has(key, name))) return false;
      if (height === 0) break;
      const parents = read(added);
      if (parents.includes(undefined)) return false;
      expand(parents, read(dropped.slice(0, added.length + Math.min(left, SPARE_BASE_PAGES))));
    }
    return true;
  } catch (error) {
    // A peer sent a malformed tree.
    requireKvError(error);
    return false;
  }
}
