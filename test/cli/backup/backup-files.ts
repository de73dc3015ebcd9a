/** Builds backup files in memory, and reads them back. */

import type { BackupOrigin } from '../../../cli/backup/layout.ts';
import { type BackupInput, openBackup } from '../../../cli/backup/reader.ts';
import { BackupWriter } from '../../../cli/backup/writer.ts';
import { encodeValue } from '../../../src/collections/collection.ts';
import { type BackupRecord, packRecords } from '../../../src/wire/backup-records.ts';

export const ORIGIN: BackupOrigin = { clusterId: 'c1', takenAtMs: 1_800_000_000_000, versionTime: 2 ** 50 };
export const KEY = '0123456789abcdef'.repeat(4);

export function record(key: string | Uint8Array, value: string | Uint8Array, expiryMs = 0): BackupRecord {
  return { key: Buffer.from(key), expiryMs, value: Buffer.from(value) };
}

/** The preamble and each block of a file with these pages of records. */
export async function backupParts(
  pages: readonly BackupRecord[][],
  key?: string,
  origin = ORIGIN,
): Promise<Buffer[]> {
  const parts: Buffer[] = [];
  const writer = await BackupWriter.start(async (bytes) => void parts.push(Buffer.from(bytes)), origin, key);
  for (const page of pages) await writer.add(packRecords(page));
  await writer.finish();
  return parts;
}

export async function backupBytes(
  pages: readonly BackupRecord[][],
  key?: string,
  origin = ORIGIN,
): Promise<Buffer> {
  return Buffer.concat(await backupParts(pages, key, origin));
}

/** A stream named `f`. */
export function streamOf(bytes: Uint8Array, chunkBytes = bytes.length): BackupInput {
  async function* chunks() {
    for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes);
  }
  return { name: 'f', chunks: chunks() };
}

export async function recordsIn(input: BackupInput, key?: string): Promise<BackupRecord[]> {
  const backup = await openBackup(input, key);
  try {
    const all: BackupRecord[] = [];
    for await (const { records } of backup.blocks())
      for (const each of records) all.push(record(each.key, encodeValue(each.value), each.expiryMs));
    return all;
  } finally {
    backup.close();
  }
}
