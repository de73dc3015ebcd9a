/**
 * The backups that this node initiates for clients. Each takes a cut, and then scans the members' views page by page,
 * under the slot owners of the cut.
 */

import { compareBytes } from '../../../base/bytes.ts';
import { asKvError, definite } from '../../../base/errors.ts';
import { Collection, isCollection } from '../../../collections/collection.ts';
import { FIELD_ORDER_LEVEL } from '../../../membership/config/feature-level.ts';
import { randomId } from '../../../ports/random-id.ts';
import type { Placement } from '../../../replication/peer.ts';
import { SLOT_COUNT } from '../../../ring/slot.ts';
import type { Payer } from '../../../scheduling/request-terms.ts';
import { type MemberLookup, notAMember } from '../../../service/cluster/member-lookup.ts';
import type { StoreParts } from '../../../service/cluster/parts.ts';
import { SLOT_BYTES, slotOfEngineKey } from '../../../storage/keyspace.ts';
import { TreeReader } from '../../../transactions/protocol/tree-reader.ts';
import { type BackupRecord, packRecords } from '../../../wire/backup-records.ts';
import type { Body } from '../../../wire/body.ts';
import { callLocally, type PeerRpc } from '../../../wire/peer-rpc.ts';
import { BACKUP_FLAGS } from '../../../wire/previous-release.ts';
import type { BACKUP_RPC } from '../../../wire/requests/backup.ts';
import type { StepReply } from '../../../wire/requests/client-rpc.ts';
import type { ClusterReads } from '../../listing/cluster-reads.ts';
import { scanPage } from '../../listing/ranges/by-slot/scan-page.ts';
import type { ScanPlacement } from '../../listing/ranges/by-slot/scan-quorum.ts';
import type { RangeMember } from '../../listing/ranges/run-quorum.ts';
import { type BackupMembers, type Cut, CutAttempt } from '../views/cut.ts';
import { CLIENT_LEASE_MS, VIEW_RENEWAL_MS } from '../views/limits.ts';
import { BACKUP_KEEP, BACKUP_RELEASE } from '../views/rpcs.ts';
import type { BackupViews } from '../views/views.ts';
import { BackupIntents, type CutViews } from './backup-intents.ts';
import { BackupTrees, isPartCursor, pinnedInCut, type RecordsPage, scanPositionOf } from './backup-trees.ts';

const PAGE_RECORDS = 1024;
const CALL_TIMEOUT_MS = 2000;
const NO_PREFIX = new Uint8Array(0);
const WITHOUT_VIEW = {
  isSelf: false,
  isLive: false,
  isSuspect: false,
  roundTripMs: 0,
  latencyMs: 0,
  replyTimes: { isStalled: false },
};

interface Backup {
  readonly id: string;
  readonly cut: Cut;
  readonly views: CutViews;
  readonly intents: BackupIntents;
  readonly trees: BackupTrees;
  /** Whether the client's file can hold ordered hashes. Otherwise it gets them sorted. */
  readonly fieldOrder: boolean;
  /** The members that still have a view. */
  readonly members: Map<string, RangeMember>;
  /** The position in the views of the latest page requested. */
  cursor: Uint8Array;
  hasServedAll: boolean;
  requestedAtMs: number;
  renewedAtMs: number;
}

/** The steps of BACKUP. Each resolves with its reply, and may throw KvError. */
export type BackupSteps = Pick<Backups, 'begin' | 'page' | 'keep' | 'end'>;

export interface BackupsParts
  extends StoreParts<
    | 'clock'
    | 'coordinator'
    | 'fetcher'
    | 'hasher'
    | 'log'
    | 'pages'
    | 'peers'
    | 'random'
    | 'scheduler'
    | 'self'
    | 'state'
  > {
  readonly memberLookup: Pick<MemberLookup, 'peer'>;
  readonly reads: Pick<ClusterReads, 'fetchRange' | 'recordsPerSlot'>;
}

export class Backups implements BackupMembers {
  readonly #parts: BackupsParts;
  readonly #views: BackupViews;
  readonly #running = new Map<string, Backup>();

  /** @param views those of this node's replica. */
  constructor(parts: BackupsParts, views: BackupViews) {
    this.#parts = parts;
    this.#views = views;
  }

  /** @param takesOrder whether the client can store the order of fields. */
  async begin(takesOrder: boolean): Promise<StepReply<typeof BACKUP_RPC, 'begin'>> {
    const { state, coordinator, clock } = this.#parts;
    const { placement } = coordinator;
    if (state.config === undefined || placement.epoch === 0) throw notAMember();
    const { clusterId, redisBehavior } = state.config;
    const id = randomId(this.#parts.random);
    const cut = await new CutAttempt(id, placement, this, clock, coordinator).run();
    const fieldOrder = takesOrder && coordinator.placement.featureLevel >= FIELD_ORDER_LEVEL;
    const members: Map<string, RangeMember> = new Map(
      cut.names.map((name) => [name, this.#scanMember(name, () => members.has(name))] as const),
    );
    const nowMs = clock.monotonicMs();
    const times = { requestedAtMs: nowMs, renewedAtMs: nowMs };
    const cursor = new Uint8Array(SLOT_BYTES);
    const views: CutViews = {
      placement: placementOfViews(placement, members),
      ask: async ({ name }, range) => {
        const peer = this.#parts.memberLookup.peer(name);
        // A member that has left the cluster since is looked up as this node.
        if (peer.name !== name) throw definite('CONNECT_FAILED', 'it is no longer a member');
        return this.#watch(members, name, this.#parts.reads.fetchRange(peer, { ...range, backup: id }));
      },
    };
    const intents = new BackupIntents(views, this.#parts.hasher, coordinator.stragglers, (key, root) => {
      const tree = pinnedInCut(this.#parts, views.placement, key, Collection.decode(root));
      return new TreeReader((read) => tree.evaluate(read), coordinator.pages.pageBytes);
    });
    const newPagesOf = (key: Uint8Array) => intents.newPagesOf(key);
    this.#running.set(id, {
      id,
      cut,
      fieldOrder,
      members,
      views,
      intents,
      trees: new BackupTrees({
        context: this.#parts,
        placement: views.placement,
        newPagesOf,
      }),
      cursor,
      hasServedAll: false,
      ...times,
    });
    const { takenAtMs, versionTime, pauseMs } = cut;
    this.#parts.log.info('backup started', {
      backup: id,
      views: cut.names.join(','),
      pauseMs: Math.ceil(pauseMs),
    });
    return {
      backup: id,
      clusterId,
      takenAtMs,
      versionTime,
      pauseMs,
      ...BACKUP_FLAGS,
      ...(fieldOrder && { fieldOrder }),
      ...(redisBehavior && { redisBehavior }),
    };
  }

  async page(
    id: string,
    payer: Payer,
    cursor: Uint8Array = new Uint8Array(SLOT_BYTES),
  ): Promise<StepReply<typeof BACKUP_RPC, 'page'>> {
    const backup = this.#use(id);
    const [isPart, position] = [isPartCursor(cursor), scanPositionOf(cursor)];
    const isValid = isPart ? backup.trees.hasPart(cursor) : slotOfEngineKey(cursor) < SLOT_COUNT;
    if (!isValid || compareBytes(position, backup.cursor) < 0)
      throw definite('BAD_REQUEST', 'invalid cursor: only the latest page of a backup can be repeated');
    backup.cursor = position;
    const page = await (isPart ? this.#part(backup, cursor, payer) : this.#scan(backup, cursor, payer));
    backup.hasServedAll ||= page.cursor === undefined;
    return {
      records: packRecords(backup.fieldOrder ? page.records : page.records.map(withoutOrder)),
      count: page.records.length,
      cursor: page.cursor ?? null,
      progress: page.cursor === undefined ? 1 : slotOfEngineKey(scanPositionOf(page.cursor)) / SLOT_COUNT,
    };
  }

  async #part({ trees }: Backup, cursor: Uint8Array, payer: Payer): Promise<RecordsPage> {
    const page = await trees.partAt(cursor, payer);
    await this.#parts.scheduler.turn('backup', { bytes: page.records[0]!.value.length });
    return page;
  }

  async #scan(backup: Backup, cursor: Uint8Array, payer: Payer): Promise<RecordsPage> {
    const request = {
      cursor,
      prefix: NO_PREFIX,
      limit: PAGE_RECORDS,
      finishesSlot: true,
      values: true,
      r: 0,
    };
    const page = await scanPage(request, {
      clock: this.#parts.clock,
      ...backup.views,
      // A view never changes, so its run stays true whatever happens to the member.
      generationOf: () => 0,
      recordsPerSlot: this.#parts.reads.recordsPerSlot(cursor),
      isPinned: true,
      resolveIntent: (key, intent) => backup.intents.resolve(key, intent),
    });
    // An attempt that the client gave up on must not replace the collection whose parts it is reading.
    if (compareBytes(cursor, backup.cursor) < 0)
      throw definite('BUSY', 'a later page of this backup has already been requested');
    return backup.trees.recordsOf(page, payer);
  }

  /** Keeps a backup alive while its client requests no pages. */
  async keep(id: string): Promise<Body> {
    this.#use(id);
    return {};
  }

  async end(id: string, isComplete: boolean): Promise<Body> {
    const backup = this.#use(id);
    if (isComplete && !backup.hasServedAll)
      throw definite('BAD_REQUEST', 'the backup is not complete: request its remaining pages');
    this.#running.delete(id);
    this.#parts.log.info(isComplete ? 'backup completed' : 'backup abandoned', { backup: id });
    const body = { backup: id, ...(isComplete ? { takenAtMs: backup.cut.takenAtMs } : {}) };
    // Members without a view are told too, because each reports the time of the last backup.
    const told = (this.#parts.state.config?.members ?? [])
      .filter(({ name }) => backup.members.has(name) || this.problemOf(name) === undefined)
      .map(({ name }) => this.#parts.memberLookup.peer(name));
    await this.#parts.coordinator.stragglers.askAll(told, ({ name }) =>
      this.call(name, BACKUP_RELEASE, body, CALL_TIMEOUT_MS).catch(() => {}),
    );
    return {};
  }

  onTick(nowMs: number): void {
    for (const backup of this.#running.values()) {
      const { id, members, cursor } = backup;
      if (nowMs - backup.requestedAtMs >= CLIENT_LEASE_MS) void this.end(id, false);
      else if (nowMs - backup.renewedAtMs >= VIEW_RENEWAL_MS) {
        backup.renewedAtMs = nowMs;
        for (const name of members.keys())
          this.#watch(
            members,
            name,
            this.call(name, BACKUP_KEEP, { backup: id, cursor }, VIEW_RENEWAL_MS),
          ).catch(() => {});
      }
    }
  }

  problemOf(name: string): string | undefined {
    const { self, peers } = this.#parts;
    const link = peers.get(name);
    const isLive = (name === self.name ? self : link)?.isLive === true;
    return isLive ? undefined : 'is down, or its storage has failed';
  }

  call<Q, R>(name: string, rpc: PeerRpc<Q, R>, request: NoInfer<Q>, timeoutMs: number): Promise<R> {
    const { self, peers } = this.#parts;
    return name === self.name
      ? callLocally(this.#views.handlers, name, rpc, request)
      : peers.call(name, rpc, request, timeoutMs);
  }

  #use(id: string): Backup {
    const backup = this.#running.get(id);
    if (backup === undefined)
      throw definite(
        'BAD_REQUEST',
        'this node no longer has the backup: it has restarted, or the backup was idle for a minute; start a new one',
      );
    backup.requestedAtMs = this.#parts.clock.monotonicMs();
    return backup;
  }

  /** Stops asking a member once it replies that it has no view. */
  #watch<T>(members: Backup['members'], name: string, call: Promise<T>): Promise<T> {
    return call.catch((error: unknown) => {
      if (asKvError(error).code === 'BAD_REQUEST') members.delete(name);
      throw error;
    });
  }

  /** Looks the member up on each use, because its link is replaced when its address changes. */
  #scanMember(name: string, hasView: () => boolean): RangeMember {
    const isLive = () => hasView() && this.problemOf(name) === undefined;
    const peer = () => this.#parts.memberLookup.peer(name);
    return {
      name,
      isSelf: name === this.#parts.self.name,
      roundTripMs: peer().roundTripMs,
      get isLive() {
        return isLive();
      },
      get isSuspect() {
        return peer().isSuspect;
      },
      get latencyMs() {
        return peer().latencyMs;
      },
      get replyTimes() {
        return peer().replyTimes;
      },
    };
  }
}

function withoutOrder(record: BackupRecord): BackupRecord {
  return isCollection(record.value) ? { ...record, value: record.value.sorted() } : record;
}

/** The owners at the cut. R is a majority, whatever the cluster's default is. */
function placementOfViews(placement: Placement, views: ReadonlyMap<string, RangeMember>): ScanPlacement {
  const memberOf = (name: string): RangeMember => views.get(name) ?? { name, ...WITHOUT_VIEW };
  const owners = Array.from({ length: SLOT_COUNT }, (_, slot) =>
    placement.owners(slot).map(({ name }) => memberOf(name)),
  );
  return { readQuorum: 0, writeQuorum: placement.writeQuorum, owners: (slot) => owners[slot]! };
}
