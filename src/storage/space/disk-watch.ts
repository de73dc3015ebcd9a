/**
 * Follows the free space on the data disk, reports it to {@link Space}, and lets the engine reclaim space and check that it has its files.
 *
 * It measures at every tick, because other processes use the disk too. Writes can fill a small disk between two ticks,
 * so it also subtracts each queued write from the last measurement, and measures more often as the reserve comes near.
 *
 * A store can also run out of data files (`descriptors.ts`). Near that limit, the files that are left count as the free space.
 */

import type { NodeStatus } from '../../base/node-status.ts';
import type { Disk, DiskSpace } from '../../ports/disk.ts';
import type { Log } from '../../ports/log.ts';
import type { EngineReader, StorageEngine } from '../../ports/storage-engine.ts';
import type { Commits } from '../commit/group-committer.ts';
import type { Storage } from '../storage.ts';
import type { Descriptors } from './descriptors.ts';
import { ballastOf, isLow, levelOf, reserveOf, roomOf } from './disk-budget.ts';
import { type Space, spaceAdvice } from './space.ts';

/** The share of the remaining room that may be written between two measurements. It leaves some for other nodes on the disk. */
const STEP_SHARE = 1 / 16;
/** The files count once fewer reserves of them are left than this, and than of the disk. Eviction starts well below. */
const FILES_NEAR_RESERVES = 6;

export interface DiskWatchOptions {
  /** Undefined if the storage is not on a disk. */
  readonly disk: Disk | undefined;
  readonly engine: EngineReader & Pick<StorageEngine, 'onRoom' | 'reclaim'>;
  readonly storage: Pick<Storage, 'isFailed' | 'watchFiles'>;
  readonly committer: Commits;
  readonly space: Space;
  readonly descriptors: Descriptors;
  readonly log: Log;
}

export interface DiskStatus extends DiskSpace {
  /** The free space below which the node refuses growth. */
  readonly reserveBytes: number;
  readonly state: 'ok' | 'low' | 'full';
}

export class DiskWatch {
  /** What merges could free at the last measurement. */
  garbageBytes = 0;
  onMeasured: () => void = () => {};
  readonly #options: DiskWatchOptions;
  /** What the file system has. */
  #disk: (DiskSpace & { readonly reserveBytes: number }) | undefined;
  /** The same, or what the files leave if that is less. */
  #measured: DiskSpace | undefined;
  #reserve = 0;
  #isLowOnFiles = false;
  /** The committer's `writtenBytes` when the last measurement began. */
  #writtenBytes = 0;
  #measuring: Promise<void> | undefined;
  #ballastBytes: number | undefined;
  #settingAside: Promise<void> | undefined;
  #isStopped = false;

  constructor(options: DiskWatchOptions) {
    this.#options = options;
    options.committer.onAlarm = () => {
      this.#report();
      void this.measure();
    };
  }

  onTick(nowMs: number, ownLagMs: number): void {
    if (this.#isStopped) return;
    this.#options.committer.latency.onLag(ownLagMs);
    this.#options.engine.reclaim(nowMs);
    void this.#options.storage.watchFiles();
    void this.measure();
  }

  /** Resolves when the result is in effect. */
  async measure(): Promise<void> {
    const { disk } = this.#options;
    if (disk === undefined || this.#isStopped) return;
    this.#measuring ??= this.#measure(disk).finally(() => {
      this.#measuring = undefined;
    });
    await this.#measuring;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#measuring;
    await this.#settingAside;
  }

  /** The room for data, whether the disk or the number of files limits it. Undefined if it is unknown. */
  status(): DiskStatus | undefined {
    if (this.#measured === undefined) return undefined;
    const isFull = this.#options.space.levelOf('disk') !== 'enough';
    const state = isFull ? 'full' : isLow(this.#measured.freeBytes, this.#reserve) ? 'low' : 'ok';
    return { ...this.#measured, reserveBytes: this.#reserve, state };
  }

  /** For the node status, which shows the disk's own figures. `files` is present if they are the limit. */
  report(): NodeStatus['disk'] {
    const { descriptors, space } = this.#options;
    const { state } = this.status() ?? {};
    if (state === undefined) return undefined;
    const files = { open: descriptors.files, max: descriptors.filesMax };
    return { ...this.#disk!, state, ...(space.isLimitedByFiles && { files }) };
  }

  /** Chooses the tighter of the two limits. */
  #limitBy(disk: DiskSpace, storeBytes: number): DiskSpace {
    const { engine, descriptors, space, log } = this.#options;
    const [{ files, filesMax }, fileBytes] = [descriptors, engine.fileLimits.bytes];
    const byFiles = {
      freeBytes: Math.max(0, filesMax - files) * fileBytes,
      totalBytes: Math.max(filesMax, files) * fileBytes,
    };
    const reservesIn = ({ freeBytes, totalBytes }: DiskSpace) =>
      freeBytes / Math.max(1, reserveOf(totalBytes, storeBytes));
    space.isLimitedByFiles = reservesIn(byFiles) < Math.min(FILES_NEAR_RESERVES, reservesIn(disk));
    const isLowOnFiles =
      space.isLimitedByFiles && isLow(byFiles.freeBytes, reserveOf(byFiles.totalBytes, storeBytes));
    if (isLowOnFiles && !this.#isLowOnFiles)
      log.warn(`the store is near its limit on data files; ${spaceAdvice('disk', 'files')}`, {
        files,
        filesMax,
      });
    this.#isLowOnFiles = isLowOnFiles || (this.#isLowOnFiles && space.isLimitedByFiles);
    return space.isLimitedByFiles ? byFiles : disk;
  }

  async #measure(disk: Disk): Promise<void> {
    const { engine, storage, committer, space } = this.#options;
    const { writtenBytes } = committer;
    const free = await disk.measure();
    if (this.#isStopped) return;
    this.#writtenBytes = writtenBytes;
    // A disk that can no longer be measured must not refuse writes, or limit merges, forever.
    if (free === undefined) {
      this.#measured = undefined;
      engine.onRoom(undefined);
      return space.report('disk', 'enough');
    }
    const { diskBytes = 0, liveBytes = 0 } = engine.use ?? {};
    const measured = this.#limitBy(free, diskBytes);
    this.#disk = { ...free, reserveBytes: reserveOf(free.totalBytes, diskBytes) };
    this.#measured = measured;
    this.garbageBytes = diskBytes - liveBytes;
    this.#reserve = reserveOf(measured.totalBytes, diskBytes);
    this.#report();
    const level = space.levelOf('disk');
    if (level === 'exhausted') this.#setAside(disk, 0);
    else if (level === 'enough' && !storage.isFailed)
      this.#setAside(disk, Math.max(this.#ballastBytes ?? 0, ballastOf(free, this.#disk.reserveBytes)));
    const room = roomOf(measured.freeBytes, this.#reserve, space.eviction.outlook === 'working');
    // Smaller files would only take more descriptors.
    engine.onRoom(space.isLimitedByFiles ? { ...room, fileBytes: Infinity } : room);
    this.onMeasured();
  }

  #report(): void {
    const { committer, space } = this.#options;
    committer.alarmBytes = Infinity;
    if (this.#measured === undefined) return;
    const reserve = this.#reserve;
    const freeBytes = this.#measured.freeBytes - (committer.queuedBytes - this.#writtenBytes);
    space.report('disk', levelOf(freeBytes, reserve, space.levelOf('disk')));
    committer.alarmBytes = committer.queuedBytes + Math.max(freeBytes - reserve, reserve / 4) * STEP_SHARE;
  }

  #setAside(disk: Disk, bytes: number): void {
    if (bytes === this.#ballastBytes || this.#settingAside !== undefined) return;
    this.#ballastBytes = bytes;
    this.#settingAside = disk.setAside(bytes).finally(() => {
      this.#settingAside = undefined;
    });
  }
}
