/**
 * The responder's side of an anti-entropy exchange: serves Merkle hashes, key lists and records, and applies pushed
 * records. The initiator drives the exchange (`exchange.ts`). The responder schedules its own share of the work, because
 * it may be busy while the initiator is idle.
 *
 * Trees include records that are still queued, so a response about trees waits until those are in the log. Every byte
 * string from the peer is validated, and every record is checked against its checksum.
 */

import { equalBytes } from '../../base/bytes.ts';
import { definite, type KvError } from '../../base/errors.ts';
import type { Random } from '../../ports/random.ts';
import type { Slot } from '../../ring/slot.ts';
import { withDeadline } from '../../scheduling/deadline.ts';
import { keyOfEngineKey, slotOfEngineKey } from '../../storage/keyspace.ts';
import type { Storage } from '../../storage/storage.ts';
import { type SlotTrees, TREE_HASH_BYTES } from '../../storage/trees/slot-trees.ts';
import { checkRecord } from '../../version/record.ts';
import { requireEpochReached } from '../../wire/epoch.ts';
import { handle, malformedRequest, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.ts';
import { type Placement, requireUnmarked } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';
import { type ExchangeTask, readWork } from './exchange-task.ts';
import { type LeafKeys, type LeafKeysPorts, LeafListing } from './leaf-keys.ts';
import { PAGE_MS, RECORDS_BYTES_MAX } from './limits.ts';
import { OpenListings } from './open-listings.ts';
import { bitsOf, type KeyedRecord, packLeaves } from './packed.ts';
import type { RecordApplier } from './record-applier.ts';
import { RECORDS, RECORDS_PUSH, TREE_DIGEST, TREE_KEYS, TREE_LEAVES } from './rpcs.ts';
import { type SlotReport, type VouchRequest, vouchFor } from './vouching.ts';

export interface AntiEntropyHandlersOptions
  extends LeafKeysPorts,
    Parts<'trees' | 'committer' | 'clock' | 'votes'> {
  readonly storage: Pick<Storage, 'isFailed'>;
  readonly random: Random;
  readonly applier: RecordApplier;
  readonly epoch: () => number;
  /** Whether this node is busy rebuilding the slot. Peers would send the same records again if they repaired it. */
  readonly isRebuilding: (slot: Slot) => boolean;
  /** What BARRIER would report now. */
  readonly reportOn: (slot: Slot) => SlotReport;
  readonly placement: () => Pick<Placement, 'absences'>;
  /** Receives the records of a marked member, which may be deleted values. */
  readonly onOffered: (records: readonly KeyedRecord[]) => void;
}

/** Records per storage read. Limited because records can be large. */
const READ_BATCH_MAX = 64;
const EMPTY = new Uint8Array(0);

export class AntiEntropyHandlers {
  readonly handlers = [
    handle(TREE_DIGEST, (request) => this.onDigest(request)),
    handle(TREE_LEAVES, (request) => this.onLeaves(request)),
    handle(TREE_KEYS, (request) => this.onKeys(request)),
    handle(RECORDS, (request) => this.onRecords(request)),
    handle(RECORDS_PUSH, (request, { name }) => this.onPush(name, request)),
  ];
  readonly #options: AntiEntropyHandlersOptions;
  readonly #listings: OpenListings;

  constructor(options: AntiEntropyHandlersOptions) {
    this.#options = options;
    this.#listings = new OpenListings(options.clock, options.random);
  }

  onTick(nowMs: number): void {
    void this.#listings.closeExpired(nowMs);
  }

  stop(): Promise<void> {
    return this.#listings.closeExpired(Infinity);
  }

  /** TREE_DIGEST: confirms that the slots are all equal, or returns their roots. */
  async onDigest(request: RequestOf<typeof TREE_DIGEST>): Promise<ReplyOf<typeof TREE_DIGEST>> {
    requireEpochReached(request, this.#options.epoch());
    const { task, slots, digest } = request;
    const vouched = this.vouchFor(request);
    const { trees } = this.#options;
    const unbuilt = this.#unbuilt(task, slots);
    if (unbuilt.length === 0 && equalBytes(trees.digest(slots), digest)) {
      return this.#onceLogged({ same: true, ...vouched });
    }
    const counts = request.counts === true ? { counts: slots.map((slot) => trees.recordsIn(slot)) } : {};
    return this.#onceLogged({ roots: rootsOf(trees, slots), unbuilt, ...counts, ...vouched });
  }

  /** TREE_LEAVES: returns the group hashes of slots, or the leaf hashes of groups. */
  async onLeaves(request: RequestOf<typeof TREE_LEAVES>): Promise<ReplyOf<typeof TREE_LEAVES>> {
    requireEpochReached(request, this.#options.epoch());
    const { trees, scheduler } = this.#options;
    const { task, slots, groups: masks } = request;
    if (slots !== undefined) {
      await scheduler.turn(task, { read: slots.length });
      const vouched = this.vouchFor(request);
      const groups = Buffer.concat(slots.map((slot) => trees.groups(slot)));
      return this.#onceLogged({ groups, unbuilt: this.#unbuilt(task, slots), ...vouched });
    }
    if (masks === undefined) throw malformedRequest(TREE_LEAVES);
    await scheduler.turn(task, { read: masks.length });
    const leaves = Buffer.concat(
      masks.flatMap(({ slot, groups }) => bitsOf(groups).map((group) => trees.leaves(slot, group))),
    );
    const requested = masks.map(({ slot }) => slot);
    const vouched = this.vouchFor(request);
    return this.#onceLogged({ leaves, unbuilt: this.#unbuilt(task, requested), ...vouched });
  }

  /** TREE_KEYS: lists the keys in the given leaves, with their versions or full records. */
  async onKeys(request: RequestOf<typeof TREE_KEYS>): Promise<ReplyOf<typeof TREE_KEYS>> {
    requireEpochReached(request, this.#options.epoch());
    const { task, leaves, from, cursor } = request;
    const packed = packLeaves(leaves);
    this.#checkStorage();
    const slots = leaves.map(({ slot }) => slot);
    this.requireResynced(slots);
    const vouched = this.vouchFor(request);
    const withRecords = request.records === true;
    // An unordered listing that has expired repeats its slot. Its successor is ordered, so that this happens once.
    const isUnordered = request.unordered === true && withRecords && cursor === 0;
    const resumed =
      cursor === undefined || from === undefined
        ? undefined
        : this.#listings.take(cursor, { leaves: packed, from, withRecords });
    const listing =
      resumed ?? new LeafListing(this.#options, { task, leaves, from, withRecords, isUnordered });
    const reading =
      request.mayWait === true && cursor !== undefined
        ? withDeadline(this.#options.clock, PAGE_MS, (deadline) => listing.nextPage(undefined, deadline))
        : listing.nextPage();
    const page = await reading
      .finally(() => this.vouchFor(request))
      .catch(async (error) => {
        await listing.close();
        throw error;
      });
    const response = { ...pageBody(page, withRecords), ...vouched };
    if (cursor !== undefined && page.upTo !== undefined) {
      const next = { leaves: packed, from: page.upTo, withRecords };
      return { ...response, cursor: this.#listings.keep(listing, next) };
    }
    await listing.close();
    return response;
  }

  /** RECORDS: returns the records of as many keys as fit in one response. A missing or corrupt record is sent empty. */
  async onRecords(request: RequestOf<typeof RECORDS>): Promise<ReplyOf<typeof RECORDS>> {
    requireEpochReached(request, this.#options.epoch());
    const { task, keys } = request;
    this.#checkStorage();
    const slots = keys.map(slotOfEngineKey);
    this.requireResynced(slots);
    this.vouchFor(request);
    return { records: await this.#readRecords(task, keys), ...this.vouchFor(request) };
  }

  async #readRecords(task: ExchangeTask, keys: readonly Uint8Array[]): Promise<Uint8Array[]> {
    const records: Uint8Array[] = [];
    let bytes = 0;
    while (records.length < keys.length && bytes < RECORDS_BYTES_MAX) {
      // Start with a small read, then size the next one by the average record size so far.
      const left = RECORDS_BYTES_MAX - bytes;
      const count = records.length === 0 ? 4 : Math.ceil((left * records.length) / (bytes + 1));
      const batch = keys.slice(records.length, records.length + Math.min(count, READ_BATCH_MAX));
      const stored = await this.#options.store.readStored(batch);
      await this.#options.scheduler.turn(task, readWork(stored));
      for (const [i, key] of batch.entries()) {
        const record = this.#validOrEmpty(key, stored[i]);
        if (records.length > 0 && bytes + record.length > RECORDS_BYTES_MAX) return records;
        records.push(record);
        bytes += record.length;
      }
    }
    return records;
  }

  /** RECORDS_PUSH: applies records. Returns one byte per record: 1 if it, or a newer version, is in the log. */
  async onPush(
    sender: string,
    request: RequestOf<typeof RECORDS_PUSH>,
  ): Promise<ReplyOf<typeof RECORDS_PUSH>> {
    requireEpochReached(request, this.#options.epoch());
    const { task, records } = request;
    const { applier, onOffered } = this.#options;
    const placement = this.#options.placement();
    if (!records.every((each) => applier.isValid(each))) throw malformedRequest(RECORDS_PUSH);
    this.#checkStorage();
    if (placement.absences.has(sender)) onOffered(records);
    requireUnmarked(placement, sender);
    const outcomes = await applier.apply(records, { task, sender, isPushed: true });
    return { logged: Uint8Array.from(outcomes, (isInLog) => (isInLog ? 1 : 0)) };
  }

  /** A slot that is behind may hold deleted values. */
  isBehind(slot: number): boolean {
    return this.#options.votes.behind.has(slot);
  }

  requireResynced(slots: readonly number[]): void {
    if (slots.some((slot) => this.isBehind(slot)))
      throw definite('SYNCING', 'this replica is still resyncing after a long absence');
  }

  /** The initiator may remove what this node lacks, and this node may have lost data since it reported on the slots. */
  vouchFor(request: VouchRequest): { readonly vouched?: true } {
    return vouchFor(request, this.#options.reportOn);
  }

  #validOrEmpty(engineKey: Uint8Array, record: Uint8Array | undefined): Uint8Array {
    if (record === undefined) return EMPTY;
    const { hasher, isSound } = this.#options;
    hasher.hash(keyOfEngineKey(engineKey));
    if (checkRecord(record, hasher.lo)) return record;
    isSound(engineKey, record); // Triggers repair of the corrupt record.
    return EMPTY;
  }

  /** The slots that the initiator cannot compare now. */
  #unbuilt(task: ExchangeTask, slots: readonly Slot[]): Slot[] {
    const { trees, isRebuilding } = this.#options;
    const isRepair = task === 'antiEntropy';
    return slots.filter(
      (slot) => !trees.isBuilt(slot) || this.isBehind(slot) || (isRepair && isRebuilding(slot)),
    );
  }

  /** Delays a response until the queued records that the trees include are in the log. */
  async #onceLogged<R>(response: R): Promise<R> {
    if (await this.#options.committer.whenCommitted()) return response;
    throw storageFailed();
  }

  #checkStorage(): void {
    if (this.#options.storage.isFailed) throw storageFailed();
  }
}

function pageBody(
  { keys, records, upTo, corrupt }: LeafKeys,
  withRecords: boolean,
): ReplyOf<typeof TREE_KEYS> {
  return {
    ...(withRecords ? { records } : { keys }),
    upTo: upTo ?? null,
    corrupt: [...corrupt].sort((a, b) => a - b),
  };
}

function rootsOf(trees: SlotTrees, slots: readonly Slot[]): Uint8Array {
  const bytes = new Uint8Array(slots.length * TREE_HASH_BYTES);
  const view = new DataView(bytes.buffer);
  for (const [i, slot] of slots.entries()) {
    view.setUint32(i * TREE_HASH_BYTES, trees.rootHi(slot));
    view.setUint32(i * TREE_HASH_BYTES + 4, trees.rootLo(slot));
  }
  return bytes;
}

function storageFailed(): KvError {
  return definite('STORAGE_FAILED', 'storage has failed on this replica; its records are unavailable');
}
