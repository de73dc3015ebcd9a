import { existsSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { FileDirectory } from '../../../src/os/file-directory.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { systemRandom } from '../../../src/os/system-random.ts';
import { LogEngine } from '../../../src/storage/log/log-engine.ts';
import { storageEngineContract } from '../../contract/storage-engine.ts';
import { until } from '../../process/program.ts';
import { openTargets } from '../../support/open-files.ts';
import { skip } from '../../support/skip.ts';

function engineAt(path: string, fileBytes?: number, groupEntriesMax?: number): LogEngine {
  const sizes =
    fileBytes === undefined ? {} : { fileBytesMax: fileBytes, fileBytesMin: fileBytes, garbageBytes: 0 };
  return new LogEngine({
    directory: new FileDirectory(path),
    clock: new SystemClock(),
    random: systemRandom(),
    groupEntriesMax,
    ...sizes,
  });
}

// The directory is the whole file's: the engine still works in it when the fixtures of a test are removed.
const directory = t.testdir();
let stores = 0;

// With large files, and with small ones, which are merged all the time. Last, with slots that are read in batches.
for (const sizes of [[], [2048], [2048, 1]]) {
  storageEngineContract(t, () => {
    const path = join(directory, `store-${++stores}`);
    return { engine: engineAt(path, ...sizes), restarted: () => engineAt(path, ...sizes) };
  });
}

t.test('an open iterator keeps its content through merges, and pins no later file', async (t) => {
  if (!existsSync('/proc/self/fd')) return skip(t, 'needs /proc');
  const path = join(directory, 'pinned');
  const engine = engineAt(path, 2048);
  await engine.open();
  t.teardown(() => engine.close());
  const write = (slots: readonly number[], value: number) => {
    const batch = engine.batch();
    for (const slot of slots) batch.put(Uint8Array.of(0, slot, 1), new Uint8Array(200).fill(value));
    return new Promise<void>((resolve, reject) =>
      batch.write(false, (error) => (error ? reject(error) : resolve())),
    );
  };
  const countPinned = () =>
    openTargets().filter((target) => target.startsWith(path) && target.endsWith('(deleted)')).length;
  await write([1, 2, 3, 4], 0);
  const iterator = engine.iterate({ from: Uint8Array.of(0, 0), to: Uint8Array.of(1, 0) });
  while (engine.use!.merges < 12) await write([1, 2, 5], 1);
  // The thread pool may delete a file before it closes it. A pinned file stays open however long this waits.
  const pinned = await until(
    'at most two deleted files are open',
    () => {
      const count = countPinned();
      return count <= 2 && count;
    },
    5000,
  );
  t.ok(pinned > 0 && pinned <= 2, `${pinned} deleted files are open`);
  const entries = await iterator.next(10);
  await iterator.close();
  t.strictSame(
    entries.map(([key, value]) => `${key[1]}=${value[0]}`),
    ['1=0', '2=0', '3=0', '4=0'],
  );
});
