import t from 'tap';
import type { PhaseResult } from '../../bench/suites/faults/result.js';
import { faultsSuite } from '../../bench/suites/faults/suite.js';
import { reportOf } from './suites.js';

const QUIET: PhaseResult = {
  name: 'quiet',
  seconds: 15.01,
  operations: 45_000,
  operationsPerSecond: 2998,
  latencyUs: { count: 45_000, mean: 1500, p50: 1234, p95: 3000, p99: 4567, p99_9: 9876, max: 23_456 },
  sentLateUs: { count: 45_000, mean: 500, p50: 500, p95: 900, p99: 1100, p99_9: 2000, max: 500_000 },
  failed: 0,
  inDoubt: 0,
  failedByCode: {},
  inDoubtByCode: {},
  unanswered: 0,
  serverUsPerOperation: 98.76,
  loadAverage: 1.25,
  notes: [],
};

const KILLED: PhaseResult = {
  ...QUIET,
  name: 'n5 killed',
  failed: 2,
  inDoubt: 1234,
  failedByCode: { QUORUM_UNAVAILABLE: { count: 2, longestMs: 11.5 } },
  inDoubtByCode: { CONNECTION_LOST: { count: 1234, longestMs: 2010 } },
  unanswered: 1,
  sentLateUs: { ...QUIET.sentLateUs, max: 500_001 },
  serverUsPerOperation: null,
  notes: ['n5 was killed at the start of the phase and stays down'],
};

const RESULT_OF_FAULTS = {
  phases: [QUIET, KILLED],
  between: { ...QUIET, name: 'between the phases', seconds: 0 },
  skipped: ['the full disk phase: cannot mount a file system'],
};

t.test('the report has a row per phase, followed by its events', async (t) => {
  const lines = reportOf(faultsSuite, RESULT_OF_FAULTS).split('\n');
  t.equal(
    lines[0],
    '5 nodes, fsync everysec; 3,000 operations per second (50 % gets) over 100,000 keys, values of 100 B',
  );
  t.strictSame(lines.slice(2, 13), [
    'phase       seconds   ops/s       p50       p99     p99.9        max   sent late   failed   indeterminate   server µs/op   load',
    'quiet          15.0   2,998   1.23 ms   4.57 ms   9.88 ms   23.46 ms     1.10 ms        0               0           98.8    1.3',
    'n5 killed      15.0   2,998   1.23 ms   4.57 ms   9.88 ms   23.46 ms     1.10 ms        3           1,234              -    1.3',
    '',
    'n5 killed:',
    '  n5 was killed at the start of the phase and stays down',
    '  failed: QUORUM_UNAVAILABLE 2, the slowest after 11.50 ms',
    '  indeterminate: CONNECTION_LOST 1,234, the slowest after 2010.0 ms',
    '  ! operations were sent up to 500.0 ms late: the machine was too busy for this rate',
    '  ! 1 operations never completed',
    'skipped: the full disk phase: cannot mount a file system',
  ]);
});

t.test('the time between the phases gets a row if it is not zero', async (t) => {
  const between = { ...RESULT_OF_FAULTS.between, seconds: 4 };
  t.matchStrict(reportOf(faultsSuite, { ...RESULT_OF_FAULTS, between }), /\nbetween the phases {2,}4\.0 /);
});

t.test('reads of a missing or wrong value are flagged', async (t) => {
  const failedByCode = { ABSENT: { count: 2, longestMs: 1 }, WRONG_VALUE: { count: 1, longestMs: 1 } };
  const text = reportOf(faultsSuite, { ...RESULT_OF_FAULTS, phases: [{ ...QUIET, failedByCode }] });
  t.matchStrict(text, /! 3 reads returned a missing or wrong value/);
  t.notMatch(reportOf(faultsSuite, RESULT_OF_FAULTS), /reads returned/);
});
