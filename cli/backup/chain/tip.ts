/** Takes over a backup directory for a follower, and finds the point from which it continues. */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { makeDirectory } from '../../../src/os/durable-directory.ts';
import type { FileLock } from '../../../src/os/file-lock.ts';
import { fileError } from '../../system-error.ts';
import { UsageError } from '../../usage-error.ts';
import { DamagedBackup } from '../reader.ts';
import { newId } from '../writer.ts';
import { type Chain, type LinkedHeader, mainFileOf, parseName } from './chain.ts';

/** The newest moment of a chain. */
export interface Tip {
  readonly follower: string;
  /** Undefined if no file tells. */
  readonly clusterId: string | undefined;
  /** 0 in an empty directory. */
  readonly sequence: number;
  /** Undefined if no file tells. */
  readonly moment: string | undefined;
}

const LOCK_NAME = '.lock';
const TEMPORARY_SUFFIX = /\.tmp-[0-9a-f]{8}$/;

/** Creates and locks the directory, and deletes the temporary files of a killed follower. @throws UsageError */
export async function claimDirectory(path: string): Promise<FileLock> {
  // It loads SQLite, which no other command needs.
  const { lockFile } = await import('../../../src/os/file-lock.ts');
  let lock: FileLock | undefined;
  try {
    await makeDirectory(path, 0o700);
    lock = lockFile(join(path, LOCK_NAME));
    if (lock !== undefined) await deleteTemporaryFiles(path);
  } catch (error) {
    lock?.close();
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw fileError('write', path, error);
    throw new UsageError(`${path} is a file, but --follow needs a directory`);
  }
  if (lock !== undefined) return lock;
  throw new UsageError(`another "kvcli backup --follow" is writing ${path}`, {
    advice: 'stop it, or choose another directory',
  });
}

async function deleteTemporaryFiles(path: string): Promise<void> {
  for (const name of await readdir(path))
    if (TEMPORARY_SUFFIX.test(name) && parseName(name.replace(TEMPORARY_SUFFIX, '')) !== undefined)
      await rm(join(path, name));
}

/** Skips damaged files. @throws UsageError at a wrong key. */
export async function findTip(chain: Chain): Promise<Tip> {
  const sequence = chain.files.at(-1)?.sequence ?? 0;
  for (const moment of chain.moments.toReversed()) {
    const header = await unlessDamaged(chain.headerOf(mainFileOf(moment)));
    if (header instanceof DamagedBackup) continue;
    const { clusterId, chain: link } = header;
    return {
      follower: link.follower,
      clusterId,
      sequence,
      moment: link.sequence === sequence ? link.moment : undefined,
    };
  }
  return { follower: newId(), clusterId: undefined, sequence, moment: undefined };
}

/** Reads the files of the newest moment, because further increments are useless if one is damaged. @throws UsageError */
export async function verifyTip(chain: Chain, signal: AbortSignal): Promise<void> {
  let later: LinkedHeader | undefined;
  for (const file of chain.filesOf(chain.moments.at(-1)!)) {
    const { header } = await chain.verifyFile(file, () => signal.throwIfAborted());
    if (later !== undefined) chain.requireLinked(header, later);
    later = header;
  }
}

export function unlessDamaged<T>(reading: Promise<T>): Promise<T | DamagedBackup> {
  return reading.catch((error: unknown) => {
    if (error instanceof DamagedBackup) return error;
    throw error;
  });
}
