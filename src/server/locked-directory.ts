/**
 * A directory that only one process can use. The lock is the operating system's, on the file `lock/LOCK`.
 *
 * Releases up to 0.4.0 take it by opening an empty LevelDB in `lock/`, and so does a system on which `lockFile` is
 * unsupported. Both ways lock the same file, so they exclude each other.
 */
import { basename, join } from 'node:path';
import { definite } from '../base/errors.js';
import { FileDirectory } from '../os/file-directory.js';
import { type FileLock, lockFile } from '../os/file-lock.js';
import { LOCK_FILE } from '../ports/directory.js';
import { inUseMessage, LevelEngine } from '../storage/level/level-engine.js';

const LOCKED_FILE = basename(LOCK_FILE);
const LEVEL_BYTES = 64 * 1024;

export function lockedDirectory(path: string, onCloseError?: (error: Error) => void): FileDirectory {
  return new FileDirectory(path, takeLock, onCloseError);
}

async function takeLock(folder: string): Promise<FileLock> {
  const outcome = await lockFile(join(folder, LOCKED_FILE));
  if (outcome === 'taken') throw definite('STORAGE_FAILED', inUseMessage(folder));
  return outcome === 'unsupported' ? lockThroughLevel(folder) : outcome;
}

export async function lockThroughLevel(folder: string): Promise<FileLock> {
  const level = new LevelEngine({ path: folder, cacheBytes: LEVEL_BYTES, writeBufferBytes: LEVEL_BYTES });
  try {
    await level.open();
  } catch {
    // LevelDB's other files may be corrupt. They are safe to delete, even if another process holds the lock.
    const files = lockedDirectory(folder);
    for (const name of (await files.list()).keys()) if (name !== LOCKED_FILE) await files.remove(name);
    await level.open();
  }
  return level;
}
