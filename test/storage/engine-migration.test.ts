import t from 'tap';
import { compareBytes } from '../../src/base/bytes.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { SystemClock } from '../../src/os/system-clock.ts';
import type { EngineEntry, EngineRange, StorageEngine } from '../../src/ports/storage-engine.ts';
import {
  beginMigration,
  migrateEngine,
  type SourceIterator,
  sourceFingerprint,
} from '../../src/storage/level/engine-migration.ts';
import { LogEngine } from '../../src/storage/log/log-engine.ts';
import { memoryStore } from '../support/memory-store.ts';
import { VirtualFiles } from '../support/virtual-directory.ts';

const clock = new SystemClock();

t.test('migration copies everything despite repeated kills and power losses', async (t) => {
  const seed = Number(process.env.SEED ?? 20260103);
  const random = new SeededRandom(seed);
  const from = memoryStore(clock);
  await from.open();
  const batch = from.batch();
  for (let i = 0; i < 20_000; i++) {
    batch.put(
      Uint8Array.of(random.below(16), random.below(256), i >>> 8, i),
      new Uint8Array(random.below(300)).fill(i),
    );
  }
  await new Promise<void>((resolve) => batch.write(false, () => resolve()));
  const disk = new VirtualFiles(random);
  const engineOn = () =>
    new LogEngine({
      directory: disk.directory(clock),
      clock,
      random,
      fileBytesMax: 500_000,
      fileBytesMin: 100_000,
      garbageBytes: 0,
    });
  let ends = 0;
  for (let isDone = false; !isDone; ends++) {
    const to = engineOn();
    await to.open();
    t.equal(sourceFingerprint(to), ends === 0 ? undefined : 'a store');
    await beginMigration(to, 'a store');
    // The first lives are too short for all of it.
    const life = random.below(ends < 4 ? 100 : 2000);
    const unreadable = async (): Promise<void> => void t.fail('all can be read');
    isDone = await Promise.race([
      migrateEngine({ from, to, onUnreadable: unreadable }).then(() => true),
      turns(life).then(() => false),
    ]);
    if (isDone) await to.close();
    else if (random.below(2) === 0) disk.kill();
    else disk.losePower();
  }
  const to = engineOn();
  await to.open();
  const found = (await all(to)).filter(([key]) => key[0] !== 0xff);
  t.strictSame(found.length, 20_000);
  t.strictSame(found.map(text), (await all(from)).map(text), `SEED=${seed}`);
  t.ok(ends > 3, `it took ${ends} lives`);
  t.notOk(to.hasDroppedWrites);
});

t.test('an unreadable record loses its slot, and not the store', async (t) => {
  const from = memoryStore(clock);
  await from.open();
  const batch = from.batch();
  for (let slot = 0; slot < 10; slot++) {
    for (let i = 0; i < 300; i++) batch.put(Uint8Array.of(0, slot, i >>> 8, i), Uint8Array.of(i));
  }
  batch.put(Uint8Array.of(0xff, 0xff, 1), Uint8Array.of(1));
  await new Promise<void>((resolve) => batch.write(false, () => resolve()));
  // From the hundredth key of slot 4 to the hundredth of slot 5.
  const isBad = ([key]: EngineEntry): boolean => {
    const at = key[1]! * 65_536 + key[2]! * 256 + key[3]!;
    return key[0] === 0 && at >= 4 * 65_536 + 100 && at < 5 * 65_536 + 100;
  };
  const damaged: StorageEngine = Object.create(from, {
    iterate: {
      value: (range: EngineRange): SourceIterator => {
        const iterator = from.iterate(range);
        return {
          next: async (count) => {
            const entries = await iterator.next(count);
            if (entries.some(isBad)) throw new Error('a damaged block');
            return entries;
          },
          close: () => iterator.close(),
        };
      },
    },
  });
  const to = memoryStore(clock);
  await to.open();
  const unreadable: number[] = [];
  await migrateEngine({ from: damaged, to, onUnreadable: async (slot) => void unreadable.push(slot) });
  t.strictSame(unreadable, [4, 5]);
  const slots = (await all(to)).map(([key]) => key[0]! * 256 + key[1]!);
  const counts = [...new Set(slots)].map((slot) => [slot, slots.filter((other) => other === slot).length]);
  const whole = [0, 1, 2, 3].map((slot) => [slot, 300]);
  t.strictSame(counts.slice(0, 5), [...whole, [4, 100]], 'what stands before the damage is there');
  t.strictSame(
    counts.slice(5, -1),
    [6, 7, 8, 9].map((slot) => [slot, 300]),
  );
  t.strictSame(counts.at(-1), [0xffff, 2], 'its notes, and how far it got');
});

t.test('corruption at the end of a slot is detected, also after an interrupted copy', async (t) => {
  const from = memoryStore(clock);
  await from.open();
  const batch = from.batch();
  for (let i = 0; i < 1100; i++) batch.put(Uint8Array.of(0, 7, i >>> 8, i), new Uint8Array(1000));
  await new Promise<void>((resolve) => batch.write(false, () => resolve()));
  /** As LevelDB does, it leaves out what it cannot read, here a key before the others of slot 7, and says so behind the last one. */
  const damaged: StorageEngine = Object.create(from, {
    iterate: {
      value: (range: EngineRange): SourceIterator => {
        const iterator = from.iterate(range);
        const hasLeftOut = compareBytes(range.from, Uint8Array.of(0, 7, 0)) < 0;
        return {
          next: async (count) => {
            const entries = await iterator.next(count);
            if (hasLeftOut && entries.length < count && entries[0]?.[0][1] === 7)
              throw new Error('a damaged block');
            return entries;
          },
          close: () => iterator.close(),
        };
      },
    },
  });
  const to = memoryStore(clock);
  await to.open();
  const unreadable: number[] = [];
  const onUnreadable = async (slot: number): Promise<void> => void unreadable.push(slot);
  const interrupt = (): void => {
    throw new Error('interrupted');
  };
  await t.rejects(migrateEngine({ from: damaged, to, onUnreadable, onProgress: interrupt }), {
    message: 'interrupted',
  });
  t.strictSame(unreadable, [], 'not known yet');
  await migrateEngine({ from: damaged, to, onUnreadable });
  t.strictSame(unreadable, [7]);
});

async function turns(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await new Promise((resolve) => setImmediate(resolve));
}

async function all(engine: StorageEngine): Promise<EngineEntry[]> {
  const iterator = engine.iterate({ from: new Uint8Array(0) });
  const found = await iterator.next(100_000);
  await iterator.close();
  return found;
}

function text([key, value]: EngineEntry): string {
  return `${Buffer.from(key).toString('hex')}=${value.length}:${value[0]}`;
}
