/** The throughput report, and its comparison with a saved result. */
import t from 'tap';
import { duration, grouped, textTable } from '../../bench/harness/table.ts';
import { formatComparison, parseResult } from '../../bench/suites/throughput/compare.ts';
import { formatResult, formatRun } from '../../bench/suites/throughput/report.ts';
import type { BenchResult } from '../../bench/suites/throughput/result.ts';
import { CLOSED_RUN, OPEN_RUN, RESULT } from './results.ts';
import { printed } from './suites.ts';

const REPORT = `node v20.20.2, linux x64, 8 × Example CPU, 2026-01-02T03:04:05.678Z

get 50×1: closed loop, 100,000 keys uniform, 100 B values, 3 nodes, storage log, fsync always
  throughput    123,457 ops/s (1,234,567 in 10.0 s)
  latency       p50 0.312 ms  p95 0.801 ms  p99 1.23 ms  p99.9 12.35 ms  max 123.5 ms
  errors        none
  server CPU    12.3 µs/op (user 4.3, system 8.0), cores: n1 0.51, n2 0.49
  memory        n1 100 MiB, n2 2,000 MiB
  generator     5.5 µs/op (user 2.3, system 3.3), 0.68 cores
  ≤ 200 µs  19.98 %  ██████████
  ≤ 500 µs  79.94 %  ████████████████████████████████████████
  ≤   1 ms   0.00 %
  ≤   2 ms   0.08 %  ▏

a 50×1 at 20000/s: open loop at 20,000/s, 100,000 keys zipfian, 100 B values, 3 nodes, R=1, W=3
  throughput    15,000 ops/s (150,000 in 10.0 s)
  latency       p50 0.312 ms  p95 0.801 ms  p99 1.23 ms  p99.9 12.35 ms  max 123.5 ms
    of gets     p50 0.312 ms  p95 0.801 ms  p99 1.23 ms  p99.9 12.35 ms  max 123.5 ms
    of sets     p50 0.312 ms  p95 0.801 ms  p99 1.23 ms  p99.9 12.35 ms  max 12.3 s
  errors        BUSY 1,200, QUORUM_TIMEOUT 3, 7 during the warm-up
  server CPU    unknown: a node did not report its CPU time
  memory        n1 unknown
  generator     5.5 µs/op (user 2.3, system 3.3), 0.68 cores
  sent late by  p50 0.150 ms  p99 2500.0 ms (part of the latency)
  ! 50,000 operations were due and not sent: the rate exceeds the cluster’s throughput
  ! 2 of 50 connections were lost

run                   ops/s        p50        p95       p99      p99.9        max   server µs/op   errors
get 50×1            123,457   0.312 ms   0.801 ms   1.23 ms   12.35 ms   123.5 ms           12.3        0
a 50×1 at 20000/s    15,000   0.312 ms   0.801 ms   1.23 ms   12.35 ms   123.5 ms        unknown    1,203

server CPU: user + system time of all nodes, per operation. Errors do not count as operations.
Closed loop: each request waits for the previous response, so a stall delays few requests and is underreported
(coordinated omission). Use --rate to measure latency under a fixed load.
`;

t.test('the report of a closed and an open loop', async (t) => {
  t.equal(printed(formatResult(RESULT)), REPORT);
});

t.test('a saturated load generator is reported only in a closed loop', async (t) => {
  const text = (run: typeof CLOSED_RUN) => formatRun(run).join('\n');
  t.matchStrict(text({ ...CLOSED_RUN, generatorCores: 0.97 }), '! the load generator was saturated');
  t.notMatch(text(CLOSED_RUN), '! the load generator');
  t.notMatch(text({ ...OPEN_RUN, generatorCores: 0.97 }), '! the load generator', 'an open loop polls');
});

t.test('a small backlog causes no warning', async (t) => {
  const overdue = (count: number) =>
    formatRun({ ...OPEN_RUN, openLoop: { ...OPEN_RUN.openLoop!, overdue: count } }).join('\n');
  t.notMatch(overdue(2000), 'due and not sent');
  t.matchStrict(overdue(2001), 'due and not sent');
});

t.test('durations and counts are readable', async (t) => {
  const durations: [number, string][] = [
    [0, '0.000 ms'],
    [42.3, '0.042 ms'],
    [999, '0.999 ms'],
    [1000, '1.00 ms'],
    [99_990, '99.99 ms'],
    [123_456, '123.5 ms'],
    [12_345_678, '12.3 s'],
  ];
  for (const [us, text] of durations) t.equal(duration(us), text);
  const counts: [number, string][] = [
    [0, '0'],
    [999, '999'],
    [1000, '1,000'],
    [1234567.8, '1,234,568'],
  ];
  for (const [count, text] of counts) t.equal(grouped(count), text);
});

t.test('a table aligns names left and numbers right', async (t) => {
  t.strictSame(
    textTable([
      ['name', 'n'],
      ['a', '100'],
      ['long name', ''],
    ]),
    ['name          n', 'a           100', 'long name'],
  );
});

const COMPARISON = `compared with 2026-01-02T03:04:05.678Z (node v20.20.2)

get 50×1           before        now   ratio
  ops/s           123,457     61,728   0.50×
  p50            0.312 ms   0.625 ms   2.00×
  p95            0.801 ms   0.801 ms   1.00×
  p99             1.23 ms    1.23 ms   1.00×
  p99.9          12.35 ms   12.35 ms   1.00×
  max            123.5 ms   123.5 ms   1.00×
  server µs/op       12.3    unknown
  memory MiB        2,100      2,100   1.00×
  errors                0          2
  ! valueBytes changed from 100 to 1000
  ! nodes changed from 3 to 5

b 50×1: not in the earlier result
`;

t.test('runs with the same name are shown side by side with their ratios', async (t) => {
  const now: BenchResult = {
    ...RESULT,
    runs: [
      {
        ...CLOSED_RUN,
        settings: { ...CLOSED_RUN.settings, valueBytes: 1000, seed: 2 },
        cluster: { ...CLOSED_RUN.cluster, nodes: 5 },
        operationsPerSecond: 61_728.35,
        latencyUs: { ...CLOSED_RUN.latencyUs, p50: 624.8 },
        serverCpu: null,
        errors: { BUSY: 2 },
      },
      { ...OPEN_RUN, name: 'b 50×1' },
    ],
  };
  t.equal(printed(formatComparison(RESULT, now)), COMPARISON);
});

t.test('a saved result is read back unchanged', async (t) => {
  t.strictSame(parseResult(JSON.stringify(RESULT), 'x.json'), RESULT);
});

t.test('a file that is not a result of this version is rejected by name', async (t) => {
  const cases = ['{', 'null', '[]', '{}', JSON.stringify({ ...RESULT, format: 2 }), '{"format":1,"runs":[]}'];
  for (const text of cases) {
    t.throws(() => parseResult(text, 'x.json'), { code: 'BAD_REQUEST', message: /^x\.json is not/ }, text);
  }
});

t.test('rounds are compared where a run has them', async (t) => {
  const counting = { ...RESULT, runs: [{ ...CLOSED_RUN, rounds: 1.5 }] };
  t.matchStrict(printed(formatComparison(RESULT, counting)), /\n {2}rounds\/op +unknown +1\.50\n/);
  t.matchStrict(printed(formatComparison(counting, counting)), /\n {2}rounds\/op +1\.50 +1\.50 +1\.00×\n/);
});
