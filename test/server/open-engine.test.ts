import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { equalBytes } from '../../src/base/bytes.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { FileDirectory } from '../../src/os/file-directory.ts';
import { SystemClock } from '../../src/os/system-clock.ts';
import { systemRandom } from '../../src/os/system-random.ts';
import type { Log } from '../../src/ports/log.ts';
import type { StorageEngine } from '../../src/ports/storage-engine.ts';
import { openEngine } from '../../src/server/open-engine.ts';
import { beginMigration } from '../../src/storage/level/engine-migration.ts';
import { LogEngine } from '../../src/storage/log/log-engine.ts';
import { damageLog, damageTables } from '../support/level-damage.ts';
import { levelDb, writeLevel } from '../support/level-store.ts';
import { longTest } from '../support/long-test.ts';

const clock = new SystemClock();
const SILENT: Log = { level: 'error', debug() {}, info() {}, warn() {}, audit() {}, error() {} };
const KEY = Uint8Array.of(0, 1, 2);
const SLOTS = 300;

/** A directory in which LevelDB has one key. */
async function levelData(t: Test): Promise<string> {
  const data = join(t.testdir(), 'data');
  await writeLevel(data, [[KEY, Uint8Array.of(3)]]);
  return data;
}

function put(engine: StorageEngine, key: Uint8Array, value: Uint8Array): Promise<void> {
  const batch = engine.batch();
  batch.put(key, value);
  return new Promise((resolve, reject) =>
    batch.write(true, (error) => (error === undefined ? resolve() : reject(error))),
  );
}

t.test('a LevelDB without its CURRENT file is not mistaken for an empty directory', async (t) => {
  const data = await levelData(t);
  rmSync(join(data, 'CURRENT'));
  const before = readdirSync(data);
  await t.rejects(openEngine({ storage: 'log', data }, clock, SILENT), {
    code: 'STORAGE_FAILED',
    message: /cannot read the file CURRENT /,
  });
  t.strictSame(readdirSync(data), before, 'nothing was removed');
});

t.test('migration is refused before it starts if a log-engine folder already exists', async (t) => {
  const data = await levelData(t);
  const current = readFileSync(join(data, 'CURRENT'), 'utf8');
  mkdirSync(join(data, 'log-engine'));
  writeFileSync(join(data, 'log-engine', '00000001.data'), 'of before a backup was restored');
  await t.rejects(openEngine({ storage: 'log', data }, clock, SILENT), {
    code: 'STORAGE_FAILED',
    message: /log-engine already exists: move that folder away/,
  });
  t.equal(readFileSync(join(data, 'CURRENT'), 'utf8'), current);
});

t.test('a LevelDB directory converts when it is opened', async (t) => {
  const data = await levelData(t);
  const { engine, name } = await openEngine({ storage: 'auto', data }, clock, SILENT);
  t.equal(name, 'log');
  t.strictSame(readdirSync(data).sort(), ['CURRENT', 'log-engine']);
  await engine.open();
  t.strictSame(engine.getSync(KEY), Uint8Array.of(3));
  t.notOk(engine.hasDroppedWrites);
  await engine.close();
});

t.test(
  'refusals leave the data with LevelDB, and its dropped writes still reach the new store',
  async (t) => {
    const data = join(t.testdir(), 'data');
    const keyOf = (i: number) => Uint8Array.of(0, 1, i >>> 8, i);
    await writeLevel(
      data,
      Array.from({ length: 900 }, (_, i) => [keyOf(i), new Uint8Array(100)]),
    );
    damageLog(data, (log) => log.fill(1, 50, 60));
    for (let attempt = 0; attempt < 3; attempt++) {
      await t.rejects(openEngine({ storage: 'auto', data }, clock, SILENT, { memoryLimitBytes: 64_000 }), {
        code: 'STORAGE_FAILED',
        message: /it has \d+ keys, but .* hold only 100 keys; give the node/,
      });
    }
    t.notMatch(readdirSync(data).join(), /log-engine/);
    const level = levelDb(data);
    t.ok(await level.has(keyOf(899)));
    await level.close();

    const { engine } = await openEngine({ storage: 'auto', data }, clock, SILENT);
    await engine.open();
    t.ok(engine.getSync(keyOf(899)));
    t.ok(engine.hasDroppedWrites);
    t.equal(engine.droppedSlots, undefined, 'in any slot');
    await engine.close();
  },
);

t.test('a check that fails after the copy leaves the data with LevelDB', async (t) => {
  const data = await levelData(t);
  let checks = 0;
  const checkLevel = async () => {
    if (++checks === 2) throw new Error('refused');
  };
  await t.rejects(openEngine({ storage: 'auto', data }, clock, SILENT, { checkLevel }), {
    message: 'refused',
  });
  const level = levelDb(data);
  t.ok(await level.has(KEY));
  await level.close();
});

longTest('a resumed migration still reports the slots that it could not read', async (t) => {
  const data = await levelData(t);
  const copy = new LogEngine({
    directory: new FileDirectory(join(data, 'log-engine.new')),
    clock,
    random: systemRandom(),
  });
  await copy.open();
  await beginMigration(copy, readFileSync(join(data, 'CURRENT'), 'utf8'));
  await copy.recordDropped([7]);
  await copy.close();

  const { engine } = await openEngine({ storage: 'log', data }, clock, SILENT);
  await engine.open();
  t.strictSame(engine.getSync(KEY), Uint8Array.of(3));
  t.ok(engine.hasDroppedWrites);
  t.strictSame((engine as LogEngine).droppedSlots, new Set([7]));
  await engine.close();
});

longTest('migrating corrupt LevelDB tables loses only the unreadable slots', async (t) => {
  const path = join(t.testdir(), 'data');
  const level = levelDb(path, { writeBufferSize: 256 * 1024, maxFileSize: 256 * 1024 });
  const random = new SeededRandom(1);
  const written = new Map<number, Uint8Array>();
  /** In an order in which all tables overlap, so that they are soon merged. */
  const overwrite = async (): Promise<void> => {
    for (let i = 0; i < SLOTS; i++) {
      const slot = (i * 79) % SLOTS;
      const value = Uint8Array.from({ length: 5000 }, () => random.u32());
      await level.put(Uint8Array.of(slot >>> 8, slot, 1), value);
      written.set(slot, value);
    }
  };
  await level.open();
  for (let i = 0; i < 2; i++) await overwrite();
  await level.close();
  damageTables(path);

  const { engine } = await openEngine({ storage: 'log', data: path }, clock, SILENT);
  await engine.open();
  const dropped = engine.droppedSlots!;
  t.ok(dropped.size > 0 && dropped.size < SLOTS / 4, `${dropped.size} of ${SLOTS} slots`);
  const wrong = [...written].filter(([slot, value]) => {
    const found = engine.getSync(Uint8Array.of(slot >>> 8, slot, 1));
    return !dropped.has(slot) && (found === undefined || !equalBytes(found, value));
  });
  t.strictSame(wrong.length, 0, 'everything else is there');
  await put(engine, KEY, Uint8Array.of(4));
  t.strictSame(engine.getSync(KEY), Uint8Array.of(4));
  await engine.close();
});
