import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { KvError } from '../../src/base/errors.js';
import { readText } from '../../src/os/text-file.js';
import { lockedDirectory } from '../../src/server/locked-directory.js';
import { LevelEngine } from '../../src/storage/level/level-engine.js';
import { storageEngineContract } from '../contract/storage-engine.js';
import { damageLog, SILENT_LOG_DAMAGE } from '../support/level-damage.js';

/** As a node opens it. */
function engineIn(path: string): LevelEngine {
  return new LevelEngine({ path, readText, directory: lockedDirectory(path) });
}

storageEngineContract(t, (t) => {
  const path = join(t.testdir(), 'data');
  return { engine: engineIn(path), restarted: () => engineIn(path) };
});

t.test('a directory that is already open is refused with its path and advice', async (t) => {
  const path = join(t.testdir(), 'data');
  const first = new LevelEngine({ path });
  const second = new LevelEngine({ path });
  await first.open();
  await t.rejects(second.open(), {
    code: 'STORAGE_FAILED',
    definite: true,
    message: /another process has it open/,
  });
  await t.rejects(second.open(), { message: new RegExp(path) });
  await first.close();
  await second.open();
  await second.close();
});

t.test('a path that cannot be a directory is refused with the cause', async (t) => {
  const path = join(t.testdir({ file: 'text' }), 'file', 'data');
  const error = await new LevelEngine({ path }).open().catch((error: unknown) => error);
  t.ok(error instanceof KvError);
  t.matchStrict(error, { code: 'STORAGE_FAILED', definite: true });
  t.ok((error as KvError).cause instanceof Error);
});

t.test('a corrupt log is reported by this open and the next', async (t) => {
  const flip = (log: Buffer): Buffer => log.fill(log[5000]! ^ 0xff, 5000, 5001);
  for (const [what, damage] of Object.entries({ ...SILENT_LOG_DAMAGE, 'a flipped byte': flip })) {
    const path = join(t.testdir(), 'data');
    const engine = engineIn(path);
    await engine.open();
    await write(engine, 400, true);
    await engine.close();
    damageLog(path, damage);
    for (const [opening, expected] of [true, true, false].entries()) {
      await engine.open();
      t.equal(engine.hasDroppedWrites, expected, `${what}, opening ${opening}`);
      await write(engine, 1, true);
      await engine.close();
    }
  }
});

t.test('a reopen reports a loss until a write succeeds', async (t) => {
  const path = join(t.testdir(), 'data');
  const engine = engineIn(path);
  await engine.open();
  await write(engine, 400, false);
  await write(engine, 1, true);
  await engine.close();
  // Only the first block is lost, which the fsync marker cannot show.
  damageLog(path, (log) => log.fill(1, 50, 60));
  for (let opening = 0; opening < 4; opening++) {
    await engine.open();
    t.ok(engine.hasDroppedWrites, `opening ${opening}`);
    await engine.close();
  }
});

t.test('losing an unsynced tail is not reported as data loss', async (t) => {
  const path = join(t.testdir(), 'data');
  const engine = engineIn(path);
  await engine.open();
  await write(engine, 100, true);
  let synced = 0;
  const sizeOf = (log: Buffer): Buffer => {
    synced = log.length;
    return log;
  };
  damageLog(path, sizeOf);
  await write(engine, 100, false);
  await engine.close();
  // In the middle of a record, as a loss of power leaves it.
  damageLog(path, (log) => log.subarray(0, synced + 57));
  await engine.open();
  t.notOk(engine.hasDroppedWrites);
  await engine.close();
});

t.test('engines with and without fsync markers can open one directory in turn', async (t) => {
  const path = join(t.testdir(), 'data');
  const [older, newer] = [new LevelEngine({ path, readText }), engineIn(path)];
  for (const engine of [older, newer, older, newer]) {
    await engine.open();
    t.notOk(engine.hasDroppedWrites);
    await write(engine, 10, true);
    await engine.close();
  }
});

async function write(engine: LevelEngine, count: number, sync: boolean): Promise<void> {
  for (let i = 0; i < count; i++) {
    const batch = engine.batch();
    batch.put(new TextEncoder().encode(`key-${i}`), new Uint8Array(100));
    await new Promise<void>((resolve, reject) =>
      batch.write(sync, (error) => (error === undefined ? resolve() : reject(error))),
    );
  }
}

t.test('a corrupt directory is refused with advice, and does not crash', async (t) => {
  const path = join(t.testdir(), 'data');
  const engine = new LevelEngine({ path });
  await engine.open();
  await engine.close();
  for (const name of readdirSync(path))
    if (name.startsWith('MANIFEST')) writeFileSync(join(path, name), 'garbage');
  await t.rejects(engine.open(), { code: 'STORAGE_FAILED', message: /cannot open .*data: .*/ });
});
