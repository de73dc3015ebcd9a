/** Whichever unsynced sectors survive a power loss, the log keeps a prefix of its batches. Corruption costs no later ones. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { LogEngine } from '../../../src/storage/log/log-engine.ts';
import { VirtualFiles } from '../../support/virtual-directory.ts';

const SECTOR = 512;
const BATCHES = 12;
const clock = new SystemClock();

function keysOf(batch: number): Uint8Array[] {
  return [Uint8Array.of(0, 1, batch, 0), Uint8Array.of(0, 1, batch, 1)];
}

async function open(disk: VirtualFiles): Promise<LogEngine> {
  const engine = new LogEngine({
    directory: disk.directory(clock),
    clock,
    random: new SeededRandom(1),
    fileBytesMax: 65_536,
    fileBytesMin: 65_536,
  });
  await engine.open();
  return engine;
}

function logOf({ files }: VirtualFiles): Uint8Array {
  return files.get([...files.keys()].find((name) => name.endsWith('.data'))!)!.bytes;
}

/** Without the zeros ahead of the end mark. */
function usedBytes(log: Uint8Array): number {
  return 4 * Math.ceil((log.findLastIndex((byte) => byte !== 0) + 1) / 4);
}

/** @returns the disk of a killed process, and its log after each batch. */
async function written(valueBytes: number, syncedBatches: number, mayZeroFill = false) {
  const disk = new VirtualFiles(new SeededRandom(1));
  const engine = await open(disk);
  engine.mayZeroFill = mayZeroFill;
  const logs: Uint8Array[] = [];
  for (let i = 0; i < BATCHES; i++) {
    const batch = engine.batch();
    for (const key of keysOf(i)) batch.put(key, new Uint8Array(valueBytes + 4 * key[3]!).fill(7));
    await new Promise((resolve) => batch.write(i < syncedBatches, resolve));
    logs.push(logOf(disk).slice(0, usedBytes(logOf(disk))));
  }
  disk.kill();
  return { disk, logs };
}

/** @returns a character for each entry: `+` if it is intact, `-` if it is absent, and `?` if it is corrupt. */
async function survivors(disk: VirtualFiles): Promise<string> {
  const engine = await open(disk);
  const values = await engine.getMany(Array.from({ length: BATCHES }, (_, i) => keysOf(i)).flat());
  disk.kill();
  const entries = values.map((value) => (value === undefined ? '-' : value.length > 0 ? '+' : '?'));
  return entries.join('') + (engine.hasDroppedWrites ? ' damage' : '') + (engine.lostTail ? ' tail' : '');
}

t.test('an unwritten sector ends the log, also at the second start', async (t) => {
  const wrong: string[] = [];
  // The end mark of the first batch falls before, across and after a sector boundary.
  for (const valueBytes of [40, 212, 216, 220])
    for (const sector of [0, 1, 2]) {
      const { disk, logs } = await written(valueBytes, 1);
      const [start, end] = [sector * SECTOR, (sector + 1) * SECTOR];
      if (end + 8 <= logs[0]!.length) continue;
      logOf(disk).fill(0, start, end).set(logs[0]!.subarray(start, end), start);
      const [first, second] = [await survivors(disk), await survivors(disk)];
      if (!/^(\+\+)+(--)+ tail$/.test(first) || `${second} tail` !== first)
        wrong.push(`${valueBytes} bytes, sector ${sector}: ${first}, then ${second}`);
    }
  t.strictSame(wrong, []);
});

t.test('an unwritten sector inside a value ends the log', async (t) => {
  const { disk } = await written(1500, 1);
  logOf(disk).fill(0, 7 * SECTOR, 8 * SECTOR);
  t.matchStrict(await survivors(disk), /^\+\+-+ tail$/);
});

t.test(
  'later batches survive a zeroed sector that was fsynced, and a flipped bit that was not',
  async (t) => {
    const [synced, unsynced] = [await written(1500, BATCHES), await written(1500, 1)];
    logOf(synced.disk).fill(0, 7 * SECTOR, 8 * SECTOR);
    logOf(unsynced.disk)[7 * SECTOR]! ^= 1;
    for (const { disk } of [synced, unsynced]) t.matchStrict(await survivors(disk), /^\+\+\?\++$/);
  },
);

/** The log after the last of {@link BATCHES} fsynced batches, and an fsync marker that a power loss has set back to its start. */
async function withMarkerSetBack(valueBytes: number, mayZeroFill: boolean) {
  const [{ disk, logs }, early] = [
    await written(valueBytes, BATCHES, mayZeroFill),
    await written(valueBytes, 1),
  ];
  disk.files.set('synced', early.disk.files.get('synced')!);
  return { disk, logs };
}

for (const isFilled of [false, true])
  t.test(`no tear of one write passes for several; zero-filled: ${isFilled}`, async (t) => {
    const found = new Set<string | undefined>();
    // The batches end at many places in a sector.
    for (let valueBytes = 200; valueBytes < 200 + SECTOR / 2; valueBytes += 4) {
      const { disk, logs } = await withMarkerSetBack(valueBytes, isFilled);
      const [before, after] = logs.slice(-2) as [Uint8Array, Uint8Array];
      const first = Math.floor((before.length - 8) / SECTOR);
      for (let unwritten = 1; unwritten < 2 ** (Math.ceil(after.length / SECTOR) - first); unwritten++) {
        const torn = new VirtualFiles(new SeededRandom(1));
        torn.copyFrom(disk);
        for (let bit = 0, start = first * SECTOR; start < after.length; bit++, start += SECTOR)
          if ((unwritten >> bit) & 1)
            logOf(torn)
              .fill(0, start, start + SECTOR)
              .set(before.subarray(start, start + SECTOR), start);
        const engine = await open(torn);
        found.add(engine.hasDroppedWrites ? 'damage' : engine.lostTail);
        torn.kill();
      }
    }
    t.strictSame([...found].filter(Boolean), ['one write']);
  });

for (const isFilled of [false, true])
  t.test(
    `damage past the fsync marker shows if a later write has left a trace; zero-filled: ${isFilled}`,
    async (t) => {
      const endOf = (logs: Uint8Array[], batch: number) => logs.at(batch)!.length - 8;
      const inside = (at: number) => Math.ceil((at + 64) / SECTOR) * SECTOR;
      const cases: [string, (logs: Uint8Array[]) => [number, number], string][] = [
        ['a sector of an early batch', (logs) => [inside(endOf(logs, 2)), SECTOR], 'several writes'],
        ['a sector of the last batch but one', (logs) => [inside(endOf(logs, -3)), SECTOR], 'several writes'],
        ['all from the start of the last batch', (logs) => [endOf(logs, -2), 4000], 'several writes'],
        [
          'a sector of the last batch, which looks like a tear',
          (logs) => [inside(endOf(logs, -2)), SECTOR],
          'one write',
        ],
      ];
      for (const [name, rangeIn, expected] of cases) {
        const { disk, logs } = await withMarkerSetBack(1500, isFilled);
        const [start, length] = rangeIn(logs);
        logOf(disk).fill(0, start, start + length);
        t.equal((await open(disk)).lostTail, expected, name);
        disk.kill();
      }
    },
  );

t.test('a zero-filled log keeps its length, and its zeros are at most one lost write', async (t) => {
  const { disk, logs } = await written(1500, BATCHES, true);
  t.strictSame([logs.at(-1)!.length < 40_000, logOf(disk).length], [true, 65_536]);
  const copy = new VirtualFiles(new SeededRandom(1));
  copy.copyFrom(disk);
  t.equal((await open(copy)).lostTail, 'one write');
  copy.kill();
  t.matchStrict(await survivors(disk), /^\+{24} tail$/);
});

t.test('zero-filling ends at a size limit that is no whole number of words', async (t) => {
  const disk = new VirtualFiles(new SeededRandom(1));
  const sizes = { fileBytesMin: 9999, fileBytesMax: 9999 };
  const engine = new LogEngine({
    directory: disk.directory(clock),
    clock,
    random: new SeededRandom(1),
    ...sizes,
  });
  await engine.open();
  engine.mayZeroFill = true;
  const batch = engine.batch();
  batch.put(keysOf(0)[0]!, Uint8Array.of(7));
  t.equal(await new Promise((resolve) => batch.write(true, resolve)), undefined);
  t.equal(logOf(disk).length, 9996);
  disk.kill();
});

t.test('fsynced data that was zeroed is damage in a zero-filled log too', async (t) => {
  for (const batch of [0, 5, BATCHES - 2]) {
    const { disk, logs } = await written(1500, BATCHES, true);
    logOf(disk).fill(0, logs[batch]!.length - 8);
    t.matchStrict(await survivors(disk), /^(\+\+)+(--)+ damage/, `after batch ${batch}`);
  }
});
