/** Operations on a node's data directory: creation, removal, and atomic, durable renames. */
import { access, open, readFile, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { definite, messageOf } from '../base/errors.ts';
import { makeDirectory, syncDirectory } from './durable-directory.ts';
import { throwNamed, withErrnoName } from './errno.ts';

/** Creates the data directory and its parents. */
export async function makeDataDirectory(path: string): Promise<void> {
  try {
    await makeDirectory(path);
  } catch (error) {
    throw definite('STORAGE_FAILED', `cannot create the data directory ${path}: ${messageOf(error)}`, error);
  }
}

export async function exists(path: string): Promise<boolean> {
  try {
    await access(path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw withErrnoName(error);
  }
}

/** Removes a file or a directory tree. A missing path is not an error. */
export async function removeAll(path: string): Promise<void> {
  await rm(path, { recursive: true, force: true }).catch(throwNamed);
}

/** Renames a file or directory within its parent, and fsyncs the parent. */
export async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to).catch(throwNamed);
  await syncDirectory(dirname(to));
}

/** Replaces the content of a file atomically and durably. Does nothing if the file already has that content. */
export async function replaceText(path: string, text: string): Promise<void> {
  if ((await readFile(path, 'utf8').catch(() => undefined)) === text) return;
  const temporary = `${path}.new`;
  await writeSynced(temporary, text).catch(throwNamed);
  await renameDurably(temporary, path);
}

async function writeSynced(path: string, text: string): Promise<void> {
  const file = await open(path, 'w', 0o600);
  try {
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
}
