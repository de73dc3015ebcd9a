/**
 * The pages of each key's last saved tree, so that an increment copies only those that the chain lacks. A chain that holds a page
 * holds all pages below it. Forgetting a tree is always safe, and costs a copy.
 */
import { RecencyMap } from '../../../src/base/recency-map.ts';
import type { PageName } from '../../../src/collections/tree/page-source.ts';

/** The children of each page of a tree. */
export type TreeShape = Map<PageName, readonly PageName[]>;

/** About 100 MB of memory, for 2 GB of paged values. */
const PAGES_MAX = 1_000_000;
/** What a key costs, in pages. */
const KEY_PAGES = 4;
const KEY_BYTES_PER_PAGE = 100;

export class SavedTrees {
  readonly #shapes = new RecencyMap<string, TreeShape>();
  #pages = 0;

  /** @param keyId the key in Latin-1. */
  get(keyId: string): TreeShape | undefined {
    return this.#shapes.get(keyId);
  }

  set(keyId: string, shape: TreeShape): void {
    this.#delete(keyId);
    this.#shapes.set(keyId, shape);
    this.#pages += weightOf(keyId, shape);
    while (this.#pages > PAGES_MAX && this.#shapes.size > 1) this.#delete(this.#shapes.oldest!.key);
  }

  /** Takes over the trees of an increment that has become durable. */
  adopt(other: SavedTrees): void {
    for (const [keyId, shape] of other.#shapes) this.set(keyId, shape);
  }

  #delete(keyId: string): void {
    const shape = this.#shapes.get(keyId);
    if (shape !== undefined) this.#pages -= weightOf(keyId, shape);
    this.#shapes.delete(keyId);
  }
}

/** Copies a page of `from`, and all pages below it. */
export function copySubtree(name: PageName, from: TreeShape, to: TreeShape): void {
  const children = from.get(name)!;
  to.set(name, children);
  for (const child of children) copySubtree(child, from, to);
}

function weightOf(keyId: string, shape: TreeShape): number {
  return shape.size + KEY_PAGES + Math.floor(keyId.length / KEY_BYTES_PER_PAGE);
}
