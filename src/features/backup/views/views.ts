/**
 * The replica's side of backups (`src/docs/backup.md`): it holds its commits, pins a view, and serves the view until the
 * initiator releases it or stops renewing it.
 *
 * The hold is in the group committer, which every change passes. No reply depends on an uncommitted record, so a
 * replica that holds its commits neither changes its storage nor acknowledges anything new.
 */

import { definite, stoppingError } from '../../../base/errors.ts';
import type { NodeStatus } from '../../../base/node-status.ts';
import type { Timer } from '../../../ports/clock.ts';
import { messageOrCrash } from '../../../ports/fatal-assertion.ts';
import type { Parts } from '../../../replication/replica/local-parts.ts';
import type { ScanRangeRequest, ScanRangeResult } from '../../../replication/replica/scan-range.ts';
import type { RoundTrips } from '../../../replication/round-trips.ts';
import type { Deadline } from '../../../scheduling/deadline.ts';
import type { PinnedViews } from '../../../service/cluster/replica-scan.ts';
import type { Generation } from '../../../storage/generation.ts';
import { SLOT_BYTES } from '../../../storage/keyspace.ts';
import type { PageStore } from '../../../storage/pages/page-store.ts';
import { KeySnapshot } from '../../../storage/records/key-snapshot.ts';
import type { Resource, SpaceLevel } from '../../../storage/space/space.ts';
import { epochMismatch, requireEpoch } from '../../../wire/epoch.ts';
import { handle, type ReplyOf, type RequestOf, type RpcHandler } from '../../../wire/peer-rpc.ts';
import { Followers } from '../notes/followers.ts';
import { NotedView } from '../notes/noted-view.ts';
import { BACKUP_KEYS, BACKUP_NOTE, BACKUP_READ, BACKUP_SLOTS } from '../notes/rpcs.ts';
import { LastBackup } from './last-backup.ts';
import {
  BACKUPS_MAX,
  HOLD_MS_MAX,
  HOLD_ROUND_TRIPS,
  NOTES_BYTES_MAX,
  NOTES_MEMORY_SHARE,
  RETAINED_BYTES_MAX,
  VIEW_LEASE_MS,
} from './limits.ts';
import { BACKUP_HOLD, BACKUP_KEEP, BACKUP_RELEASE, BACKUP_RESUME } from './rpcs.ts';
import { noView, View } from './view.ts';

export interface BackupViewsOptions
  extends Parts<
    | 'accepted'
    | 'clock'
    | 'committer'
    | 'hasher'
    | 'holds'
    | 'hybridClock'
    | 'isSound'
    | 'log'
    | 'pages'
    | 'scheduler'
    | 'space'
    | 'storage'
    | 'store'
    | 'trees'
    | 'votes'
  > {
  /** In bytes; 0 for none. */
  readonly memoryLimit: () => number;
  /** Tests lower it. */
  readonly notesBytesMax?: number | undefined;
  /** The engine's files are in memory. */
  readonly holdsStore: boolean;
  readonly roundTrips: RoundTrips;
  readonly epoch: () => number;
}

const RESOURCES: readonly Resource[] = ['disk', 'memory'];
/** In memory, a page takes only an index entry and a name in a ledger. */
const COST_PER_PAGE_BYTE = { disk: 1, memory: 1 / 40 };

interface Hold {
  readonly id: string;
  readonly epoch: number;
  readonly timer: Timer;
  /** Set until the lease takes it over. */
  noted?: NotedView | undefined;
}

interface Lease {
  readonly view: View;
  readonly byKey: KeySnapshot;
  /** Set for a continuous backup. */
  readonly following: { readonly follower: string; readonly view: NotedView } | undefined;
  readonly trees: ReturnType<PageStore['pinSnapshot']>;
  /** Reopening the engine invalidates its snapshots. */
  readonly generation: Generation;
  /** What the node was already short of at the hold. */
  readonly shortages: readonly Resource[];
  endsAtMs: number;
}

export class BackupViews implements PinnedViews {
  readonly #followers: Followers;
  readonly handlers: readonly RpcHandler[];
  readonly #viewHandlers = [
    handle(BACKUP_HOLD, (request) => this.onHold(request)),
    handle(BACKUP_RESUME, (request) => this.onResume(request)),
    handle(BACKUP_KEEP, (request) => this.onKeep(request)),
    handle(BACKUP_RELEASE, (request) => this.onRelease(request)),
    handle(BACKUP_SLOTS, async ({ backup }) => this.#noted(backup).summary()),
    handle(BACKUP_KEYS, (request) => this.#readNoted(request.backup, (view) => view.keys(request))),
    handle(BACKUP_READ, (request) => this.#readNoted(request.backup, (view) => view.read(request))),
    handle(BACKUP_NOTE, (request) => this.onNote(request)),
  ];
  readonly #options: BackupViewsOptions;
  readonly #leases = new Map<string, Lease>();
  readonly #lastBackup: LastBackup;
  #hold: Hold | undefined;

  constructor(options: BackupViewsOptions) {
    this.#options = options;
    this.#lastBackup = new LastBackup(options.storage);
    this.#followers = new Followers({ ...options, notesBytesMax: () => this.#notesBytesMax() });
    this.handlers = [...this.#viewHandlers, ...this.#followers.handlers];
  }

  status(): NodeStatus['backups'] {
    const { takenAtMs = null, momentAtMs = null } = this.#lastBackup;
    return { running: this.#leases.size, lastTakenAtMs: takenAtMs, lastMomentAtMs: momentAtMs };
  }

  /** BACKUP_HOLD. Replies once the view is pinned, with the slots in which it does not count. */
  async onHold(request: RequestOf<typeof BACKUP_HOLD>): Promise<ReplyOf<typeof BACKUP_HOLD>> {
    const { clock, committer, store, space, holds } = this.#options;
    const [id, epoch, { generation }] = [request.backup, this.#options.epoch(), this.#options.storage];
    requireEpoch(request, epoch);
    if (this.#options.scheduler.isStopped) throw stoppingError();
    if (this.#hold !== undefined) throw definite('BUSY', 'another backup is starting');
    const { follower, since } = request;
    // A follower takes one cut at a time, so it has given up on an earlier one.
    for (const [other, { following }] of this.#leases)
      if (follower !== undefined && following?.follower === follower) this.#release(other);
    if (this.#leases.size >= BACKUPS_MAX || this.#leases.has(id))
      throw definite('BUSY', `${this.#leases.size} backups are already running`);
    // A slot that starts voting while the queue drains may need records that are queued behind the hold.
    const votelessBefore = this.#options.votes.nonVotingSlots();
    const hold: Hold = { id, epoch, timer: clock.setTimer(this.#holdMs(), () => this.#release(id)) };
    this.#hold = hold;
    // Otherwise another replica's view could have a group's later write, and this one lack its earlier one.
    holds.isPaused = true;
    const settled = holds.whenSettled();
    if (settled !== undefined) await settled;
    if (this.#hold !== hold) throw definite('BUSY', 'its groups of pipelined commands did not end in time');
    const seq = committer.newestSeq;
    const byKey = new KeySnapshot(store, seq, follower === undefined ? 'system keys' : 'all keys');
    const following =
      follower === undefined
        ? undefined
        : { follower, view: new NotedView(this.#options, this.#followers.notesOf(follower), byKey, seq) };
    hold.noted = following?.view;
    const trees = this.#options.pages.pinSnapshot();
    try {
      if (!(await committer.hold())) throw definite('STORAGE_FAILED', 'its storage has failed');
      if (this.#hold !== hold) throw definite('BUSY', 'its disk did not commit the queued writes in time');
      const voteless = [...new Set([...votelessBefore, ...this.#options.votes.nonVotingSlots()])];
      following?.view.onHeld(since, voteless);
      hold.noted = undefined;
      const snapshot = since === undefined ? store.iterate(new Uint8Array(SLOT_BYTES)) : undefined;
      this.#leases.set(id, {
        view: new View(snapshot, byKey, voteless),
        byKey,
        following,
        trees,
        generation,
        shortages: RESOURCES.filter((resource) => !hasRoom(space.levelOf(resource))),
        endsAtMs: clock.monotonicMs() + VIEW_LEASE_MS,
      });
      return { voteless };
    } catch (error) {
      byKey.close();
      trees.release();
      this.#release(id);
      throw error;
    }
  }

  /** BACKUP_RESUME. A reply confirms that the hold was unbroken, and bounds the version times in the view. */
  async onResume(request: RequestOf<typeof BACKUP_RESUME>): Promise<ReplyOf<typeof BACKUP_RESUME>> {
    const { hybridClock, accepted } = this.#options;
    const [id, hold, epoch] = [request.backup, this.#hold, this.#options.epoch()];
    if (hold?.id !== id)
      throw definite('BUSY', `its hold ended after ${this.#holdMs()} ms, before all replicas were ready`);
    this.#endHold(id);
    if (hold.epoch === epoch && this.#leaseOf(id) !== undefined)
      return { versionTime: Math.max(hybridClock.current(), accepted.time) };
    this.#release(id);
    throw hold.epoch === epoch ? noView() : epochMismatch(epoch);
  }

  /** BACKUP_KEEP: renews the lease, and discards the part of the view that the backup has passed. */
  async onKeep(request: RequestOf<typeof BACKUP_KEEP>): Promise<ReplyOf<typeof BACKUP_KEEP>> {
    const { view } = this.#renew(request.backup);
    if (request.cursor !== undefined) await view.discardBefore(request.cursor);
    return {};
  }

  /** BACKUP_RELEASE. It names a time if the backup is complete. */
  async onRelease(request: RequestOf<typeof BACKUP_RELEASE>): Promise<ReplyOf<typeof BACKUP_RELEASE>> {
    this.#leaseOf(request.backup)?.following?.view.end(request.saved);
    this.#release(request.backup);
    if (request.takenAtMs !== undefined)
      await this.#lastBackup.store(request.takenAtMs, request.isMoment === true);
    return {};
  }

  /** BACKUP_NOTE. After the last one of its comparison, a full backup looks up only system keys. */
  async onNote({
    backup,
    keys,
    isLast,
  }: RequestOf<typeof BACKUP_NOTE>): Promise<ReplyOf<typeof BACKUP_NOTE>> {
    this.#noted(backup).note(keys);
    if (isLast === true) this.#renew(backup).byKey.narrow();
    return {};
  }

  #noted(id: string): NotedView {
    const { following } = this.#renew(id);
    if (following === undefined) throw noView();
    return following.view;
  }

  /** The storage may have been reopened during the read, which would then mix two states. */
  async #readNoted<T>(id: string, read: (view: NotedView) => Promise<T>): Promise<T> {
    const result = await read(this.#noted(id));
    if (this.#leaseOf(id) === undefined) throw noView();
    return result;
  }

  #notesBytesMax(): number {
    const { notesBytesMax = NOTES_BYTES_MAX, memoryLimit } = this.#options;
    return Math.min(notesBytesMax, (memoryLimit() || Infinity) * NOTES_MEMORY_SHARE);
  }

  async read(id: string, request: ScanRangeRequest, deadline?: Deadline): Promise<ScanRangeResult> {
    const { scheduler, isSound, hasher } = this.#options;
    const { view } = this.#renew(id);
    const result =
      request.isLookup === true ? view.lookUp(request, hasher) : await view.read(request, isSound, deadline);
    const bytes = result.entries.reduce((sum, [, record]) => sum + record.length, 0);
    await scheduler.turn('backup', { read: result.entries.length, bytes });
    if (this.#leaseOf(id) === undefined) throw noView();
    return result;
  }

  onTick(nowMs: number): void {
    this.#followers.onTick(nowMs);
    for (const [id, lease] of this.#leases) {
      const resource = RESOURCES.find((each) => this.#mustFree(lease, each));
      if (resource !== undefined)
        this.#options.log.warn('releasing the view of a backup to free space', { backup: id, resource });
      if (resource !== undefined || lease.endsAtMs <= nowMs || this.#leaseOf(id) === undefined)
        this.#release(id);
    }
  }

  stop(): void {
    if (this.#hold !== undefined) this.#release(this.#hold.id);
    for (const id of this.#leases.keys()) this.#release(id);
  }

  /**
   * A view keeps old data from being freed, and the clients' writes matter more than one backup. A view that retains
   * little stays however full the node is, because releasing it would make no room.
   */
  #mustFree({ view, byKey, trees, shortages }: Lease, resource: Resource): boolean {
    if (resource === 'memory' && byKey.coversAllKeys && byKey.bytes > this.#notesBytesMax()) return true;
    const { space, holdsStore } = this.#options;
    const level = space.levelOf(resource);
    if (hasRoom(level) || (level === 'short' && shortages.includes(resource))) return false;
    const retainedIn = (place: Resource) => view.retained[place] + trees.bytes * COST_PER_PAGE_BYTE[place];
    const retainedBytes = retainedIn(resource) + (holdsStore ? retainedIn('disk') : 0);
    return retainedBytes > RETAINED_BYTES_MAX[resource] / this.#leases.size;
  }

  #leaseOf(id: string): Lease | undefined {
    const lease = this.#leases.get(id);
    return lease?.view.isValid === true && !lease.generation.hasEnded ? lease : undefined;
  }

  #renew(id: string): Lease {
    const lease = this.#leaseOf(id);
    if (lease === undefined) throw noView();
    lease.endsAtMs = this.#options.clock.monotonicMs() + VIEW_LEASE_MS;
    return lease;
  }

  #holdMs(): number {
    return this.#options.roundTrips.waitMs(HOLD_MS_MAX, HOLD_ROUND_TRIPS);
  }

  #endHold(id: string): void {
    if (this.#hold?.id !== id) return;
    this.#options.clock.clearTimer(this.#hold.timer);
    this.#hold.noted?.end();
    this.#hold = undefined;
    this.#options.holds.isPaused = false;
    this.#options.committer.resume();
  }

  #release(id: string): void {
    this.#endHold(id);
    this.#leases
      .get(id)
      ?.view.close()
      .catch((error: unknown) =>
        this.#options.log.warn('cannot close the view of a backup', {
          error: messageOrCrash(this.#options.clock, error),
        }),
      );
    this.#leases.get(id)?.following?.view.end();
    this.#leases.get(id)?.trees.release();
    this.#leases.delete(id);
  }
}

/** A node at its capacity gains no room for keys by releasing a view. */
function hasRoom(level: SpaceLevel): boolean {
  return level === 'enough' || level === 'full';
}
