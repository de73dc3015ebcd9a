/** Opening and counting a LevelDB store before its migration. */
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { FileDirectory } from '../../src/os/file-directory.ts';
import { readText } from '../../src/os/text-file.ts';
import type { EngineEntry } from '../../src/ports/storage-engine.ts';
import { hintRange, IDENTITY_KEY, ORDERED_HEAD_KEY, pageRange } from '../../src/storage/keyspace.ts';
import { sizeOf } from '../../src/storage/level/engine-migration.ts';
import { LevelReader } from '../../src/storage/level/level-reader.ts';
import { requireRoom } from '../../src/storage/level/migration-room.ts';
import { damageLog, SILENT_LOG_DAMAGE } from '../support/level-damage.ts';
import { writeLevel, writeMarker } from '../support/level-store.ts';

const MIB = 1024 * 1024;
const ENTRIES = Array.from(
  { length: 400 },
  (_, i): EngineEntry => [Uint8Array.of(0, 0, i >>> 8, i), new Uint8Array(100)],
);

const open = (path: string) => LevelReader.open(new FileDirectory(path), readText);

async function stored(t: Test, entries = ENTRIES, synced?: number): Promise<string> {
  const path = join(t.testdir(), 'data');
  await writeLevel(path, entries, synced);
  return path;
}

async function hasDroppedWrites(path: string): Promise<boolean> {
  const reader = await open(path);
  await reader.close();
  return reader.hasDroppedWrites;
}

t.test('a directory that is already open is refused with its path and advice', async (t) => {
  const path = await stored(t, []);
  const first = await open(path);
  await t.rejects(open(path), {
    code: 'STORAGE_FAILED',
    definite: true,
    message: `cannot open ${path}: another process has it open`,
  });
  await first.close();
  await (await open(path)).close();
});

t.test('a corrupt directory is refused with advice', async (t) => {
  const path = await stored(t, []);
  for (const name of readdirSync(path))
    if (name.startsWith('MANIFEST')) writeFileSync(join(path, name), 'garbage');
  await t.rejects(open(path), { code: 'STORAGE_FAILED', message: /cannot open .*data: .*replace this node/ });
});

t.test('every open reports a loss', async (t) => {
  const losses: Record<string, (path: string) => void> = {
    'a corrupt first block, which the marker cannot show': (path) =>
      damageLog(path, (log) => log.fill(1, 50, 60)),
    'a loss that the last run has only noted in the marker': (path) =>
      writeMarker(path, ENTRIES.length, true),
  };
  for (const [what, damage] of Object.entries(SILENT_LOG_DAMAGE))
    losses[what] = (path) => damageLog(path, damage);
  for (const [what, lose] of Object.entries(losses)) {
    const path = await stored(t);
    lose(path);
    for (let opening = 0; opening < 4; opening++)
      t.ok(await hasDroppedWrites(path), `${what}, opening ${opening}`);
  }
});

t.test('a lost unsynced tail, or a store without a marker, is no loss', async (t) => {
  const path = await stored(t, ENTRIES, 100);
  // In the middle of a record, as a loss of power leaves it.
  damageLog(path, (log) => log.subarray(0, log.length - 1057));
  t.notOk(await hasDroppedWrites(path));
  rmSync(join(path, 'synced'));
  t.notOk(await hasDroppedWrites(path));
  t.notOk(await hasDroppedWrites(path));
});

t.test('records and pages count as keys, and all that is copied counts as bytes', async (t) => {
  const keys = [Uint8Array.of(0, 7), pageRange().from, hintRange().from, IDENTITY_KEY, ORDERED_HEAD_KEY];
  const entries = keys.map((key): EngineEntry => [key, new Uint8Array(1000)]);
  const reader = await open(await stored(t, entries, 0));
  t.strictSame(await sizeOf(reader), { entries: 4, keys: 2, bytes: 4006 + IDENTITY_KEY.length });
  await reader.close();
});

t.test('a store must fit into the memory, and onto the disk with its reserve', async (t) => {
  const size = { entries: 10_000_000, keys: 10_000_000, bytes: 1000 * MIB };
  const withDisk = (freeMib: number) => () =>
    requireRoom('/data', size, {
      memoryBytes: 867 * MIB,
      disk: { freeBytes: freeMib * MIB, totalBytes: 100_000 * MIB },
    });
  t.throws(() => requireRoom('/data', size, { memoryBytes: 512 * MIB, disk: undefined }), {
    code: 'STORAGE_FAILED',
    message:
      /it has 10,000,000 keys, but 512.0 MiB .* only 7,969,177 keys; give the node 866.4 MiB .* or start the previous/,
  });
  t.doesNotThrow(() => requireRoom('/data', size, { memoryBytes: 866 * MIB, disk: undefined }));
  t.throws(withDisk(1600), {
    code: 'STORAGE_FAILED',
    message: /needs 1.6 GiB of free disk space.*free some space/,
  });
  t.doesNotThrow(withDisk(1700));
});
