/**
 * Turns the roots and pages of increments back into records. It is fed from the newest file to the oldest, in which order a page comes
 * after its parent. It keeps the pages of unfinished trees in a temporary file.
 */
import { copyBytes, latin1 } from '../../../src/base/bytes.ts';
import { definite } from '../../../src/base/errors.ts';
import { Collection } from '../../../src/collections/collection.ts';
import { partCounts, readPart } from '../../../src/collections/parts.ts';
import {
  type NamedPage,
  PAGE_BYTES_DEFAULT,
  type PageName,
  type PageRef,
} from '../../../src/collections/tree/page-source.ts';
import { childRefs, rootRefs } from '../../../src/collections/tree/refs.ts';
import { flatValueOf } from '../../../src/service/reads/whole-values.ts';
import type { BackupRecord } from '../../../src/wire/backup-records.ts';
import { Spool } from '../../transfer/large/spool.ts';
import type { TreeRoot } from '../change-block.ts';

/** As in a backup from a node. */
const FLAT_BYTES_MAX = 1024 * 1024;
const PART_BYTES = 256 * 1024;

/** Pages that were read before, by {@link pageId}. */
export interface PageCache {
  get(id: string): Uint8Array | undefined;
  set(id: string, bytes: Uint8Array): void;
}

interface Unfinished extends TreeRoot {
  readonly keyId: string;
  readonly missing: Set<PageName>;
  /** The index of each page in the spool. */
  readonly found: Map<PageName, number>;
}

/** Whether the value becomes a series of parts, instead of one record. */
export function needsParts(tree: Collection): boolean {
  return !tree.isString && tree.length > FLAT_BYTES_MAX;
}

/** Iterate each result to its end before the next call. */
export class TreeAssembler {
  readonly #trees = new Map<string, Unfinished>();
  readonly #cache: PageCache | undefined;
  #spool = new Spool();

  constructor(cache?: PageCache) {
    this.#cache = cache;
  }

  /** The key of a tree that still lacks pages, if there is one. */
  get unfinishedKey(): Uint8Array | undefined {
    return this.#trees.values().next().value?.key;
  }

  /** Yields the tree's records if it needs no further page. */
  *addRoot({ key, expiryMs, root }: TreeRoot): Generator<BackupRecord> {
    const keyId = latin1(key);
    const tree: Unfinished = {
      key: copyBytes(key),
      expiryMs,
      root: copyBytes(root),
      keyId,
      missing: new Set(),
      found: new Map(),
    };
    this.#trees.set(keyId, tree);
    this.#require(tree, rootRefs(root));
    yield* this.#finish(tree);
  }

  /** Ignores a page that no tree lacks. Yields the tree's records if this was its last page. */
  *addPage(key: Uint8Array, { name, bytes }: NamedPage): Generator<BackupRecord> {
    const tree = this.#trees.get(latin1(key));
    if (!tree?.missing.delete(name)) return;
    const page = copyBytes(bytes);
    this.#cache?.set(pageId(tree, name), page);
    this.#keep(tree, name, page);
    yield* this.#finish(tree);
  }

  close(): void {
    this.#spool.close();
  }

  #require(tree: Unfinished, refs: readonly PageRef[]): void {
    for (const { name } of refs) {
      if (tree.found.has(name)) continue;
      const cached = this.#cache?.get(pageId(tree, name));
      if (cached === undefined) tree.missing.add(name);
      else this.#keep(tree, name, cached);
    }
  }

  #keep(tree: Unfinished, name: PageName, page: Uint8Array): void {
    tree.found.set(name, this.#spool.count);
    this.#spool.add(page);
    this.#require(tree, childRefs(page));
  }

  *#finish({ key, keyId, expiryMs, root, missing, found }: Unfinished): Generator<BackupRecord> {
    if (missing.size > 0) return;
    const tree = Collection.decode(root).bind({
      keyId,
      pageBytes: PAGE_BYTES_DEFAULT,
      get: ({ name }) => this.#spool.blocks(found.get(name)!, found.get(name)! + 1).next().value,
      nameOf() {
        throw definite('INTERNAL', 'a tree of a backup is never changed');
      },
    });
    if (needsParts(tree)) for (const part of partsOf(tree)) yield { key, expiryMs, ...part };
    else yield { key, expiryMs, value: flatValueOf(tree, true) };
    this.#trees.delete(keyId);
    if (this.#trees.size > 0) return;
    this.#spool.close();
    this.#spool = new Spool();
  }
}

function pageId({ keyId }: Unfinished, name: PageName): string {
  return name + keyId;
}

function* partsOf(tree: Collection): Generator<Required<Pick<BackupRecord, 'value' | 'part'>>> {
  const counts = partCounts(tree, true);
  const total = counts.reduce((sum, count) => sum + count);
  let done = 0;
  for (const [section, ranks] of counts.entries())
    for (let rank = 0; rank < ranks;) {
      const { part: value, count } = readPart(tree, section, rank, PART_BYTES, true);
      yield { value, part: { isFirst: done === 0, isLast: done + count === total } };
      rank += count;
      done += count;
    }
}
