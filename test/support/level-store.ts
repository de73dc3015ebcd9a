/** Writes LevelDB stores, for the tests of their migration. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClassicLevel, type OpenOptions } from 'classic-level';
import { encodeU64, viewOf } from '../../src/base/bytes.ts';
import { crc32 } from '../../src/base/crc32.ts';
import { FileDirectory } from '../../src/os/file-directory.ts';
import { SystemClock } from '../../src/os/system-clock.ts';
import { systemRandom } from '../../src/os/system-random.ts';
import type { EngineEntry } from '../../src/ports/storage-engine.ts';
import { SYNCED_KEY } from '../../src/storage/keyspace.ts';
import { LogEngine } from '../../src/storage/log/log-engine.ts';

/** It opens by itself. */
export function levelDb(path: string, options: OpenOptions = {}): ClassicLevel<Uint8Array, Uint8Array> {
  return new ClassicLevel(path, { keyEncoding: 'view', valueEncoding: 'view', ...options });
}

/** Creates a store with one batch for each entry. The first `synced` batches are counted as fsynced, in the store and in its marker. */
export async function writeLevel(
  path: string,
  entries: readonly EngineEntry[],
  synced = entries.length,
): Promise<void> {
  const db = levelDb(path);
  await db.open();
  for (const [i, [key, value]] of entries.entries()) {
    const batch = db.batch().put(key, value);
    if (i < synced) batch.put(SYNCED_KEY, encodeU64(i + 1));
    await batch.write();
  }
  await db.close();
  writeMarker(path, synced, false);
}

/** Turns the directory of a node that has ended into a LevelDB store with the same entries. */
export async function rewriteAsLevel(data: string): Promise<void> {
  const directory = new FileDirectory(join(data, 'log-engine'));
  const engine = new LogEngine({ directory, clock: new SystemClock(), random: systemRandom() });
  await engine.open();
  const iterator = engine.iterate({ from: new Uint8Array(0) });
  const entries = await iterator.next(Number.MAX_SAFE_INTEGER);
  await iterator.close();
  await engine.close();
  for (const path of [directory.path, join(data, 'CURRENT')]) rmSync(path, { recursive: true });
  await writeLevel(data, entries);
}

export function writeMarker(path: string, count: number, hasLoss: boolean): void {
  const bytes = Uint8Array.of(0, 0, 0, 0, ...encodeU64(count), hasLoss ? 1 : 0);
  viewOf(bytes).setUint32(0, crc32(bytes.subarray(4)));
  writeFileSync(join(path, 'synced'), bytes);
}
