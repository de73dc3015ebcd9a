/**
 * File access for imports, exports and backups. Output is written to a temporary file and renamed when complete, so a
 * crash neither leaves a partial file under its name nor damages an earlier one.
 */
import { randomBytes } from 'node:crypto';
import { createReadStream, type ReadStream, type Stats } from 'node:fs';
import { type FileHandle, open, realpath, rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { isatty } from 'node:tty';
import { syncDirectory } from '../../src/os/durable-directory.ts';
import { filterOutput } from '../output/terminal-filter.ts';
import { fileError, systemCode } from '../system-error.ts';

/** These files hold users' data, and a backup also their password hashes. */
const PRIVATE = 0o600;
const OTHERS = 0o007;

export interface Source {
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Undefined if the size is unknown, as for a pipe. */
  readonly totalBytes: number | undefined;
  close(): void;
}

/** @throws UsageError when the file cannot be opened. */
export async function openSource(path: string): Promise<Source> {
  try {
    const stats = await stat(path);
    if (stats.isDirectory()) throw Object.assign(new Error('a directory'), { code: 'EISDIR' });
    const stream = createReadStream(path, { highWaterMark: 256 * 1024 });
    await opened(stream);
    return {
      chunks: stream,
      totalBytes: stats.isFile() ? stats.size : undefined,
      close: () => stream.destroy(),
    };
  } catch (error) {
    throw fileError('read', path, error);
  }
}

function opened(stream: ReadStream): Promise<unknown> {
  return new Promise((resolve, reject) => {
    stream.once('open', resolve);
    stream.once('error', reject);
  });
}

/**
 * A file that appears under its name only on {@link commit}. Devices and pipes cannot be replaced, so they are written
 * directly. Only its owner may read it, unless it replaces a file that was shared with a group and nobody else.
 */
export class AtomicFile {
  readonly #path: string;
  /** Equal to the path if the target is not a regular file. */
  readonly #temporaryPath: string;
  readonly #file: FileHandle;

  private constructor(path: string, temporaryPath: string, file: FileHandle) {
    this.#path = path;
    this.#temporaryPath = temporaryPath;
    this.#file = file;
  }

  /** @throws UsageError if the file cannot be created. */
  static async create(path: string): Promise<AtomicFile> {
    try {
      // Keep a symbolic link and replace its target.
      const target = await realpath(path).catch(() => path);
      const stats = await stat(target).catch(() => undefined);
      if (stats?.isDirectory()) throw Object.assign(new Error('a directory'), { code: 'EISDIR' });
      const isReplaceable = stats?.isFile() ?? true;
      // Not the process id, which runs in different containers often share.
      const temporaryPath = isReplaceable ? `${target}.tmp-${randomBytes(4).toString('hex')}` : target;
      const replaced = isReplaceable ? stats : undefined;
      const file = await open(temporaryPath, isReplaceable ? 'wx' : 'w', PRIVATE);
      if (replaced !== undefined) await copyPermissions(replaced, file);
      return new AtomicFile(target, temporaryPath, file);
    } catch (error) {
      throw fileError('write', path, error);
    }
  }

  async write(data: string | Uint8Array): Promise<void> {
    try {
      await this.#file.writeFile(filterOutput(data, isatty(this.#file.fd)));
    } catch (error) {
      throw fileError('write', this.#path, error);
    }
  }

  /** Fsyncs the file, renames it into place and fsyncs its directory. */
  async commit(): Promise<void> {
    try {
      if (this.#temporaryPath === this.#path) return await this.#file.close();
      await this.#file.sync();
      await this.#file.close();
      await rename(this.#temporaryPath, this.#path);
      await syncDirectory(dirname(this.#path)).catch((error) => {
        // A directory that the user may write but not read cannot be opened for an fsync.
        if (systemCode(error) !== 'EACCES') throw error;
      });
    } catch (error) {
      throw fileError('write', this.#path, error);
    }
  }

  /** Deletes the temporary file, unless it was committed. */
  async discard(): Promise<void> {
    await this.#file.close().catch(() => {});
    if (this.#temporaryPath !== this.#path) await rm(this.#temporaryPath, { force: true });
  }
}

/** Gives `file` the owner, group and non-public mode of the file that it replaces, as far as the user and file system allow. */
async function copyPermissions({ uid, gid, mode }: Stats, file: FileHandle): Promise<void> {
  const succeeds = (change: Promise<void>) =>
    change.then(
      () => true,
      () => false,
    );
  const hasGroup = (await succeeds(file.chown(uid, gid))) || (await succeeds(file.chown(-1, gid)));
  // A mode that admits everyone is the usual umask's, not a choice. The old group's permissions must not pass to another group.
  const keepsGroup = hasGroup && (mode & OTHERS) === 0;
  await succeeds(file.chmod(mode & (keepsGroup ? 0o770 : 0o700)));
}

/** Whether two paths refer to the same file, including through links. */
export async function isSameFile(path: string, other: string): Promise<boolean> {
  const [one, two] = await Promise.all([path, other].map((each) => stat(each).catch(() => undefined)));
  return one !== undefined && two !== undefined && one.dev === two.dev && one.ino === two.ino;
}

export async function isDirectory(path: string): Promise<boolean> {
  return (await stat(path).catch(() => undefined))?.isDirectory() === true;
}

/** Whether the path is a non-empty regular file. */
export async function hasContent(path: string): Promise<boolean> {
  const stats = await stat(path).catch(() => undefined);
  return stats?.isFile() === true && stats.size > 0;
}
