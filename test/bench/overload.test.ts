import t from 'tap';
import { READ } from '../../bench/load/workload.ts';
import { overloadSuite } from '../../bench/suites/overload/suite.ts';
import { OverloadTally, overloadPhase } from '../../bench/suites/overload/tally.ts';
import { helpOf, valuesOf } from './suites.ts';

const settings = (args: string) => valuesOf(overloadSuite, args);

t.test('without options: 500 connections send three times the peak rate', async (t) => {
  t.matchStrict(settings(''), { connections: 500, factor: 3, getShare: 0.5 });
  t.equal(settings('--gets 80').getShare, 0.8);
});

t.test('invalid options are rejected with their valid range', async (t) => {
  t.throws(() => settings('--factor 0.5'), {
    code: 'BAD_REQUEST',
    message: /--factor must be a number from 1/,
  });
  t.throws(() => settings('--rate 1'), { code: 'BAD_REQUEST' });
});

t.test('the help names every option', async (t) => {
  for (const name of ['factor', 'connections', 'gets', 'duration', 'json'])
    t.matchStrict(await helpOf(overloadSuite), `--${name} `);
});

t.test('only timely responses are useful, and BUSY is counted apart from failures', async (t) => {
  const tally = new OverloadTally(1000);
  tally.success(READ, 1000, 1010);
  tally.success(READ, 1000, 3500);
  for (const code of ['BUSY', 'BUSY', 'QUORUM_TIMEOUT']) tally.failure(code, 0, 1100);
  t.equal(tally.useful, 1);
  t.matchStrict(overloadPhase(tally, 1, 4), {
    late: 1,
    busy: 2,
    failed: { QUORUM_TIMEOUT: 1, NO_ANSWER: 4 },
  });
});

t.test('recovery is the first whole second without errors or slow responses', async (t) => {
  const tally = new OverloadTally(0);
  for (let atMs = 0; atMs < 4000; atMs += 50) tally.success(READ, atMs, atMs + (atMs < 1100 ? 900 : 3));
  t.equal(tally.recoveredFromMs(5), 1250);
  tally.failure('BUSY', 0, 1300);
  t.equal(tally.recoveredFromMs(5), 1500);
  t.equal(tally.recoveredFromMs(1), undefined);
});
