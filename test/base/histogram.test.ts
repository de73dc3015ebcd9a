import t from 'tap';
import { Histogram, LONGEST_MS } from '../../src/base/histogram.ts';

/** The bound of the cell that takes a time. */
function boundOf(milliseconds: number): number | undefined {
  const histogram = new Histogram();
  histogram.record(milliseconds);
  return histogram.cumulative(0, Number.POSITIVE_INFINITY).find(([, count]) => count === 1)?.[0];
}

t.test('a duration goes into the first bucket whose bound covers it', async (t) => {
  const cases: [milliseconds: number, boundMs: number | undefined][] = [
    [0, 0.001],
    [0.001, 0.001],
    [0.0011, 0.002],
    [0.004, 0.004],
    [0.0041, 0.005],
    [0.008, 0.008],
    [0.0081, 0.01],
    [1.024, 1.024],
    [1.025, 1.28],
    [LONGEST_MS, LONGEST_MS],
    [LONGEST_MS + 1, undefined],
    [1e12, undefined],
  ];
  for (const [milliseconds, boundMs] of cases) t.equal(boundOf(milliseconds), boundMs, `${milliseconds} ms`);
});

t.test('a bucket bound is at most a quarter above its durations', async (t) => {
  for (let ms = 0.004; ms < LONGEST_MS; ms *= 1.01) {
    const boundMs = boundOf(ms)!;
    if (boundMs < ms || boundMs > ms * 1.25 + 0.001) t.fail(`${ms} ms is in the cell up to ${boundMs}`);
  }
  t.pass('at any length');
});

t.test('a histogram reports its count, sum and cumulative buckets', async (t) => {
  const histogram = new Histogram();
  for (const ms of [1, 2, 3, 1000, 1e6]) histogram.record(ms);
  t.strictSame([histogram.count, histogram.sumMs], [5, 1_001_006]);
  const rows = histogram.cumulative(2, 4);
  t.strictSame(rows, [
    [2.048, 2],
    [2.56, 2],
    [3.072, 3],
    [3.584, 3],
  ]);
});
