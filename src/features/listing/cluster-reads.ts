/** Cluster-wide queries for all client protocols: pages of a scan or listing, and the replicas of a key. */

import { latin1 } from '../../base/bytes.ts';
import { definite, type KvError } from '../../base/errors.ts';
import { type JoinWait, waitingLine } from '../../base/join-waits.ts';
import type { KeyRange } from '../../base/key-range.ts';
import { copyValue, withoutContents } from '../../collections/collection.ts';
import { type FoundKey, foundByRead } from '../../ops/key-view.ts';
import { pause } from '../../ports/pause.ts';
import { PagesGone } from '../../replication/pages/page-scope.ts';
import { hasSelf, type RemotePeer, type ReplicaPeer } from '../../replication/peer.ts';
import { fetchRange } from '../../replication/remote-range.ts';
import type { ScanRangeRequest, ScanRangeResult } from '../../replication/replica/scan-range.ts';
import { SLOT_COUNT, type Slot, slotOf } from '../../ring/slot.ts';
import type { ClusterParts, ClusterPorts } from '../../service/cluster/parts.ts';
import type { ReplicaScan } from '../../service/cluster/replica-scan.ts';
import { slotOfEngineKey, slotRange } from '../../storage/keyspace.ts';
import { withoutDueFields } from '../../transactions/expiry.ts';
import { epochMismatch } from '../../wire/epoch.ts';
import { httpField } from '../../wire/http-field.ts';
import { handle } from '../../wire/peer-rpc.ts';
import type { OWNERS_RPC } from '../../wire/requests/admin.ts';
import type { ReplyOf } from '../../wire/requests/client-rpc.ts';
import {
  type ListedRecords,
  type ListedVersions,
  Listings,
  type RangeRequest,
} from './ranges/by-key/listings.ts';
import type { RangePage } from './ranges/by-key/page.ts';
import { type PackedRun, REPLICA_LIST, type RunRequest } from './ranges/by-key/rpc.ts';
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
import type { RecordPage } from './ranges/record-page.ts';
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

export class ClusterReads {
  readonly handlers = [handle(REPLICA_LIST, (request) => this.#ownRun(request))];
  readonly #listings: Listings;
  readonly #parts: ClusterParts;
  readonly #ports: ClusterPorts;
  readonly #own: ReplicaScan;
  readonly #httpAddress: string;
  #warnedAtMs = Number.NEGATIVE_INFINITY;

  /** @param httpAddress this node's HTTP address; empty if it has none. */
  constructor(parts: ClusterParts, ports: ClusterPorts, own: ReplicaScan, httpAddress: string) {
    this.#own = own;
    this.#httpAddress = httpAddress;
    this.#parts = parts;
    this.#ports = ports;
    this.#listings = new Listings({
      clock: ports.clock,
      coordinator: parts.coordinator,
      generationOf: ({ name }) => parts.peers.generation(name),
      ownRun: (request) => this.#ownRun(request),
      read: (key, hasValues) => this.#readKey(key, hasValues),
    });
  }

  /** Looks up a member by name, including this node. */
  peer(name: string): ReplicaPeer {
    return this.#parts.peers.get(name) ?? this.#parts.self;
  }

  /** A member's HTTP address; empty if it has none or has not connected yet. */
  httpAddress(name: string): string {
    return this.#parts.peers.get(name)?.httpAddress ?? this.#httpAddress;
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
      this.#parts.memory.pace(new RunReader(this.#parts, this.#ports.hasher, request).read());
    return this.#parts.holds.whenSettled()?.then(read) ?? read();
  }

  /** @param indexingMs how long to retry while key indexes are incomplete. */
  async #retryWhileMoving<T>(scan: () => Promise<T>, indexingMs = 0): Promise<T> {
    const { clock } = this.#ports;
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
    const nowMs = this.#ports.clock.monotonicMs();
    if (nowMs < this.#warnedAtMs + WARNING_PAUSE_MS) return;
    this.#warnedAtMs = nowMs;
    const message = 'a scan skipped keys that are corrupt on a majority of their replicas';
    this.#ports.log.warn(message, { keys });
  }

  #scanContext(request: Pick<ScanPageRequest, 'cursor' | 'values'>): ScanContext {
    const { state, coordinator, peers } = this.#parts;
    const { placement } = coordinator;
    // A non-member's placement has no replicas, so the scan would wrongly succeed with no keys.
    if (state.config === undefined || placement.epoch === 0) throw notAMember();
    return {
      clock: this.#ports.clock,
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

  /** The slot of a key, its hash, and its replicas. @throws KvError `NOT_A_MEMBER`. */
  async owners(key: Uint8Array): Promise<ReplyOf<typeof OWNERS_RPC>> {
    const { state, slots } = this.#parts;
    const { hasher } = this.#ports;
    hasher.hash(key);
    const { hi, lo } = hasher;
    const { config } = state;
    if (config === undefined || slots === undefined) throw notAMember();
    const slot = slotOf(hi);
    const present = slots.owners(slot);
    // With fewer than N current owners, also list the target owners, although they may not have copied the key yet.
    const missing = Math.max(0, config.replicas - present.length);
    const others = missing === 0 ? [] : slots.target(slot).filter((index) => !present.includes(index));
    const owners = [...present, ...others.slice(0, missing)].map((index) => {
      const { name, address } = config.members[index]!;
      return { name, address, ...httpField(this.httpAddress(name)), live: this.peer(name).isLive };
    });
    return { slot, hash: hex32(hi) + hex32(lo), owners };
  }

  async fetchRange(member: RangeMember, range: ScanRangeRequest): Promise<ScanRangeResult> {
    const run = member.isSelf
      ? this.#own.range(range)
      : fetchRange(this.#parts, this.#ports.hasher, member as RemotePeer, range);
    return this.#parts.memory.pace(run);
  }
}

function hex32(value: number): string {
  return value.toString(16).padStart(8, '0');
}

export function notAMember(waits?: readonly JoinWait[]): KvError {
  const waiting = waitingLine(waits);
  return definite('NOT_A_MEMBER', `this node is still joining its cluster${waiting ? `: ${waiting}` : ''}`);
}
