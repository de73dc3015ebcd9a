/**
 * The backups that this node initiates for clients. Each takes a cut, and then scans the members' views page by page,
 * under the slot owners of the cut.
 */

import { compareBytes } from '../../../base/bytes.ts';
import { asKvError, definite } from '../../../base/errors.ts';
import { Collection, isCollection } from '../../../collections/collection.ts';
import type { PageRef } from '../../../collections/tree/page-source.ts';
import { requireFeature, requireLoaded } from '../../../membership/availability.ts';
import { FIELD_ORDER_LEVEL, INCREMENTS_LEVEL } from '../../../membership/config/feature-level.ts';
import { randomId } from '../../../ports/random-id.ts';
import type { Placement, ReplicaPeer } from '../../../replication/peer.ts';
import { SLOT_COUNT } from '../../../ring/slot.ts';
import type { Payer } from '../../../scheduling/request-terms.ts';
import { type MemberLookup, notAMember } from '../../../service/cluster/member-lookup.ts';
import type { StoreParts } from '../../../service/cluster/parts.ts';
import { SLOT_BYTES, slotOfEngineKey } from '../../../storage/keyspace.ts';
import { TreeReader } from '../../../transactions/protocol/tree-reader.ts';
import { type BackupRecord, packRecords } from '../../../wire/backup-records.ts';
import type { Body } from '../../../wire/body.ts';
import type { RequestOf } from '../../../wire/peer-rpc.ts';
import { callLocally, type PeerRpc } from '../../../wire/peer-rpc.ts';
import { BACKUP_FLAGS } from '../../../wire/previous-release.ts';
import type { BACKUP_RPC } from '../../../wire/requests/backup.ts';
import type { StepReply } from '../../../wire/requests/client-rpc.ts';
import type { ClusterReads } from '../../listing/cluster-reads.ts';
import { scanPage } from '../../listing/ranges/by-slot/scan-page.ts';
import type { ScanPlacement } from '../../listing/ranges/by-slot/scan-quorum.ts';
import type { RangeMember } from '../../listing/ranges/run-quorum.ts';
import { BACKUP_POLL } from '../notes/rpcs.ts';
import type { CutRequest } from '../views/cut.ts';
import { type BackupMembers, type Cut, CutAttempt } from '../views/cut.ts';
import { CLIENT_LEASE_MS, VIEW_RENEWAL_MS } from '../views/limits.ts';
import { BACKUP_KEEP, BACKUP_RELEASE } from '../views/rpcs.ts';
import type { BackupViews } from '../views/views.ts';
import { BackupIntents, type CutViews } from './backup-intents.ts';
import { BackupTrees, isPartCursor, pinnedInCut, type RecordsPage, scanPositionOf } from './backup-trees.ts';
import { ChangedKeys } from './changed-keys.ts';
import { Increment } from './increment.ts';
import { type Poll, verdictOf } from './slot-readers.ts';

const PAGE_RECORDS = 1024;
const CALL_TIMEOUT_MS = 2000;
const NO_PREFIX = new Uint8Array(0);
const GAP =
  'no replica of some keys knows their changes: all have restarted or been replaced, or too many keys have changed';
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
  /** Set for a continuous backup. A full one compares the views with it before its scan. */
  readonly changes: ChangedKeys | undefined;
  /** Set if the backup is only an increment. */
  readonly increment: Increment | undefined;
  /** The latest step of the comparison. Once one has failed, so do all later ones. */
  comparing: Promise<unknown>;
  /** The position in the views of the latest page requested. */
  cursor: Uint8Array;
  hasServedAll: boolean;
  requestedAtMs: number;
  renewedAtMs: number;
}

/** The steps of BACKUP. Each resolves with its reply, and may throw KvError. */
export type BackupSteps = Pick<
  Backups,
  'begin' | 'increment' | 'page' | 'changes' | 'treePages' | 'keep' | 'end'
>;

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

  /**
   * @param takesOrder whether the client can store the order of fields.
   * @param follower set if increments will follow.
   */
  async begin(takesOrder: boolean, follower?: string): Promise<StepReply<typeof BACKUP_RPC, 'begin'>> {
    if (follower === undefined) return this.#begin(takesOrder, {});
    return { ...(await this.#begin(takesOrder, { follower })), isFollowed: true };
  }

  /** Begins an increment, unless the members' notes show that it is needless, or impossible. */
  async increment(
    follower: string,
    since: string,
    isDue: boolean,
  ): Promise<StepReply<typeof BACKUP_RPC, 'increment'>> {
    const { clock, coordinator } = this.#parts;
    requireFeature('continuous backups', INCREMENTS_LEVEL, coordinator.placement);
    const atMs = Math.floor(clock.wallMs());
    const verdict = await this.#poll(follower, since);
    if (verdict === 'gap') return { outcome: 'gap', reason: GAP };
    if (!isDue && verdict !== 'urgent') return { outcome: 'waiting' };
    if (verdict !== 'unchanged')
      return { outcome: 'begun', ...(await this.#begin(true, { follower, since })) };
    await this.#tellAll(() => ({ backup: '', takenAtMs: atMs, isMoment: true }));
    return { outcome: 'unchanged', atMs };
  }

  async #poll(follower: string, since: string): Promise<ReturnType<typeof verdictOf>> {
    const { placement, stragglers } = this.#parts.coordinator;
    const asked = this.#liveMembers();
    const polls = new Map<string, Poll | undefined>(asked.map(({ name }) => [name, undefined]));
    const request = { follower, since, epoch: placement.epoch };
    await stragglers.askAll(asked, ({ name }) =>
      this.call(name, BACKUP_POLL, request, CALL_TIMEOUT_MS).then(
        (poll) => polls.set(name, poll),
        () => {},
      ),
    );
    return verdictOf(this.#ownerNames(placement), polls);
  }

  /** This node comes first. Most slots share their owners with others, so each list is built once. */
  #ownerNames(placement: Placement): (slot: number) => readonly string[] {
    const lists = new Map<readonly ReplicaPeer[], readonly string[]>();
    return (slot) =>
      lists.getOrInsertComputed(placement.owners(slot), (owners) =>
        owners.toSorted((a, b) => Number(b.isSelf) - Number(a.isSelf)).map(({ name }) => name),
      );
  }

  async #begin(takesOrder: boolean, following: Omit<CutRequest, 'backup'>) {
    const { state, coordinator, clock, hasher } = this.#parts;
    const { placement } = coordinator;
    const { follower, since } = following;
    if (state.config === undefined || placement.epoch === 0) throw notAMember();
    // A load may have begun during an increment's poll. The cut fails if one begins later.
    requireLoaded(placement);
    if (follower !== undefined) requireFeature('continuous backups', INCREMENTS_LEVEL, placement);
    const { clusterId, redisBehavior } = state.config;
    const id = randomId(this.#parts.random);
    const cut = await new CutAttempt({ backup: id, ...following }, placement, this, clock, coordinator).run();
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
    const trees = new BackupTrees({ context: this.#parts, placement: views.placement, newPagesOf });
    const kind = since === undefined ? 'full' : 'increment';
    const ownersOf = this.#ownerNames(placement);
    const changes =
      follower === undefined
        ? undefined
        : new ChangedKeys({ backup: id, kind, names: cut.names, ownersOf, members: this, hasher });
    this.#running.set(id, {
      id,
      cut,
      fieldOrder,
      members,
      views,
      intents,
      trees,
      changes,
      increment: kind === 'full' ? undefined : new Increment(changes!, intents, trees),
      comparing: Promise.resolve(),
      cursor,
      hasServedAll: false,
      ...times,
    });
    const { takenAtMs, versionTime, pauseMs } = cut;
    const fields = { backup: id, views: cut.names.join(','), pauseMs: Math.ceil(pauseMs) };
    if (kind === 'full') this.#parts.log.info('backup started', fields);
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
    if (backup.increment !== undefined)
      throw definite('BAD_REQUEST', 'an increment has only pages of changes');
    if (!(await this.#compareViews(backup))) return { records: NO_PREFIX, count: 0, cursor, progress: 0 };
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

  /** One step of the comparison that precedes the scan of a followed backup. @returns whether the comparison had ended. */
  async #compareViews(backup: Backup): Promise<boolean> {
    const { changes } = backup;
    if (changes === undefined) return true;
    const step = backup.comparing.then(async () => {
      if (changes.isDone) return true;
      await changes.next();
      return false;
    });
    backup.comparing = step;
    // Repeating the page would not help, unlike after most errors of a scan.
    return step.catch((error: unknown) => {
      throw definite('BAD_REQUEST', `${asKvError(error).message}; start a new backup`);
    });
  }

  async changes(id: string, payer: Payer): Promise<StepReply<typeof BACKUP_RPC, 'changes'>> {
    return this.#incrementOf(id).nextPage(payer);
  }

  async treePages(
    id: string,
    key: Uint8Array,
    refs: readonly PageRef[],
  ): Promise<StepReply<typeof BACKUP_RPC, 'treePages'>> {
    const pages = await this.#incrementOf(id).treePages(key, refs);
    await this.#parts.scheduler.turn('backup', { bytes: pages.reduce((sum, { length }) => sum + length, 0) });
    return { pages };
  }

  #incrementOf(id: string): Increment {
    const { increment } = this.#use(id);
    if (increment === undefined) throw definite('BAD_REQUEST', 'this backup is not an increment');
    return increment;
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
    const locked: Uint8Array[] = [];
    const page = await scanPage(request, {
      clock: this.#parts.clock,
      ...backup.views,
      // A view never changes, so its run stays true whatever happens to the member.
      generationOf: () => 0,
      recordsPerSlot: this.#parts.reads.recordsPerSlot(cursor),
      isPinned: true,
      resolveIntent: (key, intent) => {
        locked.push(key);
        return backup.intents.resolve(key, intent);
      },
    });
    // Their transactions may commit before the next cut, and release them only after it.
    await backup.changes?.note(locked);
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

  /** @param moment the name under which a follower has saved the cut. */
  async end(id: string, isComplete: boolean, moment?: string): Promise<Body> {
    const backup = this.#use(id);
    const { changes, increment, cut } = backup;
    if (isComplete && !(increment ?? backup).hasServedAll)
      throw definite('BAD_REQUEST', 'the backup is not complete: request its remaining pages');
    this.#running.delete(id);
    if (increment === undefined)
      this.#parts.log.info(isComplete ? 'backup completed' : 'backup abandoned', { backup: id });
    const releaseOf = (name: string): RequestOf<typeof BACKUP_RELEASE> => {
      if (!isComplete) return { backup: id };
      if (changes === undefined || moment === undefined) return { backup: id, takenAtMs: cut.takenAtMs };
      const slots = changes.slotsOf(name);
      return { backup: id, takenAtMs: cut.takenAtMs, isMoment: true, saved: slots && { moment, slots } };
    };
    await this.#tellAll(releaseOf, backup.members);
    return {};
  }

  /** Members without a view are told too, because each reports the time of the last backup. */
  #tellAll(
    releaseOf: (name: string) => RequestOf<typeof BACKUP_RELEASE>,
    withViews?: Backup['members'],
  ): Promise<void> {
    return this.#parts.coordinator.stragglers.askAll(this.#liveMembers(withViews), ({ name }) =>
      this.call(name, BACKUP_RELEASE, releaseOf(name), CALL_TIMEOUT_MS).catch(() => {}),
    );
  }

  #liveMembers(orAmong?: Backup['members']): ReplicaPeer[] {
    return (this.#parts.state.config?.members ?? [])
      .filter(({ name }) => orAmong?.has(name) === true || this.problemOf(name) === undefined)
      .map(({ name }) => this.#parts.memberLookup.peer(name));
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
