/** Wherever a write or an fsync fails, the log loses only an unsynced suffix, and reports no damage. See `fault-run.ts`. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { Dropped, encodeManifest, type Manifest, ManifestFiles } from '../../../src/storage/log/manifest.ts';
import { inFull, inLong } from '../../support/long.ts';
import { FUZZ_SEED } from '../../support/seeds.ts';
import { SECTOR, storeIn, VirtualFiles } from '../../support/virtual-directory.ts';
import { FaultRun } from './fault-run.ts';

const { SEED, SEEDS: COUNT } = process.env;
const SEEDS = Number(COUNT ?? inFull(200, inLong(60, 20)));
/** Only about one seed in twenty loses a tail, so further seeds follow until each kind of event has occurred. */
const EXTRA_SEEDS_MAX = 200;
const FIRST = Number(SEED ?? FUZZ_SEED);

t.test('failed writes, failed fsyncs, kills and power losses cost only an unsynced suffix', async (t) => {
  const counts = { failedCalls: 0, failedOpens: 0, lostTails: 0, merges: 0 };
  const problems: string[] = [];
  const isCovered = () => SEEDS < 20 || Object.values(counts).every((count) => count > 0);
  for (let seed = FIRST; seed < FIRST + (isCovered() ? SEEDS : SEEDS + EXTRA_SEEDS_MAX); seed++) {
    const run = new FaultRun(seed, counts);
    const problem = await run.run();
    if (problem !== undefined)
      problems.push(`SEED=${seed}: ${problem}, after ${run.story.slice(-8).join(', ')}`);
  }
  t.strictSame(problems, []);
  if (SEEDS >= 20) for (const [name, count] of Object.entries(counts)) t.ok(count > 0, `${count} ${name}`);
});

t.test('a later write cannot complete a torn manifest that a start has passed over', async (t) => {
  const disk = new VirtualFiles(new SeededRandom(1));
  const directory = disk.directory(new SystemClock());
  const store = storeIn(disk);
  const manifestOf = (sequence: number, number: number): Manifest => ({
    sequence,
    nextNumber: 30,
    secret: [1, 2],
    files: [{ number, before: number, size: 100, kept: 100 }],
    counts: new Int32Array(4096),
    dropped: new Dropped(),
  });
  const bytesOf = (manifest: Manifest) => new Uint8Array(encodeManifest(manifest).buffer);
  const withFirstSector = (bytes: Uint8Array, manifest: Manifest) => {
    const mixed = bytes.slice();
    mixed.set(bytesOf(manifest).subarray(0, SECTOR));
    return mixed;
  };
  const start = async () => {
    const manifests = new ManifestFiles(directory);
    const manifest = (await manifests.read(await directory.list()))!;
    await manifests.confirm(manifest);
    return manifest.files[0]!.number;
  };
  store.write('manifest-1', bytesOf(manifestOf(35, 26)));
  store.write('manifest-0', withFirstSector(bytesOf(manifestOf(36, 28)), manifestOf(35, 26)));
  t.equal(await start(), 26, 'this start removes file 28');
  store.write('manifest-0', withFirstSector(store.read('manifest-0'), manifestOf(36, 26)));
  t.equal(await start(), 26, 'after a kill during its next write');
});

t.test('a write that a program starts after a power loss does not reach the disk', async (t) => {
  const disk = new VirtualFiles(new SeededRandom(1));
  disk.atOnce = 'always';
  const directory = disk.directory(new SystemClock());
  const file = await directory.open('log');
  await directory.sync();
  disk.losePower();
  file.write(new Uint8Array(8), 0, 8, 0, () => {});
  t.equal(disk.used, 0);
});
