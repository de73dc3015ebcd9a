/** The size of a disk whose transfer size is not the unit of its block counts, as on virtiofs. */
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { SystemDisk } from '../../src/os/disk-space.ts';

const { blocks, bsize } = await fs.statfs(tmpdir());
const missing = join(tmpdir(), 'quoral-no-such-directory');

const CASES = [
  ['Node reports the unit', missing, { frsize: 512 }, 512],
  ['only df knows the unit', tmpdir(), {}, bsize],
  ['df fails', missing, {}, 256 * bsize],
] as const;

for (const [name, directory, fields, unit] of CASES) {
  t.test(`the disk is measured when ${name}`, async (t) => {
    t.capture(fs, 'statfs', async () => ({ blocks, bavail: 10, bsize: 256 * bsize, ...fields }));
    syncBuiltinESMExports();
    t.strictSame(await new SystemDisk(directory).measure(), {
      freeBytes: 10 * unit,
      totalBytes: blocks * unit,
    });
  });
}

for (const [failures, unit] of [
  [4, bsize],
  [5, 256 * bsize],
] as const) {
  t.test(`df gets five attempts: ${failures} fail`, async (t) => {
    t.capture(fs, 'statfs', async () => ({ blocks, bavail: 10, bsize: 256 * bsize }));
    syncBuiltinESMExports();
    const directory = await fs.mkdtemp(join(tmpdir(), 'quoral-df-'));
    t.teardown(() => fs.rm(directory, { recursive: true }));
    const disk = new SystemDisk(join(directory, 'data'));
    for (let i = 0; i < failures; i++) await disk.measure();
    await fs.mkdir(join(directory, 'data'));
    t.equal((await disk.measure())?.freeBytes, 10 * unit);
  });
}
