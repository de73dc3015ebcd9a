/** The disk port on `node:fs`. The bytes that are set aside are a file in the data directory. */
import { randomBytes } from 'node:crypto';
import { appendFile, rm, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { Disk, DiskSpace } from '../ports/disk.ts';
import { blockBytesOf } from './block-size.ts';

const BALLAST = 'ballast';
const PIECE_BYTES = 256 * 1024;
/** Enough to lock and open a store, and to begin a log. */
const START_BYTES = 4 * 1024 * 1024;
const BLOCK_SIZE_ATTEMPTS = 5;

export class SystemDisk implements Disk {
  readonly #directory: string;
  readonly #ballast: string;
  #blockBytes: number | undefined;
  #attempts = 0;

  constructor(directory: string) {
    this.#directory = directory;
    this.#ballast = join(directory, BALLAST);
  }

  async measure(): Promise<DiskSpace | undefined> {
    try {
      const [stats, aside] = await Promise.all([statfs(this.#directory), this.#asideBytes()]);
      // Some network and FUSE file systems report no size.
      if (stats.blocks === 0) return undefined;
      if (this.#attempts++ < BLOCK_SIZE_ATTEMPTS)
        this.#blockBytes ??= await blockBytesOf(this.#directory, stats);
      const blockBytes = this.#blockBytes ?? stats.bsize;
      return {
        freeBytes: stats.bavail * blockBytes + aside,
        totalBytes: stats.blocks * blockBytes,
      };
    } catch {
      return undefined;
    }
  }

  async setAside(bytes: number): Promise<void> {
    try {
      let aside = await this.#asideBytes();
      if (aside > bytes) {
        await rm(this.#ballast, { force: true });
        aside = 0;
      }
      // Random bytes, because a compressing file system stores zeros in no space.
      for (; aside < bytes; aside += PIECE_BYTES)
        await appendFile(this.#ballast, randomBytes(Math.min(PIECE_BYTES, bytes - aside)), { mode: 0o600 });
    } catch {
      // The storage engine reports a disk that is full or failing.
    }
  }

  /** Releases the bytes that the last run set aside, if the store could not be opened without them. */
  async makeRoomToStart(): Promise<void> {
    const space = await this.measure();
    if (space !== undefined && space.freeBytes - (await this.#asideBytes()) < START_BYTES)
      await this.setAside(0);
  }

  #asideBytes(): Promise<number> {
    return stat(this.#ballast).then(
      ({ size }) => size,
      () => 0,
    );
  }
}
