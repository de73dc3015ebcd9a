/** Cluster-wide queries for all client protocols: pages of a scan or listing. */

import { latin1 } from '../../base/bytes.ts';
import type { KeyRange } from '../../base/key-range.ts';
import { copyValue, withoutContents } from '../../collections/collection.ts';
import { type FoundKey, foundByRead } from '../../ops/key-view.ts';
import { pause } from '../../ports/pause.ts';
import { PagesGone } from '../../replication/pages/page-scope.ts';
import { hasSelf, type RemotePeer } from '../../replication/peer.ts';
import { fetchRange } from '../../replication/remote-range.ts';
import type { ScanRangeRequest, ScanRangeResult } from '../../replication/replica/scan-range.ts';
import { SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import { notAMember } from '../../service/cluster/member-lookup.ts';
import type { StoreParts } from '../../service/cluster/parts.ts';
import type { ReplicaScan } from '../../service/cluster/replica-scan.ts';
import { slotOfEngineKey, slotRange } from '../../storage/keyspace.ts';
import { withoutDueFields } from '../../transactions/expiry.ts';
import type { RecordPage } from '../../transactions/listings/record-page.ts';
import { epochMismatch } from '../../wire/epoch.ts';
import { handle } from '../../wire/peer-rpc.ts';
import {
  type ListedRecords,
  type ListedVersions,
  Listings,
  type RangeRequest,
} from './ranges/by-key/listings.ts';
import type { RangePage } from './ranges/by-key/page.ts';
import { type PackedRun, REPLICA_LIST, type RunRequest } from './ranges/by-key/rpc.ts';
import type { RunParts } from './ranges/by-key/run-reader.ts';
import { RunReader } from './ranges/by-key/run-reader.ts';
import {
  type RecordsRequest,
  type ScanContext,
  type ScannedRecords,
  type ScanPage,
  type ScanPageRequest,
  scanPage,
  scanRecords,
  scanVersions,
  type VersionPage,
  type VersionsRequest,
} from './ranges/by-slot/scan-page.ts';
import { obstacleOf } from './ranges/errors.ts';
import type { RangeMember } from './ranges/run-quorum.ts';

/** The retry interval and total timeout of a scan page while slots are moving. */
const RETRY_MS = 30;
const MOVING_MS_MAX = 3000;
const MOVING_ROUND_TRIPS = 20;
/** How long a listing waits for key indexes. That is enough for those of a new cluster. */
const INDEXING_MS_MAX = 1000;
/** The minimum time between warnings about skipped keys. */
const WARNING_PAUSE_MS = 60_000;
/** The size of a slot is estimated from this many records, if they are within this many slots. */
const SAMPLE_RECORDS = 256;
const SAMPLE_SLOTS_MAX = 256;

export interface ClusterReadsParts
  extends Omit<RunParts, 'coordinator'>,
    StoreParts<
      | 'clock'
      | 'coordinator'
      | 'hasher'
      | 'holds'
      | 'log'
      | 'memory'
      | 'peers'
      | 'state'
      | 'storage'
      | 'transactions'
      | 'trees'
    > {
  readonly replicaScan: Pick<ReplicaScan, 'range'>;
}

export class ClusterReads {
  readonly handlers = [handle(REPLICA_LIST, (request) => this.#ownRun(request))];
  readonly #listings: Listings;
  readonly #parts: ClusterReadsParts;
  #warnedAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: ClusterReadsParts) {
    this.#parts = parts;
    this.#listings = new Listings({
      clock: parts.clock,
      coordinator: parts.coordinator,
      generationOf: ({ name }) => parts.peers.generation(name),
      ownRun: (request) => this.#ownRun(request),
      read: (key, hasValues) => this.#readKey(key, hasValues),
    });
  }

  /** @throws KvError `NOT_A_MEMBER` or `QUORUM_UNAVAILABLE`. */
  async scan(request: ScanPageRequest): Promise<ScanPage> {
    const page = await this.#retryWhileMoving(() => scanPage(request, this.#scanContext(request)));
    if (page.unreadable.length > 0) this.#warn(page.unreadable.length);
    return page;
  }

  /** @throws KvError `NOT_A_MEMBER` or `QUORUM_UNAVAILABLE`. */
  scanVersions(request: VersionsRequest, cursor: Uint8Array | undefined): Promise<VersionPage> {
    return this.#retryWhileMoving(() =>
      scanVersions(request, cursor, this.#scanContext({ cursor, values: false })),
    );
  }

  /** @throws KvError, for which `isIndexUnavailable` may hold. */
  async list(request: RangeRequest, { indexingMs = INDEXING_MS_MAX } = {}): Promise<RangePage> {
    const page = await this.#retryWhileMoving(() => this.#listings.page(request), indexingMs);
    if (page.unreadable.length > 0) this.#warn(page.unreadable.length);
    return page;
  }

  /** {@link scanVersions} in key order. @throws KvError, for which `isIndexUnavailable` may hold. */
  listVersions(ranges: readonly KeyRange[]): Promise<ListedVersions> {
    return this.#retryWhileMoving(() => this.#listings.versions(ranges));
  }

  /** A page for a transaction, in key order. It waits for no index. @throws KvError */
  listRecords(ranges: readonly KeyRange[]): Promise<ListedRecords> {
    return this.#retryWhileMoving(() => this.#listings.records(ranges));
  }

  /** The same in slot order. @throws KvError `NOT_A_MEMBER` or `QUORUM_UNAVAILABLE`. */
  scanRecords(request: RecordsRequest): Promise<ScannedRecords & RecordPage> {
    return this.#retryWhileMoving(async () => {
      const { epoch } = this.#parts.coordinator.placement;
      return { ...(await scanRecords(request, this.#scanContext({ ...request, values: false }))), epoch };
    });
  }

  #ownRun(request: RunRequest): Promise<PackedRun> {
    const read = () =>
      this.#parts.memory.pace(new RunReader(this.#parts, this.#parts.hasher, request).read());
    return this.#parts.holds.whenSettled()?.then(read) ?? read();
  }

  /** @param indexingMs how long to retry while key indexes are incomplete. */
  async #retryWhileMoving<T>(scan: () => Promise<T>, indexingMs = 0): Promise<T> {
    const { clock } = this.#parts;
    const { roundTrips } = this.#parts.coordinator;
    const startMs = clock.monotonicMs();
    const movingMs = roundTrips.waitMs(MOVING_MS_MAX, MOVING_ROUND_TRIPS);
    for (;;) {
      const { placement } = this.#parts.coordinator;
      try {
        return await scan();
      } catch (error) {
        // Errors during a move are transient: the configuration is still spreading, or new owners are catching up.
        const { state, coordinator } = this.#parts;
        const isMoving = state.config?.move !== undefined || placement !== coordinator.placement;
        const waitsMs = { index: indexingMs, configuration: movingMs, other: isMoving ? movingMs : 0 };
        if (clock.monotonicMs() - startMs >= waitsMs[obstacleOf(error) ?? 'other']) throw error;
        await pause(clock, RETRY_MS);
      }
    }
  }

  #warn(keys: number): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs < this.#warnedAtMs + WARNING_PAUSE_MS) return;
    this.#warnedAtMs = nowMs;
    const message = 'a scan skipped keys that are corrupt on a majority of their replicas';
    this.#parts.log.warn(message, { keys });
  }

  #scanContext(request: Pick<ScanPageRequest, 'cursor' | 'values'>): ScanContext {
    const { state, coordinator, peers } = this.#parts;
    const { placement } = coordinator;
    // A non-member's placement has no replicas, so the scan would wrongly succeed with no keys.
    if (state.config === undefined || placement.epoch === 0) throw notAMember();
    return {
      clock: this.#parts.clock,
      placement,
      recordsPerSlot: this.recordsPerSlot(request.cursor),
      // A spare replica is asked later. Under a newer epoch, it could reply for slots that it has purged.
      ask: (member, range) =>
        coordinator.placement === placement
          ? this.fetchRange(member, range)
          : Promise.reject(epochMismatch(coordinator.placement.epoch)),
      generationOf: ({ name }) => peers.generation(name),
      resolveIntent: (key) => this.#readKey(key, request.values),
      async omitDueFields(key, record, nowMs) {
        const found = foundByRead(record, 0, record.length);
        const state = await withoutDueFields(latin1(key), found, nowMs, coordinator);
        if (state === undefined) throw new PagesGone();
        return state;
      },
    };
  }

  /** An ordinary read, which waits for the key's transaction. It asks a majority, because fewer may all lack the intent. */
  #readKey(key: Uint8Array, hasValues: boolean): Promise<FoundKey> {
    return this.#parts.transactions.read(key, ({ value, expiryMs, version }) => ({
      value: value && (hasValues ? copyValue(value) : withoutContents(value)),
      expiryMs,
      version,
    }));
  }

  /** Averages this node's first slots from the cursor on. Keys are hashed, so all slots are about the same size. */
  recordsPerSlot(cursor: Uint8Array | undefined): number {
    const { trees } = this.#parts;
    const { placement } = this.#parts.coordinator;
    const first = cursor === undefined ? 0 : slotOfEngineKey(cursor);
    let [slots, records] = [0, 0];
    for (let i = 0; i < SAMPLE_SLOTS_MAX && records < SAMPLE_RECORDS; i++) {
      const slot = (first + i) % SLOT_COUNT;
      if (!trees.isBuilt(slot) || !hasSelf(placement.owners(slot))) continue;
      slots++;
      records += trees.recordsIn(slot);
    }
    return records < SAMPLE_RECORDS ? 0 : records / slots;
  }

  /** About the number of records in the slot, from which a scan chooses how large a part of the slot to read. */
  divisibleRecordsIn(slot: number): number {
    return this.recordsPerSlot(slotRange(slot as Slot).from);
  }

  async fetchRange(member: RangeMember, range: ScanRangeRequest): Promise<ScanRangeResult> {
    const run = member.isSelf
      ? this.#parts.replicaScan.range(range)
      : fetchRange(this.#parts, this.#parts.hasher, member as RemotePeer, range);
    return this.#parts.memory.pace(run);
  }
}
