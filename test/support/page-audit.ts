/**
 * Checks the trees on one disk. After each commit and each opening, every stored root must have all its pages, except those that
 * the test has damaged, and except a tree that recovery takes over with such damage. At rest,
 * the disk must hold no other pages.
 */
import { latin1, latin1Bytes } from '../../src/base/bytes.ts';
import type { PageRef } from '../../src/collections/tree/page-source.ts';
import { checkPage, childRefs, rootRefs } from '../../src/collections/tree/refs.ts';
import type { EngineBatch, StorageEngine } from '../../src/ports/storage-engine.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { hashedKey } from '../../src/ring/key-ref.ts';
import { isSlot, slotOf } from '../../src/ring/slot.ts';
import {
  engineKey,
  keyOfEngineKey,
  pageKey,
  pageRange,
  parsePageKey,
  slotOfEngineKey,
} from '../../src/storage/keyspace.ts';
import { checkRecord, recordRoot } from '../../src/version/record.ts';
import type { LogDisk } from './log-disk.ts';

const hasher = await loadKeyHasher();
const PAGE_KEYS = pageRange();

/** Pages by their engine keys, in Latin-1. */
interface StoredTree {
  readonly root: string | undefined;
  readonly intact: string[];
  readonly missing: string[];
}

export class PageAudit {
  /** Levels of pages under the tallest root so far. */
  levelsMax = 0;
  deletedPages = 0;
  /** The audits of all disks while this node is recovering, and otherwise none. */
  recoverySources = (): readonly PageAudit[] => [];
  readonly #name: string;
  readonly #disk: LogDisk;
  readonly #onProblem: (problem: string) => void;
  /** Keys that have had a root or a page. */
  readonly #keys = new Set<string>();
  /** Every page that was ever written, and its key. A power loss can undo a deletion. */
  readonly #written = new Map<string, string>();
  readonly #damaged = new Set<string>();
  /** For each key, the root that recovery could not complete. Its copy stops at the lost page, so others may be missing. */
  readonly #lostRoots = new Map<string, string | undefined>();
  /** A file of the log engine is damaged, and the pages written until the next opening may be affected. */
  #hasDamagedFile = false;
  #areReadsFailing = false;
  #hasReported = false;

  /**
   * Observes the engines that the disk creates from now on.
   * @param onProblem receives only the first, because later commits would repeat it.
   */
  constructor(name: string, disk: LogDisk, onProblem: (problem: string) => void) {
    this.#name = name;
    this.#disk = disk;
    this.#onProblem = onProblem;
    const [engine, damageLog] = [disk.engine.bind(disk), disk.damageLog.bind(disk)];
    disk.engine = (clock) => this.#observe(engine(clock));
    disk.damageLog = () => {
      this.#hasDamagedFile = true;
      damageLog();
    };
    this.#observeFailingReads(disk);
  }

  isComplete(key: string): boolean {
    return this.#treeOf(key).missing.length === 0;
  }

  /**
   * Damages or loses one page of the key's tree, without telling the node.
   * @param choice any integer; −1 is a leaf.
   * @returns false if the key has no page.
   */
  harm(key: string, choice: number, how: 'damage' | 'lose'): boolean {
    const { intact } = this.#treeOf(key);
    const id = intact.at(choice % intact.length);
    if (id === undefined) return false;
    this.#damaged.add(id);
    if (how === 'lose') this.#disk.loseEntry(latin1Bytes(id));
    else this.#disk.corruptEntry(latin1Bytes(id));
    return true;
  }

  /** @returns a sentence for each tree that lacks a page, for whatever reason. */
  findIncomplete(): string[] {
    return [...this.#keys]
      .filter((key) => !this.isComplete(key))
      .map((key) => `${this.#name} lacks pages of ${key}`);
  }

  /** The pages of such a key would pass for leaked. @returns a sentence for each key whose record is damaged. */
  findUnreadableRoots(): string[] {
    const isDamaged = (key: string): boolean => {
      const { hashHi, hashLo, bytes } = hashedKey(hasher, latin1Bytes(key));
      const record = this.#disk.get(engineKey(slotOf(hashHi), bytes));
      return record !== undefined && !checkRecord(record, hashLo);
    };
    return [...this.#keys].filter(isDamaged).map((key) => `${this.#name} cannot read the record of ${key}`);
  }

  /** @returns a sentence for each key that has readable pages outside its tree. */
  findLeaks(): string[] {
    const used = new Set([...this.#keys].flatMap((key) => this.#treeOf(key).intact));
    const leaked = [...this.#written].filter(
      ([id]) => !used.has(id) && this.#disk.get(latin1Bytes(id))?.length,
    );
    return [...new Set(leaked.map(([, key]) => `${this.#name} leaks pages of ${key}`))];
  }

  /** A merge or a start takes a page that it cannot read for damaged, and that lasts. */
  #observeFailingReads(disk: LogDisk): void {
    const failReads = disk.failReads.bind(disk);
    disk.failReads = () => {
      const end = failReads();
      this.#areReadsFailing = true;
      return () => {
        end();
        this.#areReadsFailing = false;
        for (const id of this.#written.keys()) this.#damaged.add(id);
      };
    };
  }

  #observe(engine: StorageEngine): StorageEngine {
    const [open, batch] = [engine.open.bind(engine), engine.batch.bind(engine)];
    engine.batch = () => this.#observeBatch(batch());
    engine.open = async () => {
      await open();
      if (this.#hasDamagedFile) for (const id of this.#written.keys()) this.#damaged.add(id);
      this.#hasDamagedFile = false;
      this.#check(this.#keys, 'opening its storage');
    };
    return engine;
  }

  #observeBatch(batch: EngineBatch): EngineBatch {
    const changed = new Set<string>();
    const put: EngineBatch['put'] = (place, value) => {
      const owner = ownerOfPage(place);
      if (owner !== undefined) this.#written.set(latin1(place), owner);
      else if (isSlot(slotOfEngineKey(place)) && recordRoot(value) !== undefined)
        changed.add(latin1(keyOfEngineKey(place)));
      batch.put(place, value);
    };
    return {
      put,
      putWithin: (place, { bytes, start, length }) => put(place, bytes.subarray(start, start + length)),
      delete: (place) => {
        const owner = ownerOfPage(place);
        if (owner !== undefined) {
          changed.add(owner);
          this.deletedPages++;
        }
        batch.delete(place);
      },
      deleteNameless: (entry) => batch.deleteNameless(entry),
      abandon: () => batch.abandon(),
      write: (sync, done) => {
        for (const key of changed) this.#keys.add(key);
        batch.write(sync, (error) => {
          if (error === undefined) this.#check(changed, 'a commit');
          done(error);
        });
      },
    };
  }

  #check(keys: Iterable<string>, event: string): void {
    if (this.#hasReported || this.#hasDamagedFile || this.#areReadsFailing) return;
    for (const key of keys) {
      const tree = this.#treeOf(key);
      if (tree.missing.length === 0) this.#lostRoots.delete(key);
      else if (tree.missing.some((id) => this.#isBeyondRecovery(key, id)))
        this.#lostRoots.set(key, tree.root);
      const missing = tree.missing.find((id) => !this.#damaged.has(id));
      if (missing === undefined || this.#lostRoots.get(key) === tree.root) continue;
      const fate = this.#written.has(missing) ? 'no longer has' : 'never had';
      this.#hasReported = true;
      return this.#onProblem(
        `after ${event}, ${this.#name} holds a root of ${key} with a page that it ${fate}`,
      );
    }
  }

  /** Whether the test has damaged the page in a source's tree, and no other source's tree has it. */
  #isBeyondRecovery(key: string, id: string): boolean {
    const sources = this.recoverySources().filter((source) => source !== this);
    return (
      sources.some((source) => source.#damaged.has(id) && source.#treeOf(key).missing.includes(id)) &&
      !sources.some((source) => source.#treeOf(key).intact.includes(id))
    );
  }

  /** Empty if the record has no root, or is corrupt. */
  #treeOf(key: string): StoredTree {
    const bytes = latin1Bytes(key);
    hasher.hash(bytes);
    const [slot, hashLo] = [slotOf(hasher.hi), hasher.lo];
    const record = this.#disk.get(engineKey(slot, bytes));
    const root = record !== undefined && checkRecord(record, hashLo) ? recordRoot(record) : undefined;
    const refs: PageRef[] = root === undefined ? [] : [...rootRefs(root)];
    const tree: StoredTree = { root: root && latin1(root), intact: [], missing: [] };
    for (const { name, height } of refs) {
      const place = pageKey(slot, bytes, name);
      const page = this.#disk.get(place);
      const isIntact = page !== undefined && checkPage(name, page, hashLo);
      (isIntact ? tree.intact : tree.missing).push(latin1(place));
      if (isIntact && height > 0) refs.push(...childRefs(page));
      this.levelsMax = Math.max(this.levelsMax, height + 1);
    }
    return tree;
  }
}

function ownerOfPage(place: Uint8Array): string | undefined {
  const isPage = Buffer.compare(place, PAGE_KEYS.from) >= 0 && Buffer.compare(place, PAGE_KEYS.to) < 0;
  return isPage ? latin1(parsePageKey(place)!.key) : undefined;
}
