/**
 * Moves what is too large for one step of a transaction to and from the replicas: the writes of a paged record, and the new pages
 * of a released collection (`src/docs/large-transactions.md`).
 */

import { latin1, latin1Bytes } from '../../base/bytes.js';
import { TRANSACTION_BYTES_MAX } from '../../base/limits.js';
import { Semaphore } from '../../base/semaphore.js';
import { Collection, isCollection, isPaged, type Value } from '../../collections/collection.js';
import type { NamedPage } from '../../collections/tree/page-source.js';
import { LARGE_TRANSACTIONS_LEVEL } from '../../membership/config/feature-level.js';
import type { Clock } from '../../ports/clock.js';
import type { Random } from '../../ports/random.js';
import { randomId } from '../../ports/random-id.js';
import { noMajorityRoomError } from '../../replication/coordinator/room.js';
import type { Coordinator } from '../../replication/coordinator.js';
import { type LeaseContext, LeasedTree } from '../../replication/transfers/leased-tree.js';
import type { TransactionId } from '../intent.js';
import { heldBytesOf } from '../pages/sizes.js';
import { slicesOf } from '../slices.js';
import type { Writes, WrittenState } from '../transaction-record.js';
import { TreeReader } from './tree-reader.js';
import { PAGES_PER_SLICE, writeTree } from './tree-writer.js';

export interface RecordTreesOptions extends LeaseContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly coordinator: Pick<Coordinator, 'pages' | 'placement'>;
  /** Larger writes are paged. */
  readonly flatBytesMax: number;
}

/** Called after each slice. */
export type OnProgress = () => void;

export interface PageUpload {
  readonly id: TransactionId;
  /** Whether the key still holds the intent. Another node may be releasing it too. */
  isWanted(): Promise<boolean>;
  readonly onProgress: OnProgress;
}

const SLICES_PER_CHECK = 8;
/** What a key costs to encode and decode, in bytes of a value. */
const KEY_WEIGHT = 64;
/** An upload stops the key's sweep, so a release carries this many times the bytes of a flat record. */
const CARRIED_RECORDS = 4;
/** Each holds one slice in memory. */
const RELEASES_MAX = 8;

export class RecordTrees {
  readonly #options: RecordTreesOptions;
  readonly #releases = new Semaphore(RELEASES_MAX);
  /** By transaction and key. */
  readonly #uploads = new Map<string, Promise<boolean>>();

  constructor(options: RecordTreesOptions) {
    this.#options = options;
  }

  /** Whether the record of these writes is paged. */
  needsTree(writes: Writes): boolean {
    let bytes = 0;
    for (const [name, { value }] of writes) {
      bytes += KEY_WEIGHT + name.length + heldBytesOf(value);
      if (bytes > this.#options.flatBytesMax) return this.#mayPage();
    }
    return false;
  }

  /** Whether the new pages of a state must be uploaded before its release. */
  needsUpload({ value, newPages }: WrittenState): boolean {
    return newPages !== undefined || (isPaged(value) && this.isOversized(value));
  }

  /** Whether a value is a collection with more new bytes than a release should carry. */
  isOversized(value: Value | undefined): value is Collection {
    return (
      isCollection(value) &&
      value.freshBytes > CARRIED_RECORDS * this.#options.flatBytesMax &&
      this.#mayPage()
    );
  }

  /** Uploads the writes under the record's key, and keeps them there until `commit` ends. @throws KvError, definite unless from `commit`. */
  async withRecord<T>(
    key: Uint8Array,
    writes: Writes,
    onProgress: OnProgress,
    commit: (root: Uint8Array) => Promise<T>,
  ): Promise<T> {
    const needsRoom = (await this.#valueBytesOf(writes)) > TRANSACTION_BYTES_MAX;
    return this.#leased(key, !needsRoom, async (tree) => {
      const put = (pages: readonly NamedPage[]) => tree.put(pages).then(onProgress);
      const root = await this.#options.coordinator.pages.using((scope) =>
        writeTree(writes, { source: scope.source(key), put, clock: this.#options.clock }),
      );
      await tree.completeAll(root, onProgress);
      if (needsRoom) await this.#requireRoom(writes);
      return commit(root);
    });
  }

  /**
   * Uploads the new pages of a paged collection under its key, even to full replicas, and keeps them there until `release` ends.
   * Concurrent calls for one intent share the work.
   * @param release gets the state without those pages.
   * @returns its result; false if this call has not released the key. @throws KvError
   */
  withPages(
    key: Uint8Array,
    { value, expiryMs, newPages }: WrittenState,
    { id, isWanted, onProgress }: PageUpload,
    release: (state: WrittenState) => Promise<boolean>,
  ): Promise<boolean> {
    const name = latin1(id) + latin1(key);
    const shared = this.#uploads.get(name);
    if (shared !== undefined) return shared.then(() => false);
    const upload = async (tree: LeasedTree): Promise<boolean> => {
      let slices = 0;
      for await (const pages of newPages?.slices() ?? freshSlicesOf(value as Collection)) {
        if (slices++ % SLICES_PER_CHECK === 0 && !(await isWanted())) return false;
        await tree.put(pages);
        onProgress();
      }
      const root = (value as Collection).recordValue();
      await tree.completeAll(root, onProgress);
      return release({ value: Collection.decode(root), expiryMs });
    };
    const uploading = this.#releases.run(1, () => this.#leased(key, true, upload));
    this.#uploads.set(name, uploading);
    return uploading.finally(() => this.#uploads.delete(name));
  }

  /** The writes of a committed record, from the present replicas of its key. */
  open(key: Uint8Array, root: Uint8Array): TreeReader {
    const { pages } = this.#options.coordinator;
    const tree = Collection.decode(root);
    return new TreeReader(
      (read) => pages.using((scope) => scope.run(() => read(tree.bind(scope.source(key))))),
      pages.pageBytes,
    );
  }

  #mayPage(): boolean {
    return this.#options.coordinator.placement.featureLevel >= LARGE_TRANSACTIONS_LEVEL;
  }

  async #leased<T>(key: Uint8Array, isAdmitted: boolean, use: (tree: LeasedTree) => Promise<T>): Promise<T> {
    const { coordinator, random } = this.#options;
    const tree = new LeasedTree(this.#options, randomId(random), coordinator.pages.keyRef(key), isAdmitted);
    try {
      return await use(tree);
    } finally {
      tree.release();
    }
  }

  async #valueBytesOf(writes: Writes): Promise<number> {
    let bytes = 0;
    await this.#forEach(writes, (_name, { value }) => {
      bytes += heldBytesOf(value);
    });
    return bytes;
  }

  /** Releases always pass, and the locks may have checked for room minutes ago. @throws KvError `NO_SPACE` */
  #requireRoom(writes: Writes): Promise<void> {
    const { coordinator } = this.#options;
    return this.#forEach(writes, (name, { value }) => {
      const growth = value && (isPaged(value) ? 'key' : 'bytes');
      const error = noMajorityRoomError(
        coordinator.placement,
        coordinator.pages.keyRef(latin1Bytes(name)),
        growth,
      );
      if (error !== undefined) throw error;
    });
  }

  async #forEach(writes: Writes, visit: (name: string, state: WrittenState) => void): Promise<void> {
    for await (const slice of slicesOf(writes, this.#options.clock))
      for (const [name, state] of slice) visit(name, state);
  }
}

function* freshSlicesOf({ freshPagesByName }: Collection): Iterable<NamedPage[]> {
  const pages: NamedPage[] = [];
  for (const [name, bytes] of freshPagesByName)
    if (pages.push({ name, bytes }) === PAGES_PER_SLICE) yield pages.splice(0);
  yield pages;
}
