/**
 * Copies increments from a node to files. It leaves out what the chain is known to hold: the pages of each key's last saved tree, and
 * the keys that have the same state as in the previous increment. What it knows changes only once a file is durable.
 */
import { equalBytes, latin1 } from '../../../src/base/bytes.ts';
import { definite } from '../../../src/base/errors.ts';
import type { ChangesPage, RunningIncrement } from '../../../src/client/backup.ts';
import type { PageName, PageRef } from '../../../src/collections/tree/page-source.ts';
import { checkPage, childRefs, rootRefs } from '../../../src/collections/tree/refs.ts';
import { inLanes } from '../../../src/replication/pages/batches.ts';
import type { KeyHasher } from '../../../src/ring/hash.ts';
import { packRecords, unpackRecords } from '../../../src/wire/backup-records.ts';
import { TREE_PAGES_BYTES_MAX, TREE_PAGES_MAX } from '../../../src/wire/requests/backup.ts';
import { type Change, changeBytes, type TreeRoot } from '../change-block.ts';
import { type ChainLink, CONTENT_BYTES } from '../layout.ts';
import { DELETED_DIGEST, DIGEST_BYTES, recordDigest, rootDigest } from './digest.ts';
import { KeyTable } from './key-table.ts';
import { type Destination, NewFile } from './new-file.ts';
import { copySubtree, SavedTrees, type TreeShape } from './saved-trees.ts';

const CONCURRENT_TREES = 16;
/** For the digests of one increment. Further keys may repeat in the next. */
const STATES_BYTES_MAX = 32 * 1024 * 1024;
const NO_CHILDREN: readonly PageName[] = [];

export interface SaverOptions extends Destination {
  readonly hasher: KeyHasher;
  readonly signal: AbortSignal;
}

/** What the chain holds. */
interface Known {
  readonly trees: SavedTrees;
  /** The digest of each key's state at the chain's last moment, for some keys. */
  readonly states: KeyTable;
}

export class IncrementSaver {
  readonly #options: SaverOptions;
  #known: Known;

  constructor(options: SaverOptions) {
    this.#options = options;
    this.#known = nothingKnown(options);
  }

  /** Later increments will need no earlier file. Call it between increments, at each moment that gets a full backup. */
  forget(): void {
    this.#known = nothingKnown(this.#options);
  }

  /** @returns false if nothing has changed, in which case there is no file. */
  async save(increment: RunningIncrement, chain: ChainLink): Promise<boolean> {
    const file = new IncrementFile(() =>
      NewFile.create(this.#options, { ...increment.cut, chain, changes: true }),
    );
    const copy = new IncrementCopy(increment, file, this.#known, this.#options);
    try {
      await copy.run();
      const hasFile = await file.commit();
      this.#known.trees.adopt(copy.learned.trees);
      this.#known = { ...this.#known, states: copy.learned.states };
      return hasFile;
    } finally {
      await file.discard();
    }
  }
}

function nothingKnown({ hasher }: SaverOptions): Known {
  return { trees: new SavedTrees(), states: new KeyTable(hasher, DIGEST_BYTES) };
}

/** The reading of one increment. */
class IncrementCopy {
  readonly learned: Known;
  readonly #increment: RunningIncrement;
  readonly #file: IncrementFile;
  readonly #known: Known;
  readonly #options: SaverOptions;

  constructor(increment: RunningIncrement, file: IncrementFile, known: Known, options: SaverOptions) {
    this.learned = nothingKnown(options);
    this.#increment = increment;
    this.#file = file;
    this.#known = known;
    this.#options = options;
  }

  async run(): Promise<void> {
    for (let isLast = false; !isLast;) {
      const page = await this.#increment.changes(this.#options.signal);
      await this.#copyPage(page);
      isLast = page.isLast;
    }
  }

  async #copyPage({ records, deleted, trees }: ChangesPage): Promise<void> {
    const changed = unpackRecords(records).filter((record) => this.#isNew(record.key, recordDigest(record)));
    if (changed.length > 0) await this.#file.addRecords(packRecords(changed));
    for (const key of deleted)
      if (this.#isNew(key, DELETED_DIGEST)) await this.#file.add({ kind: 'deleted', key });
    const changedTrees = trees.filter((tree) => this.#isNew(tree.key, rootDigest(tree)));
    await inLanes(CONCURRENT_TREES, changedTrees, (tree) => this.#copyTree(tree));
  }

  #isNew(key: Uint8Array, digest: Uint8Array): boolean {
    if (this.learned.states.bytes < STATES_BYTES_MAX) this.learned.states.add(key, digest);
    const before = this.#known.states.get(key);
    return before === undefined || !equalBytes(before, digest);
  }

  /** Writes each page after its parent, so that a reader knows whether it needs a page when it meets it. */
  async #copyTree(tree: TreeRoot): Promise<void> {
    const { key } = tree;
    const saved = this.#known.trees.get(latin1(key));
    const shape: TreeShape = new Map();
    const unsaved: PageRef[] = [];
    const visit = (refs: readonly PageRef[]): void => {
      for (const ref of refs)
        if (saved?.has(ref.name)) copySubtree(ref.name, saved, shape);
        else unsaved.push(ref);
    };
    await this.#file.add({ kind: 'root', ...tree });
    visit(rootRefs(tree.root));
    while (unsaved.length > 0) {
      const refs = takeBatch(unsaved);
      const pages = await this.#fetch(key, refs);
      for (const [i, { name }] of refs.entries()) {
        const children = childRefs(pages[i]!);
        shape.set(name, children.length === 0 ? NO_CHILDREN : children.map((child) => child.name));
        visit(children);
        await this.#file.add({ kind: 'page', key, name, bytes: pages[i]! });
      }
    }
    this.learned.trees.set(latin1(key), shape);
  }

  async #fetch(key: Uint8Array, refs: readonly PageRef[]): Promise<readonly Uint8Array[]> {
    const { hasher, signal } = this.#options;
    const pages = await this.#increment.treePages(key, refs, signal);
    hasher.hash(key);
    if (pages.length === refs.length && refs.every(({ name }, i) => checkPage(name, pages[i]!, hasher.lo)))
      return pages;
    throw definite('INTERNAL', 'the node sent a page that differs from its name');
  }
}

/** Removes as many references as one request may name. */
function takeBatch(refs: PageRef[]): PageRef[] {
  let [count, bytes] = [1, refs.at(-1)!.length];
  for (; count < Math.min(refs.length, TREE_PAGES_MAX); count++) {
    bytes += refs.at(-1 - count)!.length;
    if (bytes > TREE_PAGES_BYTES_MAX) break;
  }
  return refs.splice(-count);
}

/** Creates its file at the first block. Several trees may add to it at once, and their changes keep the order of the calls. */
class IncrementFile {
  readonly #create: () => Promise<NewFile>;
  #file: NewFile | undefined;
  #writing: Promise<void> = Promise.resolve();
  #changes: Change[] = [];
  #bytes = 0;

  constructor(create: () => Promise<NewFile>) {
    this.#create = create;
  }

  addRecords(packed: Uint8Array): Promise<void> {
    return this.#enqueue(({ writer }) => writer.add(packed));
  }

  add(change: Change): Promise<void> | undefined {
    const bytes = changeBytes(change);
    const flushing = this.#bytes + bytes > CONTENT_BYTES ? this.#flush() : undefined;
    this.#changes.push(change);
    this.#bytes += bytes;
    return flushing;
  }

  /** @returns whether there is a file. */
  async commit(): Promise<boolean> {
    await this.#flush();
    await this.#file?.commit();
    return this.#file !== undefined;
  }

  async discard(): Promise<void> {
    await this.#file?.discard();
  }

  #flush(): Promise<void> {
    const changes = this.#changes;
    [this.#changes, this.#bytes] = [[], 0];
    return changes.length === 0 ? this.#writing : this.#enqueue(({ writer }) => writer.addChanges(changes));
  }

  #enqueue(write: (file: NewFile) => Promise<void>): Promise<void> {
    this.#writing = this.#writing.then(async () => {
      this.#file ??= await this.#create();
      await write(this.#file);
    });
    return this.#writing;
  }
}
