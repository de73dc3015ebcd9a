/** Creates and fsyncs directories. A new file or directory survives a power loss only once its parent is fsynced. */
import { mkdir, open, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { withErrnoName } from './errno.ts';

/** Creates a directory and its missing parents, and makes each of them durable. */
export async function makeDirectory(path: string, mode?: number): Promise<void> {
  const absolute = resolve(path);
  const parent = dirname(absolute);
  // One level at a time, because each new directory needs an fsync of its parent.
  const isNew = await makeIfMissing(absolute, mode).catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT' || parent === absolute) throw error;
    await makeDirectory(parent, mode);
    return makeIfMissing(absolute, mode);
  });
  // An existing directory is synced too, because its creator may have crashed first. But its parent may be on a
  // read-only file system, and any parent may be unreadable for this user.
  await syncDirectory(parent).catch((error: NodeJS.ErrnoException) => {
    if (isNew && error.code !== 'EACCES') throw error;
  });
}

/** @returns false if the directory exists already. */
async function makeIfMissing(path: string, mode: number | undefined): Promise<boolean> {
  try {
    await mkdir(path, { mode });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST' && (await stat(path)).isDirectory()) return false;
    throw withErrnoName(error);
  }
}

/** Makes the creations, renames and removals in a directory durable, on systems that can fsync a directory. */
export async function syncDirectory(path: string): Promise<void> {
  try {
    const directory = await open(path, 'r');
    // Nothing was written through this descriptor, so a failed close loses nothing.
    await directory.sync().finally(() => directory.close().catch(() => {}));
  } catch (error) {
    if (!isUnsupported(error as NodeJS.ErrnoException)) throw withErrnoName(error);
  }
}

/**
 * Windows cannot fsync a directory, and neither can some network and FUSE file systems. EBADF comes from those that fsync only
 * descriptors that are open for writing, which a directory never is.
 */
function isUnsupported({ code }: NodeJS.ErrnoException): boolean {
  if (code === 'EINVAL' || code === 'ENOTSUP' || code === 'ENOSYS' || code === 'EBADF') return true;
  return process.platform === 'win32' && (code === 'EPERM' || code === 'EISDIR');
}
