/** The options, text report and charts of `compare etcd`. */
import t from 'tap';
import type { EtcdComparison } from '../../bench/suites/compare/charts.ts';
import { comparisonChart, killChart } from '../../bench/suites/compare/charts.ts';
import { etcdSuite } from '../../bench/suites/compare/etcd.ts';
import type { KillResult } from '../../bench/suites/compare/kill-timeline.ts';
import { GET_SET_LOADS } from '../../bench/suites/compare/loads.ts';
import { PhaseTally } from '../../bench/suites/faults/phase-tally.ts';
import { phaseResult } from '../../bench/suites/faults/result.ts';
import { RESULT, TURN } from './results.ts';
import { reportOf, valuesOf } from './suites.ts';

/** One interval per latency, starting just before the kill; null stands for a timeout. */
function kill(name: string, longestGapMs: number, latenciesMs: readonly (number | null)[]): KillResult {
  const tally = new PhaseTally();
  const timeline = latenciesMs.map((ms, i) => {
    tally.begin(0);
    if (ms === null) tally.failure('TIMEOUT', false, 5000);
    else tally.success(ms);
    return { startMs: (i - 1) * 50, maxLatencyUs: ms && ms * 1000, errors: ms === null ? 1 : 0 };
  });
  const phase = phaseResult({ name, seconds: 6, cpuUs: null, tally, loadAverage: 1, notes: [] });
  return { ...phase, longestGapMs, timeline };
}

const COMPARISON: EtcdComparison = {
  environment: RESULT.environment,
  settings: valuesOf(etcdSuite),
  etcdVersion: '3.4.23<&>',
  loads: [
    {
      load: GET_SET_LOADS[0]!,
      rounds: [{ quoral: TURN, etcd: { ...TURN, operationsPerSecond: 5000, serverCpuUs: null } }],
    },
  ],
  kills: {
    quoral: kill('one Quoral node', 8, [1, 10, 1]),
    etcd: kill('etcd leader', 1600, [1, 1000, null, 10, 1]),
  },
};

t.test('options are parsed, and invalid ones are rejected with their valid range', async (t) => {
  const parse = (args: string) => valuesOf(etcdSuite, args);
  t.matchStrict(parse('--endpoints all --kill-rate 50 --kill-duration 9 --rounds 2 --charts out'), {
    endpoints: 'all',
    killRate: 50,
    killDurationS: 9,
    rounds: 2,
    charts: 'out',
  });
  const invalid: [args: string, message: RegExp][] = [
    ['--value-size 16001', /--value-size must be an integer from 0 to 16000/],
    ['--endpoints some', /--endpoints must be one of leader, all/],
    ['--kill-duration 0', /--kill-duration must be a number from 1 to 60/],
    ['--floor', /floor/],
    ['--only txn-10 --value-size 2000', /--value-size must be at most 1568 for txn-10/],
  ];
  for (const [args, message] of invalid) t.throws(() => parse(args), { code: 'BAD_REQUEST', message }, args);
});

t.test('transactions that are too large for one request are left out', async (t) => {
  const transactions = (valueBytes: number) =>
    valuesOf(etcdSuite, ['--value-size', `${valueBytes}`])
      .loads.slice(4)
      .map(({ workload }) => workload);
  t.strictSame([1568, 1569, 16_000].map(transactions), [['txn-2', 'txn-10'], ['txn-2'], []]);
});

t.test('the report shows ratios, client CPU use, and the gap and errors of each kill', async (t) => {
  const text = reportOf(etcdSuite, COMPARISON);
  t.matchStrict(text, /ops\/s +20,000 +5,000 +4\.00 /);
  t.matchStrict(text, /client cores +0\.50 +0\.50 /);
  t.matchStrict(text, /one Quoral node +8\.00 ms .* 3 +0 +0\n/);
  t.matchStrict(text, /etcd leader +1600\.0 ms .* 4 +0 +1\n/);
});

t.test('bars are proportional to their values, and an unknown value has no bar', async (t) => {
  const svg = comparisonChart(COMPARISON);
  const widths = [...svg.matchAll(/<rect [^>]*width="([\d.]+)" height="16"/g)].map(([, width]) =>
    Number(width),
  );
  t.strictSame(
    widths.map((width) => width / widths[0]!),
    [1, 0.25, 1, 1, 1, 0],
  );
  t.matchStrict(svg, '>unknown<');
  t.matchStrict(svg, '3.4.23&#60;&#38;&#62;', 'text is escaped');
});

t.test('the latency axis is logarithmic, and the line breaks where no operation succeeded', async (t) => {
  const svg = killChart(COMPARISON);
  const etcdPath = [...svg.matchAll(/<path d="([^"]*)"/g)][1]![1]!;
  t.equal(etcdPath.replace(/[^ML]/g, ''), 'MLML');
  const [y1, y1000, y10] = [...etcdPath.matchAll(/ ([\d.]+)/g)].map(([, y]) => Number(y));
  t.equal((y1! - y1000!) / (y1! - y10!), 3);
  t.matchStrict(svg, 'longest gap between responses 8.0 ms, 0 errors<');
  t.matchStrict(svg, 'longest gap between responses 1.6 s, 1 error<');
  t.notMatch(svg, /NaN|Infinity/);
});
