import t from 'tap';
import type { StoredFile } from '../../../src/ports/directory.ts';
import { DataFile } from '../../../src/storage/log/data-file.ts';
import { searchSources } from '../../../src/storage/log/merge-policy.ts';

interface Given {
  readonly live: number;
  readonly size: number;
  readonly deletions?: number;
}

/** Closed logs with these words, numbered 1, 2, …, and the log that is being written. */
function chosen(files: readonly Given[], allowed: number, free = Infinity): number[] {
  const logs = files.map(({ live, size, deletions = 0 }, i) => {
    const file = logNumbered(i + 1);
    // Whatever was deleted may still lie in an older file.
    return Object.assign(file, {
      live,
      size,
      deletionWords: deletions * 12,
      deletionsNeed: deletions > 0 ? i + 1 : 0,
    });
  });
  const active = logNumbered(files.length + 1);
  const garbageMax = Math.max(allowed, files.reduce((sum, { live }) => sum + live, 0) / 5);
  const limits = { outputMax: 5000, allowed, garbageMax, worth: 0.1, free };
  const step = searchSources(
    () => [...logs, active],
    (file) => file === active,
    limits,
  ).next();
  return (step.done ? step.value : []).map(({ number }) => number);
}

function logNumbered(number: number): DataFile {
  return new DataFile(number, { number, before: number, secret: [0, 0] }, {} as StoredFile);
}

const half = { live: 500, size: 1008 };
const whole = { live: 1000, size: 1008 };

for (const [name, files, allowed, expected] of [
  ['files without anything alive go at once', [{ live: 0, size: 1008 }, whole], 1e6, [1]],
  ['garbage is merged once there is more than is allowed', [whole, half, half], 999, [2, 3]],
  ['and not before', [whole, half, half], 1000, []],
  ['a large store has a share of it, whatever is allowed', [whole, whole, whole, whole, half], 0, []],
  ['many logs are merged for their order', Array(7).fill(whole), 7000, [1, 2, 3, 4, 5]],
  ['but not while they are small', Array(7).fill(whole), 7056, []],
  ['nor when they are few', Array(6).fill(whole), 0, []],
  ['small files are combined', [whole, ...Array(4).fill({ live: 10, size: 18 })], 1e6, [2, 3, 4, 5]],
  ['deletions bring up the oldest file', [whole, { live: 0, size: 1208, deletions: 100 }], 9000, [1]],
  ['but only many of them', [whole, { live: 0, size: 1208, deletions: 100 }], 9600, []],
] as [string, Given[], number, number[]][])
  t.test(name, async (t) => {
    t.strictSame(chosen(files, allowed), expected);
  });

t.test('a merge copies no more than the disk has room for', async (t) => {
  t.strictSame(chosen([half, half, half], 0, 1500), [1, 2]);
  t.strictSame(chosen([half, { live: 100, size: 400 }], 0, 300), [2]);
  t.strictSame(chosen([half, half], 0, 300), []);
});
