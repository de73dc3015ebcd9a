/**
 * Walks a tree, and fetches the pages that this node lacks. It stores each page before it looks at the children,
 * because a pin protects only what is reachable through stored pages. Leaves are handled a few parents at a time, so
 * only the references to inner pages are in memory together.
 */
import { definite, requireKvError } from '../../base/errors.ts';
import { Semaphore } from '../../base/semaphore.ts';
import type { PageRef } from '../../collections/tree/page-source.ts';
import { childRefs } from '../../collections/tree/refs.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { TaskName } from '../../scheduling/scheduler.ts';
import type { ReplicaPeer } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';
import { differenceAt, Frontier, SPARE_BASE_PAGES } from '../replica/tree-difference.ts';
import { batchesOf, bytesOfPages, inLanes } from './batches.ts';
import type { PageFetcher } from './fetcher.ts';

const LANES = 4;
/** The pages that all walks together hold in memory. */
const WINDOW_BYTES = 16 * 1024 * 1024;
/** Pages stay in memory until they are in the log, so walks wait for it while this much is queued. */
const QUEUED_BYTES_MAX = 4 * 1024 * 1024;
/** The inner pages that a lane expands at once. */
const PARENTS_BYTES = 16 * 1024;
/** A task waits for its turn once its walks have done this much, so that a small repair does not wait at all. */
const STEP_PAGES = 128;
const STEP_BYTES = 256 * 1024;

export interface TreeCopierOptions extends Parts<'pages' | 'storage' | 'committer' | 'scheduler'> {
  readonly fetcher: PageFetcher;
}

/** The caller pins the tree and its bases. */
export interface Walk {
  readonly key: KeyRef;
  readonly root: Uint8Array;
  /** Complete trees, whose subtrees are skipped. */
  readonly bases: readonly Uint8Array[];
  /** Read every page from the disk. Otherwise it is enough that a leaf exists. */
  readonly verifies: boolean;
  readonly task: TaskName;
  readonly from?: ReplicaPeer | undefined;
  /** Asked before each step. */
  mayContinue?(): boolean;
  onStored?(bytes: number): void;
}

/** A walk is `stopped` by its caller, a storage failure, a malformed page or the node's shutdown. */
export type WalkResult = 'complete' | 'stopped' | PageLost;

/** Neither this node nor a peer has supplied the page. */
export class PageLost {
  readonly ref: PageRef;

  constructor(ref: PageRef) {
    this.ref = ref;
  }
}

export class TreeCopier {
  readonly #options: TreeCopierOptions;
  readonly #window = new Semaphore(WINDOW_BYTES);
  /** The work since each task's last turn. */
  readonly #unpaid = new Map<TaskName, { read: number; written: number; bytes: number }>();

  constructor(options: TreeCopierOptions) {
    this.#options = options;
  }

  async copy(walk: Walk): Promise<WalkResult> {
    const { generation } = this.#options.storage;
    let result: WalkResult = 'complete';
    try {
      await this.#descend(walk);
    } catch (error) {
      if (!(error instanceof PageLost)) requireKvError(error);
      result = error instanceof PageLost ? error : 'stopped';
    }
    return generation.hasEnded ? 'stopped' : result;
  }

  /** Stores one page again. @returns whether the cache or a peer had it. */
  restorePage(key: KeyRef, ref: PageRef): Promise<boolean> {
    return this.#window.run(ref.length, async () => {
      const { pages, fetcher } = this.#options;
      const bytes = pages.get(key, ref) ?? (await fetcher.fetchBatch(key, [ref], {}))[0];
      return bytes !== undefined && pages.put(key, { name: ref.name, bytes }) !== 0;
    });
  }

  async #descend(walk: Walk): Promise<void> {
    const [tree, bases] = [new Frontier([walk.root]), new Frontier(walk.bases)];
    for (let height = Math.max(tree.height, bases.height); height > 0; height--) {
      const { added, dropped } = differenceAt(height, tree, bases);
      await inLanes(LANES, batchesOf(added, PARENTS_BYTES), async (parents) => {
        const children = await this.#step(walk, parents);
        if (height > 1) tree.add(children);
        else for (const leaves of batchesOf(children)) await this.#step(walk, leaves);
      });
      if (height > 1) await this.#expand(walk, bases, dropped.slice(0, added.length + SPARE_BASE_PAGES));
    }
    await inLanes(LANES, batchesOf(differenceAt(0, tree, bases).added), (leaves) => this.#step(walk, leaves));
  }

  async #expand({ key, task }: Walk, bases: Frontier, refs: readonly PageRef[]): Promise<void> {
    for (const batch of batchesOf(refs, PARENTS_BYTES)) {
      for (const page of await this.#options.pages.load(key, batch))
        if (page !== undefined) bases.add(childRefs(page));
      await this.#pay(task, batch.length, 0, bytesOfPages(batch));
    }
  }

  /** Makes sure that a batch of one height is stored. @returns its children. */
  async #step(walk: Walk, refs: readonly PageRef[]): Promise<PageRef[]> {
    const { pages, storage, scheduler } = this.#options;
    if (scheduler.isStopped || storage.isFailed || walk.mayContinue?.() === false)
      throw definite('ABORTED', 'the copy has ended');
    const isInner = refs[0]!.height > 0;
    const mustRead = isInner || walk.verifies;
    const needed = mustRead ? refs : refs.filter(({ name }) => !pages.has(walk.key, name));
    const bytes = bytesOfPages(needed);
    const { children, written } = await this.#window.run(bytes, async () => {
      const held = mustRead ? await this.#read(walk, needed) : [];
      const fetched = await this.#fetch(
        walk,
        needed.filter((_, i) => held[i] === undefined),
      );
      const parents = isInner ? [...held.filter((page) => page !== undefined), ...fetched] : [];
      return { children: parents.flatMap((page) => childRefs(page)), written: fetched.length };
    });
    await this.#pay(walk.task, refs.length, written, bytes);
    return children;
  }

  async #read({ key, verifies }: Walk, refs: readonly PageRef[]): Promise<(Uint8Array | undefined)[]> {
    const { pages } = this.#options;
    if (verifies) return pages.verify(key, refs);
    // A page that is only cached is missing.
    return (await pages.load(key, refs)).map((page, i) => (pages.has(key, refs[i]!.name) ? page : undefined));
  }

  /** Stores as many of the pages as it can get. @throws PageLost */
  async #fetch(walk: Walk, refs: readonly PageRef[]): Promise<Uint8Array[]> {
    if (refs.length === 0) return [];
    const { pages, fetcher, committer } = this.#options;
    const { key, from } = walk;
    const cached = refs.map((ref) => pages.get(key, ref));
    const remote = refs.filter((_, i) => cached[i] === undefined);
    const isSmall = bytesOfPages(remote) <= PARENTS_BYTES;
    const fetched = await fetcher.fetchBatch(key, remote, { from, task: isSmall ? undefined : walk.task });
    const all = cached.map((page) => page ?? fetched.shift());
    for (const [i, bytes] of all.entries())
      if (bytes !== undefined && pages.put(key, { name: refs[i]!.name, bytes }) !== 0)
        walk.onStored?.(bytes.length);
    if (all.includes(undefined)) throw new PageLost(refs[all.indexOf(undefined)]!);
    // A record follows its pages in the log, so a copy need not wait for them. A repair must, because its record is there already.
    if (walk.verifies || committer.queuedBytes - committer.writtenBytes > QUEUED_BYTES_MAX)
      await committer.whenCommitted();
    return all as Uint8Array[];
  }

  async #pay(task: TaskName, read: number, written: number, bytes: number): Promise<void> {
    const work = this.#unpaid.get(task) ?? { read: 0, written: 0, bytes: 0 };
    work.read += read;
    work.written += written;
    work.bytes += bytes;
    if (work.read < STEP_PAGES && work.bytes < STEP_BYTES) return void this.#unpaid.set(task, work);
    this.#unpaid.delete(task);
    await this.#options.scheduler.turn(task, work);
  }
}
