/**
 * Finds the pages that a tree does not share with its *bases*, level by level from the top. A page never changes, so
 * the same name means the same subtree.
 */
import { requireKvError } from '../../base/errors.js';
import type { PageRef } from '../../collections/tree/page-source.js';
import { childRefs, rootRefs } from '../../collections/tree/refs.js';
import type { KeyRef } from '../../ring/key-ref.js';
import type { PageStore } from '../../storage/pages/page-store.js';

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
  let [start, ourEnd, theirEnd] = [0, ours.length, theirs.length];
  // Most writes change one run of a level, so few names need hashing.
  while (start < ourEnd && start < theirEnd && ours[start]!.name === theirs[start]!.name) start++;
  for (
    ;
    start < ourEnd && start < theirEnd && ours[ourEnd - 1]!.name === theirs[theirEnd - 1]!.name;
    theirEnd--
  )
    ourEnd--;
  const dropped = new Map(theirs.slice(start, theirEnd).map((ref) => [ref.name, ref]));
  const added = ours.slice(start, ourEnd).filter(({ name }) => !dropped.delete(name));
  return { added, dropped: [...dropped.values()] };
}

/** Reading a base only saves lookups, so it stops at this many pages of a level beyond those that the tree adds. */
export const SPARE_BASE_PAGES = 64;

export interface Extension {
  readonly root: Uint8Array;
  readonly base: Uint8Array | undefined;
  /** The most added pages to look up. */
  readonly pagesMax: number;
}

/** Whether every page that a tree adds to its base is stored. Also false if that cannot be shown without waiting. */
export function hasAddedPages(
  pages: Pick<PageStore, 'has' | 'get'>,
  key: KeyRef,
  { root, base, pagesMax }: Extension,
): boolean {
  const expand = (frontier: Frontier, ref: PageRef): boolean => {
    const page = pages.get(key, ref);
    if (page !== undefined) frontier.add(childRefs(page));
    return page !== undefined;
  };
  try {
    const [tree, bases] = [new Frontier([root]), new Frontier(base === undefined ? [] : [base])];
    for (let left = pagesMax, height = Math.max(tree.height, bases.height); height >= 0; height--) {
      const { added, dropped } = differenceAt(height, tree, bases);
      left -= added.length;
      if (left < 0 || !added.every(({ name }) => pages.has(key, name))) return false;
      if (height === 0) break;
      if (!added.every((ref) => expand(tree, ref))) return false;
      for (const ref of dropped.slice(0, added.length + SPARE_BASE_PAGES)) expand(bases, ref);
    }
    return true;
  } catch (error) {
    // A peer sent a malformed tree.
    requireKvError(error);
    return false;
  }
}
