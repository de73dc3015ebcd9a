/** The members' traffic histories, and their sum. */
import t from 'tap';
import { Histogram } from '../../src/base/histogram.ts';
import type { TrafficOperation } from '../../src/base/overview.ts';
import { ClusterTraffic } from '../../src/monitoring/cluster-traffic.ts';
import { TrafficHistory } from '../../src/monitoring/traffic-history.ts';
import { STEP_MS, STEPS } from '../../src/monitoring/traffic-sample.ts';

const at = (step: number): number => (1000 + step) * STEP_MS;

function member(startStep: number) {
  const counts = () => ({
    ok: new Float64Array(4),
    error: new Float64Array(4),
    durations: new Histogram(),
  });
  const totals = { get: counts(), set: counts(), delete: counts(), atomic: counts() };
  const reading = { monotonicMs: 0, cpuUs: 5e6, usedBytes: 0, limitBytes: 0 };
  const history = new TrafficHistory(totals, () => ({ ...reading }), at(startStep));
  /** Lets the time of one step pass, at this CPU use. */
  const use = (cpu: number, usedBytes: number, limitBytes: number) => {
    const [monotonicMs, cpuUs] = [reading.monotonicMs + STEP_MS, reading.cpuUs + cpu * STEP_MS * 1000];
    Object.assign(reading, { monotonicMs, cpuUs, usedBytes, limitBytes });
  };
  const serve = (operation: TrafficOperation, count: number, ms: number, outcome: 'ok' | 'error' = 'ok') => {
    totals[operation][outcome][1]! += count;
    for (let i = 0; i < count; i++) totals[operation].durations.record(ms);
  };
  return { history, serve, use };
}

/** Ticks the members at this step, and adds their reports. */
function gather(traffic: ClusterTraffic, step: number, members: Record<string, ReturnType<typeof member>>) {
  traffic.advance(at(step), ['a', 'b']);
  for (const [name, { history }] of Object.entries(members)) {
    history.onTick(at(step));
    traffic.add(name, history.report(traffic.fromStep(name), 0));
  }
  return traffic.view(Object.keys(members));
}

t.test('percentiles come from the merged histograms, by operation and in total', async (t) => {
  const [a, b] = [member(0), member(0)];
  a.serve('get', 995, 1);
  b.serve('set', 5, 500, 'error');
  const traffic = new ClusterTraffic();
  const { all, get, set, atomic } = gather(traffic, 1, { a, b }).series;
  t.strictSame([all.requestsPerSecond, all.errorsPerSecond], [[100], [0.5]]);
  t.strictSame([get.requestsPerSecond, set.requestsPerSecond, get.errorsPerSecond], [[99.5], [0.5], [0]]);
  t.ok(Math.abs(all.p99Ms[0]! - 1) < 0.25, `the average of the members' p99 would be 250: ${all.p99Ms}`);
  t.ok(Math.abs(set.p50Ms[0]! - 500) < 125);
  t.strictSame(atomic.p50Ms, [null]);
  t.matchStrict(traffic.loadOf('b'), { requestsPerSecond: 0.5, errorsPerSecond: 0.5 });
});

t.test('a step counts once however often it is gathered, and outlives a restart', async (t) => {
  const traffic = new ClusterTraffic();
  let a = member(0);
  a.serve('get', 100, 1);
  gather(traffic, 1, { a });
  t.strictSame(gather(traffic, 1, { a }).series.all.requestsPerSecond, [10]);
  t.equal(traffic.loadOf('a')?.requestsPerSecond, 10);
  a = member(2);
  a.serve('get', 20, 1);
  t.strictSame(gather(traffic, 3, { a }).series.all.requestsPerSecond, [10, 0, 2]);
});

t.test('the first viewer gets the last 15 minutes, and no more is kept', async (t) => {
  const a = member(0);
  for (let step = 1; step <= 200; step++) {
    a.serve('get', step, 1);
    a.history.onTick(at(step));
  }
  t.equal(a.history.report(0, 0).samples.length, STEPS);
  const { startMs, series } = gather(new ClusterTraffic(), 200, { a });
  const rates = series.all.requestsPerSecond;
  t.strictSame([startMs, rates.length, rates[0], rates.at(-1)], [at(110), STEPS, 11.1, 20]);
});

t.test('a step is shown once every answering member has reported it', async (t) => {
  const [a, b] = [member(0), member(0)];
  const traffic = new ClusterTraffic();
  gather(traffic, 0, { a, b });
  for (const one of [a, b]) one.serve('get', 10, 1);
  t.strictSame(gather(traffic, 1, { a }).series.all.requestsPerSecond, [1], 'b is down');
  t.strictSame(traffic.view(['a', 'b']).series.all.requestsPerSecond, [], 'b is late');
  t.strictSame(gather(traffic, 1, { a, b }).series.all.requestsPerSecond, [2]);
});

t.test('a member that was cut off adds its past steps when it is back', async (t) => {
  const [a, b, traffic] = [member(0), member(0), new ClusterTraffic()];
  for (const one of [a, b]) one.serve('get', 10, 1);
  t.strictSame(gather(traffic, 2, { a }).series.all.requestsPerSecond, [1, 0]);
  t.strictSame(gather(traffic, 2, { a, b }).series.all.requestsPerSecond, [2, 0]);
});

t.test("a member's samples are numbered by the requester's clock", async (t) => {
  const a = member(360);
  a.serve('get', 10, 1);
  a.history.onTick(at(361));
  const traffic = new ClusterTraffic();
  traffic.advance(at(1), ['a']);
  traffic.add('a', a.history.report(0, -3_600_000));
  t.matchStrict(traffic.view(['a']), { startMs: at(0), series: { all: { requestsPerSecond: [1] } } });
});

t.test('after the clock is set back, new requests are counted', async (t) => {
  const [a, traffic] = [member(50), new ClusterTraffic()];
  a.serve('get', 100, 1);
  gather(traffic, 51, { a });
  gather(traffic, 10, { a });
  a.serve('get', 10, 1);
  t.strictSame(gather(traffic, 11, { a }).series.all.requestsPerSecond, [1]);
});

t.test('a missing or malformed report adds nothing', async (t) => {
  const traffic = new ClusterTraffic();
  traffic.advance(at(1), ['a', 'b']);
  traffic.add('a', undefined);
  const counts = [0, -5, 1e9, 1, 'x', 1, 0, Number.NaN, 0];
  traffic.add('b', { firstStep: 1000, openStep: 1001, samples: [{ step: 1000, counts }, 7, { step: 'x' }] });
  t.equal(traffic.loadOf('a'), undefined);
  t.strictSame(traffic.view(['a', 'b']).series.all.requestsPerSecond, [0]);
});

t.test('each step names the busiest member, and the one closest to its memory limit', async (t) => {
  const [a, b, traffic] = [member(0), member(0), new ClusterTraffic()];
  a.use(0.9, 400, 1000);
  b.use(0.1, 90, 100);
  gather(traffic, 1, { a, b });
  gather(traffic, 1, { a, b });
  a.use(0.2, 950, 1000);
  b.use(1.5, 90, 100);
  t.strictSame(gather(traffic, 2, { a, b }).usage, [
    {
      meanCpu: 0.5,
      busiest: { name: 'a', cpu: 0.9 },
      fullest: { name: 'b', usedBytes: 90, limitBytes: 100 },
    },
    {
      meanCpu: 0.85,
      busiest: { name: 'b', cpu: 1.5 },
      fullest: { name: 'a', usedBytes: 950, limitBytes: 1000 },
    },
  ]);
});

t.test('a member without a memory limit is the fullest only if no member has one', async (t) => {
  const [a, b, traffic] = [member(0), member(0), new ClusterTraffic()];
  a.use(0, 10, 1000);
  b.use(0, 5000, 0);
  gather(traffic, 1, { a, b });
  a.use(0, 10, 0);
  b.use(0, 5000, 0);
  const { usage } = gather(traffic, 2, { a, b });
  t.strictSame(
    usage?.map((point) => point?.fullest.name),
    ['a', 'b'],
  );
});

t.test('a sample without valid usage adds only its requests', async (t) => {
  const [a, traffic] = [member(0), new ClusterTraffic()];
  a.use(0.4, 1, 2);
  gather(traffic, 1, { a });
  traffic.advance(at(3), ['a', 'b']);
  const samples = [
    { step: 1000, counts: [0, 10] },
    { step: 1001, counts: [0, 10], usage: { cpu: -1, usedBytes: 1, limitBytes: 1 } },
    { step: 1002, counts: [0, 10], usage: { cpu: 1, usedBytes: 'x', limitBytes: 1 } },
  ];
  traffic.add('b', { firstStep: 1000, openStep: 1003, samples });
  const { series, usage } = traffic.view(['b']);
  t.strictSame(series.all.requestsPerSecond, [1, 1, 1]);
  t.strictSame(
    usage?.map((point) => point?.meanCpu),
    [0.4, undefined, undefined],
  );
});
