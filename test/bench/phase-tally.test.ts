import t from 'tap';
import { failureCount, PhaseTally } from '../../bench/suites/faults/phase-tally.js';
import { phaseResult } from '../../bench/suites/faults/result.js';

function tallyOf(successes: number, latencyMs: number): PhaseTally {
  const tally = new PhaseTally();
  for (let i = 0; i < successes; i++) {
    tally.begin(1);
    tally.success(latencyMs);
  }
  return tally;
}

const evidence = (tally: PhaseTally, cpuUs: number | null) => ({
  name: 'quiet',
  seconds: 2,
  cpuUs,
  tally,
  loadAverage: 1.5,
  notes: ['a note'],
});

t.test('successes, definite errors and indeterminate errors are counted separately', async (t) => {
  const tally = tallyOf(10, 4);
  for (const [code, isDefinite, afterMs] of [
    ['TIMEOUT', false, 2000],
    ['TIMEOUT', false, 2010],
    ['TIMEOUT', true, 1990],
    ['CONNECTION_LOST', false, 3],
  ] as const) {
    tally.begin(1);
    tally.failure(code, isDefinite, afterMs);
  }
  tally.begin(1);
  t.strictSame(tally.failed, { TIMEOUT: { count: 1, longestMs: 1990 } });
  t.strictSame(tally.inDoubt, {
    TIMEOUT: { count: 2, longestMs: 2010 },
    CONNECTION_LOST: { count: 1, longestMs: 3 },
  });
  t.equal(failureCount(tally.inDoubt), 3);
  t.strictSame([tally.operations, tally.inFlight], [10, 1]);
});

t.test('a phase has its rate and its CPU per operation that succeeded', async (t) => {
  const tally = tallyOf(100, 4);
  tally.begin(1);
  const result = phaseResult(evidence(tally, 5000));
  t.matchStrict(result, {
    operations: 100,
    operationsPerSecond: 50,
    serverUsPerOperation: 50,
    unanswered: 1,
  });
  t.matchStrict(result, { failed: 0, inDoubt: 0, loadAverage: 1.5, notes: ['a note'] });
  t.equal(result.latencyUs.p99, 4000);
  t.matchStrict(result.sentLateUs, { count: 101, p99: 1000 });
});

t.test('CPU per operation is null without a CPU time or without operations', async (t) => {
  t.equal(phaseResult(evidence(tallyOf(100, 4), null)).serverUsPerOperation, null);
  t.equal(phaseResult(evidence(new PhaseTally(), 5000)).serverUsPerOperation, null);
  t.equal(phaseResult({ ...evidence(new PhaseTally(), 0), seconds: 0 }).operationsPerSecond, 0);
});
