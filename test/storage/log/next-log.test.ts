/** The log that is made before it is needed. What a crash makes of it at any point is in `crashes.test.ts`. */

import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { FileDirectory } from '../../../src/os/file-directory.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { systemRandom } from '../../../src/os/system-random.ts';
import type { Directory } from '../../../src/ports/directory.ts';
import type { DataFile } from '../../../src/storage/log/data-file.ts';
import { FILE_HEADER_WORDS } from '../../../src/storage/log/data-file.ts';
import { KeyHash } from '../../../src/storage/log/key-hash.ts';
import { LogEngine } from '../../../src/storage/log/log-engine.ts';
import { HEADER_WORDS } from '../../../src/storage/log/log-entry.ts';
import { LogState } from '../../../src/storage/log/log-state.ts';
import { ManifestFiles } from '../../../src/storage/log/manifest.ts';
import { NextLog } from '../../../src/storage/log/next-log.ts';
import { VirtualFiles } from '../../support/virtual-directory.ts';

const LOG_BYTES = 64 * 1024;
const VALUE = new Uint8Array(1000).fill(7);
const COUNT = 60;
/** Values that a log takes. */
const FULL = 64;
const SEEDS = 40;

function engineAt(path: string): LogEngine {
  return engineIn(new FileDirectory(path));
}

function engineIn(directory: Directory): LogEngine {
  return new LogEngine({
    directory,
    clock: new SystemClock(),
    random: systemRandom(),
    fileBytesMax: LOG_BYTES,
    fileBytesMin: LOG_BYTES,
  });
}

function put(engine: LogEngine, i: number): Promise<void> {
  const batch = engine.batch();
  batch.put(Uint8Array.of(0, i), VALUE);
  return new Promise((resolve, reject) =>
    batch.write(false, (error) => (error === undefined ? resolve() : reject(error))),
  );
}

const logs = (path: string) => readdirSync(path).filter((name) => name.endsWith('.data'));

t.test('the next log is prepared before the current one fills, and startup finds both', async (t) => {
  const directory = t.testdir();
  const path = join(directory, 'store');
  const engine = engineAt(path);
  await engine.open();
  await put(engine, 0);
  t.equal(logs(path).length, 1);
  for (let i = 1; i < COUNT; i++) await put(engine, i);
  while (logs(path).length < 2) await new Promise((resolve) => setTimeout(resolve, 5));
  // All that is written when the disk has nothing to do any more is what a killed process leaves.
  await new Promise((resolve) => setTimeout(resolve, 100));
  const killed = join(directory, 'killed');
  cpSync(path, killed, { recursive: true });
  for (let i = 0; i < COUNT; i++) await put(engine, i);
  t.ok(logs(path).length >= 2, 'it goes on with the next one');
  await engine.close();
  for (const place of [path, killed]) {
    const again = engineAt(place);
    await again.open();
    t.equal(again.hasDroppedWrites, false, 'nothing is missing');
    const keys = Array.from({ length: COUNT }, (_, i) => Uint8Array.of(0, i));
    const held = await again.getMany(keys);
    t.equal(held.filter((value) => value !== undefined && Buffer.compare(value, VALUE) === 0).length, COUNT);
    await again.close();
  }
});

t.test('a loss of power costs a tail of the last log, and nothing of those before', async (t) => {
  const clock = new SystemClock();
  const lost: string[] = [];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const disk = new VirtualFiles(new SeededRandom(seed));
    const engine = engineIn(disk.directory(clock));
    await engine.open();
    for (let i = 0; i < FULL + 1 + (seed % 8); i++) await put(engine, i);
    disk.losePower();
    const again = engineIn(disk.directory(clock));
    await again.open();
    const held = await again.getMany(Array.from({ length: FULL }, (_, i) => Uint8Array.of(0, i)));
    for (const [i, value] of held.entries())
      if (value === undefined || Buffer.compare(value, VALUE) !== 0) lost.push(`SEED ${seed}: ${i}`);
    await again.close();
  }
  t.strictSame(lost, []);
});

t.test(
  'a power loss does not turn an unnoticed flipped bit in a closed log into a loss of all slots',
  async (t) => {
    const clock = new SystemClock();
    const disk = new VirtualFiles(new SeededRandom(1));
    const engine = engineIn(disk.directory(clock));
    await engine.open();
    for (let i = 0; i < 2 * FULL; i++) await put(engine, i);
    const [name] = disk.files.keys().filter((each) => each.endsWith('.index'));
    const log = disk.files.get(name!.replace('.index', '.data'))!;
    for (const bytes of [log.bytes, log.synced!]) bytes[4 * (FILE_HEADER_WORDS + HEADER_WORDS)]! ^= 1;
    disk.losePower(true);
    const again = engineIn(disk.directory(clock));
    await again.open();
    t.equal(again.hasDroppedWrites, false);
    await again.close();
  },
);

t.test('a prepared empty log never appears to be finished', async (t) => {
  const directory = new VirtualFiles(new SeededRandom(1)).directory(new SystemClock());
  const state = new LogState(directory, new ManifestFiles(directory), [1, 2], new KeyHash(1, 2));
  const coming = new NextLog(state);
  let hasEnded = false;
  let log: DataFile | undefined;
  Object.defineProperty(state, 'nextLog', {
    get: () => log,
    set(next: DataFile | undefined) {
      log = next;
      hasEnded ||= state.files.all().some((file) => file !== state.active && file !== log);
    },
  });
  coming.begin();
  t.equal(await coming.activate(), true);
  t.strictSame([hasEnded, state.files.all().length, log], [false, 1, undefined]);
});
