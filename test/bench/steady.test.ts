import t from 'tap';
import { lateGrowth, type Sample, summarize } from '../../bench/suites/steady/samples.ts';

const EMPTY = { entries: 0, tombstones: 0, pages: 0, cachedRecords: 0, pageCacheMib: 0, diskMib: 0 };
const sample = (rssMib: number, heapMib = 0): Sample => ({ ...EMPTY, rssMib, heapMib });

t.test('a period has the peak of any node, but the highest of their lowest heaps', async (t) => {
  const first = [sample(100, 90), sample(300, 30)];
  t.strictSame(summarize([first, [sample(200, 40), sample(200, 80)]]), sample(300, 40));
});

t.test('growth compares the last third of the run with the middle one', async (t) => {
  const growthOf = (...sizes: number[]) =>
    lateGrowth(
      sizes.map((size) => sample(size)),
      'rssMib',
    );
  t.strictSame([growthOf(1, 900, 200, 100, 150, 300), growthOf(10, 50, 50), growthOf(1, 2)], [1.5, 1, null]);
});
