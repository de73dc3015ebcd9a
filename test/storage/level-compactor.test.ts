/** LevelDB gives back the space of overwritten records when its disk is full, without further writes. */
import { randomBytes } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { Slot } from '../../src/ring/slot.js';
import { engineKey } from '../../src/storage/keyspace.js';
import { LevelCompactor } from '../../src/storage/level/level-compactor.js';
import { LevelEngine } from '../../src/storage/level/level-engine.js';
import { until } from '../process/program.js';

const MIB = 1024 * 1024;
const FULL = { freeBytes: 200 * MIB, wantedBytes: 320 * MIB, mergeBytes: 0, fileBytes: 0 };

t.test('overwritten records leave the disk', async (t) => {
  const path = t.testdir();
  const engine = new LevelEngine({ path });
  await engine.open();
  for (const length of [8192, 1]) {
    const batch = engine.batch();
    for (let slot = 0; slot < 4096; slot += 16)
      batch.put(engineKey(slot as Slot, Uint8Array.of(1)), randomBytes(length));
    await new Promise((resolve) => batch.write(false, resolve));
    // Opening turns the log into a table.
    await engine.close();
    await engine.open();
  }
  const size = (name: string) => statSync(join(path, name), { throwIfNoEntry: false })?.size ?? 0;
  const used = () => readdirSync(path).reduce((sum, name) => sum + size(name), 0);
  t.ok(used() > 2 * MIB);
  engine.onRoom(FULL);
  await until('the files have shrunk', () => {
    engine.reclaim(performance.now());
    return used() < MIB / 4;
  });
  await engine.close();
});

t.test('a sweep needs a full disk with room for a compaction, and changes since the last one', async (t) => {
  let steps = 0;
  const compactor = new LevelCompactor(async () => void steps++);
  let nowMs = 0;
  const stepsWith = async (freeBytes: number): Promise<number> => {
    steps = 0;
    compactor.room = { ...FULL, freeBytes };
    for (let i = 0; i < 200; i++) {
      nowMs += 250;
      compactor.onTick(nowMs);
      await new Promise(setImmediate);
    }
    return steps;
  };
  t.strictSame([await stepsWith(400 * MIB), await stepsWith(MIB)], [0, 0]);
  t.strictSame([await stepsWith(200 * MIB), await stepsWith(200 * MIB)], [128, 0]);
  compactor.hasChanges = true;
  t.equal(await stepsWith(200 * MIB), 128);
});
