import t from 'tap';
import type { PhaseResult } from '../../bench/suites/faults/result.ts';
import type { MoveResult } from '../../bench/suites/moving/suite.ts';
import { movingSuite, recordBytes } from '../../bench/suites/moving/suite.ts';
import { helpOf, reportOf, valuesOf } from './suites.ts';

const LATENCY = { count: 9, mean: 1500, p50: 1234, p95: 3000, p99: 4567, p99_9: 9876, max: 23_456 };
const BEFORE: PhaseResult = {
  name: 'before',
  seconds: 5,
  operations: 10_000,
  operationsPerSecond: 2000,
  latencyUs: LATENCY,
  sentLateUs: LATENCY,
  failed: 0,
  inDoubt: 0,
  failedByCode: {},
  inDoubtByCode: {},
  unanswered: 0,
  serverUsPerOperation: 98.76,
  loadAverage: 1.25,
  notes: [],
};
const JOIN: MoveResult = {
  name: 'n4 joins',
  seconds: 2,
  slotsIdeal: 3000,
  bytesIdeal: 2e6,
  slots: 3030,
  bytes: 2.5e6,
  extraCpuUs: 500_000,
};

t.test('the defaults are small, and invalid options are rejected', async (t) => {
  const settings = valuesOf(movingSuite);
  t.matchStrict(settings, { nodes: 3, keys: 20_000, rate: 2000, durationS: 5, fsync: 'always' });
  t.matchStrict(valuesOf(movingSuite, ['--nodes', '5', '--keys', '7']), { nodes: 5, keys: 7 });
  t.throws(() => valuesOf(movingSuite, ['--nodes', '2']), {
    message: /--nodes must be an integer from 3 to 20/,
  });
  for (const name of ['nodes', 'rate', 'keys', 'duration', 'json'])
    t.matchStrict(await helpOf(movingSuite), `--${name} `);
});

t.test('the report compares the cost of each move with the ideal', async (t) => {
  const moves = [JOIN, { ...JOIN, name: 'n2 leaves', extraCpuUs: null }];
  const text = reportOf(movingSuite, {
    phases: [BEFORE],
    moves,
  });
  t.matchStrict(text, /\nbefore +5\.0 +2,000 +1\.23 ms +4\.57 ms /);
  t.matchStrict(text, /\nn4 joins +2\.0 s +3,030 +1\.01 +2\.5 +1\.25 +1\.3 +0\.5 s +215 s\n/);
  t.matchStrict(text, /\nn2 leaves .* - +-\n/);
});

t.test('the ideal is keys, headers and values of the slots that move', async (t) => {
  const settings = valuesOf(movingSuite, ['--keys', '1000', '--value-size', '67']);
  t.equal(recordBytes(0.5, settings), 50_000);
});
