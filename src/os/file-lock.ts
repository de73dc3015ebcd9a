/**
 * An exclusive lock on a file. It conflicts with the POSIX locks of other programs, also across containers, and with a second lock
 * in this process. The operating system releases it however the process exits.
 *
 * Node.js has no call for this, but SQLite takes such a lock for a transaction on an empty database. As with any POSIX lock, the
 * process loses it if it opens and closes the file in another way.
 */
import { accessSync, constants, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { withErrnoName } from './errno.ts';

export interface FileLock {
  close(): void;
}

const SQLITE_BUSY = 5;
const SQLITE_NOTADB = 26;

/** Creates the file if it is missing, and leaves it empty. Returns undefined if someone else holds the lock. */
export function lockFile(path: string): FileLock | undefined {
  requireWritable(path);
  // SQLite would take a relative path that starts with `file:` for a URI.
  const database = new DatabaseSync(resolve(path));
  try {
    // A journal file would need space on the disk.
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
    return database;
  } catch (error) {
    database.close();
    const { errcode } = error as { errcode?: number };
    if (errcode === SQLITE_BUSY) return undefined;
    if (errcode !== SQLITE_NOTADB) throw error;
    throw new Error(`${path} must be empty: delete that file while no node uses it`, { cause: error });
  }
}

/** SQLite opens a file that it cannot write as read-only, and then takes only a shared lock. This never opens an existing file. */
function requireWritable(path: string): void {
  try {
    writeFileSync(path, '', { flag: 'wx', mode: 0o600 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw withErrnoName(error);
    accessSync(path, constants.R_OK | constants.W_OK);
  }
}
