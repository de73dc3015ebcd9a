/**
 * Moves what is too large for one step of a transaction to and from the replicas: the writes of a paged record, and the new pages
 * of a written collection (`src/docs/large-transactions.md`).
 */

import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { requireKvError } from '../../base/errors.ts';
import { forEachKey } from '../../base/key-window.ts';
import { TRANSACTION_BYTES_MAX } from '../../base/limits.ts';
import { Semaphore } from '../../base/semaphore.ts';
import { Collection, isCollection, isPaged, type Value } from '../../collections/collection.ts';
import type { NamedPage } from '../../collections/tree/page-source.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Random } from '../../ports/random.ts';
import { randomId } from '../../ports/random-id.ts';
import { noMajorityRoomError } from '../../replication/coordinator/room.ts';
import type { Coordinator } from '../../replication/coordinator.ts';
import { type LeaseContext, LeasedTree } from '../../replication/transfers/leased-tree.ts';
import { TRANSFER_LEASE_MS } from '../../wire/requests/parts.ts';
import { heldBytesOf } from '../pages/sizes.ts';
import { slicesOf } from '../slices.ts';
import type { TransactionId } from './intent.ts';
import type { Writes, WrittenState } from './transaction-record.ts';
import { TreeReader } from './tree-reader.ts';
import { PAGES_PER_SLICE, writeTree } from './tree-writer.ts';

export interface RecordTreesOptions extends LeaseContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly coordinator: Pick<Coordinator, 'pages' | 'placement'>;
  /** Larger writes are paged. */
  readonly flatBytesMax: number;
}

/** Called after each slice. */
export type OnProgress = () => void;

export interface RecordUpload {
  readonly onProgress: OnProgress;
  /** @returns whether the transaction has committed. */
  commit(root: Uint8Array): Promise<boolean>;
  release(key: Uint8Array): Promise<unknown>;
}

/** The lease on the new pages of a written collection. */
interface EarlyUpload {
  readonly key: Uint8Array;
  readonly value: Collection;
  readonly tree: LeasedTree;
}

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
/** Most of a lease is left at the commit, for the nodes that may have to finish the transaction. */
const RENEWAL_MS = TRANSFER_LEASE_MS / 6;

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
      if (bytes > this.#options.flatBytesMax) return true;
    }
    return false;
  }

  /** Whether the new pages of a state must be uploaded before its release. */
  needsUpload({ value, newPages }: WrittenState): boolean {
    return newPages !== undefined || (isPaged(value) && this.isOversized(value));
  }

  /** Whether a value is a collection with more new bytes than a release should carry. */
  isOversized(value: Value | undefined): value is Collection {
    return isCollection(value) && value.freshBytes > this.#carriedBytesMax();
  }

  /**
   * Uploads the writes under the record's key and the oversized collections under their own, and commits. It then starts to release
   * those collections, because their leases are no longer renewed.
   * @returns the result of `commit`. @throws KvError, definite unless from `commit`.
   */
  async withRecord(key: Uint8Array, writes: Writes, upload: RecordUpload): Promise<boolean> {
    const { valueBytes, early } = await this.#survey(writes);
    const needsRoom = valueBytes > TRANSACTION_BYTES_MAX;
    const record = this.#leaseOn(key, !needsRoom);
    const onProgress = this.#renewing([record, ...early.map(({ tree }) => tree)], upload.onProgress);
    let isCommitted = false;
    try {
      const root = await this.#uploadRecord(record, key, writes, onProgress);
      if (needsRoom) await this.#requireRoom(writes);
      await this.uploadEarly(early, onProgress).catch(requireKvError);
      isCommitted = await upload.commit(root);
      return isCommitted;
    } finally {
      record.release();
      // The attempt's cleanup releases these keys too, and notices any failure.
      const release = ({ key, tree }: EarlyUpload) => upload.release(key).finally(() => tree.release());
      if (isCommitted) void forEachKey(early, release, RELEASES_MAX, false);
      else for (const { tree } of early) tree.release();
    }
  }

  /** Only saves time after the commit: a release uploads the pages that it does not find. @throws KvError */
  async uploadEarly(uploads: readonly EarlyUpload[], onProgress: OnProgress): Promise<void> {
    for (const { value, tree } of uploads) {
      for (const pages of freshSlicesOf(value)) await tree.put(pages).then(onProgress);
      await tree.completeAll(value.recordValue(), onProgress);
    }
  }

  /**
   * Keeps the new pages of a paged collection under its key until `release` ends. It uploads them if they are missing, even to full replicas.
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
    const root = (value as Collection).recordValue();
    const tree = this.#leaseOn(key, true);
    const upload = async (): Promise<boolean> => {
      let slices = 0;
      for await (const pages of newPages?.slices() ?? freshSlicesOf(value as Collection)) {
        if (slices++ % SLICES_PER_CHECK === 0 && !(await isWanted())) return false;
        await tree.put(pages);
        onProgress();
      }
      await tree.completeAll(root, onProgress);
      return true;
    };
    const run = async (): Promise<boolean> => {
      if (!(await isWanted())) return false;
      const hasPages = (await tree.tryComplete(root, onProgress)) || (await this.#releases.run(1, upload));
      return hasPages && release({ value: Collection.decode(root), expiryMs });
    };
    const uploading = run().finally(() => tree.release());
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

  #carriedBytesMax(): number {
    return CARRIED_RECORDS * this.#options.flatBytesMax;
  }

  /** The replicas grant the lease at its first step. */
  #leaseOn(key: Uint8Array, skipsRoomCheck: boolean): LeasedTree {
    const { coordinator, random } = this.#options;
    return new LeasedTree(this.#options, randomId(random), coordinator.pages.keyRef(key), skipsRoomCheck);
  }

  /** @returns a callback that also keeps the leases from expiring. */
  #renewing(trees: readonly LeasedTree[], onProgress: OnProgress): OnProgress {
    const { clock } = this.#options;
    let renewedMs = clock.monotonicMs();
    return () => {
      onProgress();
      if (clock.monotonicMs() - renewedMs < RENEWAL_MS) return;
      renewedMs = clock.monotonicMs();
      for (const tree of trees) tree.renew();
    };
  }

  /** @returns the root. */
  async #uploadRecord(
    tree: LeasedTree,
    key: Uint8Array,
    writes: Writes,
    onProgress: OnProgress,
  ): Promise<Uint8Array> {
    const { clock, coordinator } = this.#options;
    const put = (pages: readonly NamedPage[]) => tree.put(pages).then(onProgress);
    const root = await coordinator.pages.using((scope) =>
      writeTree(writes, { source: scope.source(key), put, clock }, this.#carriedBytesMax()),
    );
    await tree.completeAll(root, onProgress);
    return root;
  }

  async #survey(writes: Writes): Promise<{ valueBytes: number; early: EarlyUpload[] }> {
    let valueBytes = 0;
    const early: EarlyUpload[] = [];
    await this.#forEach(writes, (name, state) => {
      valueBytes += heldBytesOf(state.value);
      if (!this.needsUpload(state)) return;
      const key = latin1Bytes(name);
      early.push({ key, value: state.value as Collection, tree: this.#leaseOn(key, true) });
    });
    return { valueBytes, early };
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
