/** The measured window, its histograms, and the schedule of an open loop. */
import t from 'tap';
import { LATENCY_MS_MAX, LatencyHistogram } from '../../bench/load/histogram.ts';
import { Measurement } from '../../bench/load/measurement.ts';
import { RateSchedule } from '../../bench/load/rate-schedule.ts';
import { READ, WRITE } from '../../bench/load/workload.ts';

t.test('the window decides what counts as throughput and what as latency', async (t) => {
  const cases: [string, number, number, { operation: boolean; latency: boolean }][] = [
    ['before it', 80, 90, { operation: false, latency: false }],
    ['into it', 90, 110, { operation: true, latency: true }],
    ['within it', 110, 190, { operation: true, latency: true }],
    ['out of it', 190, 260, { operation: false, latency: true }],
    ['over all of it', 50, 250, { operation: false, latency: true }],
    ['after it', 210, 220, { operation: false, latency: false }],
  ];
  for (const [name, startMs, nowMs, { operation, latency }] of cases) {
    const measurement = new Measurement();
    measurement.begin(100);
    measurement.end(200);
    measurement.success(WRITE, startMs, nowMs);
    t.equal(measurement.operations, operation ? 1 : 0, `${name}: throughput`);
    t.equal(measurement.writes.count, latency ? 1 : 0, `${name}: latency`);
    t.equal(measurement.reads.count, 0);
    t.equal(measurement.seconds, 0.1);
  }
});

t.test('before the window only errors count, as warm-up errors', async (t) => {
  const measurement = new Measurement();
  measurement.success(READ, 1, 2);
  measurement.sent(1, 2);
  measurement.failure('BUSY', 0, 2);
  measurement.begin(10);
  measurement.failure('BUSY', 0, 10);
  measurement.failure('BUSY', 0, 11);
  t.equal(measurement.operations + measurement.reads.count + measurement.sendDelays.count, 0);
  t.equal(measurement.warmupErrors, 1);
  t.strictSame([...measurement.errors], [['BUSY', 2]]);
});

t.test('percentiles are in microseconds, right to three digits', async (t) => {
  const histogram = new LatencyHistogram();
  for (let i = 1; i <= 10_000; i++) histogram.record(i / 1000); // 1 µs to 10 ms
  const summary = histogram.summary();
  const cases: [number, number][] = [
    [summary.p50, 5000],
    [summary.p95, 9500],
    [summary.p99, 9900],
    [summary.p99_9, 9990],
    [summary.max, 10_000],
    [summary.mean, 5000],
  ];
  for (const [actual, expected] of cases) {
    t.ok(Math.abs(actual - expected) <= expected / 1000, `${actual} for ${expected}`);
  }
  t.equal(summary.count, 10_000);
});

t.test('no percentile is above the maximum', async (t) => {
  const histogram = new LatencyHistogram();
  for (let ms = 1; ms < 60_000; ms *= 1.37) {
    histogram.record(ms);
    const { p50, p99_9, max } = histogram.summary();
    t.ok(p50 <= max && p99_9 <= max, `${p99_9} of ${max}`);
  }
});

t.test('short latencies keep tenths of a microsecond', async (t) => {
  const histogram = new LatencyHistogram();
  histogram.record(0.0423);
  t.equal(histogram.summary().p50, 42.3);
});

t.test('latencies out of range are clamped', async (t) => {
  const histogram = new LatencyHistogram();
  histogram.record(-1);
  histogram.record(LATENCY_MS_MAX * 10);
  t.equal(histogram.count, 2);
  t.equal(histogram.percentileUs(0), 0);
  t.ok(histogram.summary().max >= LATENCY_MS_MAX * 1000);
});

t.test('an empty histogram has a summary', async (t) => {
  t.strictSame(new LatencyHistogram().summary(), {
    count: 0,
    mean: 0,
    p50: 0,
    p95: 0,
    p99: 0,
    p99_9: 0,
    max: 0,
  });
  t.strictSame(new LatencyHistogram().buckets(), []);
});

t.test('adding keeps every latency', async (t) => {
  const [a, b] = [new LatencyHistogram(), new LatencyHistogram()];
  a.record(1);
  b.record(3);
  a.add(b);
  t.equal(a.count, 2);
  t.ok(a.summary().max >= 3000);
});

t.test('buckets go 1, 2, 5 and leave no gap', async (t) => {
  const histogram = new LatencyHistogram();
  for (const ms of [0.0015, 0.002, 0.0021, 0.03, 0.03, 0.051]) histogram.record(ms);
  t.strictSame(histogram.buckets(), [
    { upToUs: 2, count: 2 },
    { upToUs: 5, count: 1 },
    { upToUs: 10, count: 0 },
    { upToUs: 20, count: 0 },
    { upToUs: 50, count: 2 },
    { upToUs: 100, count: 1 },
  ]);
});

t.test('operations are scheduled at equal intervals', async (t) => {
  const schedule = new RateSchedule(4, 100);
  t.strictSame([schedule.take(), schedule.take(), schedule.take()], [100, 350, 600]);
  t.equal(schedule.nextMs, 850);
});

t.test('a long schedule does not drift', async (t) => {
  const schedule = new RateSchedule(3000, 0);
  for (let i = 0; i < 3_000_000; i++) schedule.take();
  t.equal(schedule.nextMs, 1_000_000);
});

t.test('due operations that were not taken are overdue', async (t) => {
  const schedule = new RateSchedule(1000, 50);
  t.equal(schedule.overdue(49.9), 0);
  t.equal(schedule.overdue(50), 1);
  t.equal(schedule.overdue(59.5), 10);
  schedule.take();
  t.equal(schedule.overdue(59.5), 9);
});
