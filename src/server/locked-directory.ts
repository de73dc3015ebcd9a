/**
 * A directory that only one process can use. Node.js has no file locks, so this borrows the lock of an empty LevelDB.
 * The operating system releases it however the process exits, and it also works across containers.
 */
import { FileDirectory } from '../os/file-directory.js';
import { LevelEngine } from '../storage/level-engine.js';

const LOCK_BYTES = 64 * 1024;

export function lockedDirectory(path: string, onCloseError?: (error: Error) => void): FileDirectory {
  return new FileDirectory(
    path,
    (lockPath) => new LevelEngine({ path: lockPath, cacheBytes: LOCK_BYTES, writeBufferBytes: LOCK_BYTES }),
    onCloseError,
  );
}
