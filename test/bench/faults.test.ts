/** The options, fault script, counters and report of `faults`. */
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import t from 'tap';
import { NodeProcess } from '../../bench/servers/node-process.ts';
import { failureCount, PhaseTally } from '../../bench/suites/faults/phase-tally.ts';
import type { PhaseResult } from '../../bench/suites/faults/result.ts';
import { phaseResult } from '../../bench/suites/faults/result.ts';
import { faultScript, victimsOf } from '../../bench/suites/faults/script.ts';
import { SmallDisk } from '../../bench/suites/faults/small-disk.ts';
import { faultsSuite } from '../../bench/suites/faults/suite.ts';
import { skip } from '../support/skip.ts';
import { helpOf, reportOf, valuesOf } from './suites.ts';

t.test('without options: five nodes, 100,000 keys, half gets', async (t) => {
  const settings = valuesOf(faultsSuite);
  t.matchStrict(settings, { nodes: 5, keys: 100_000, getShare: 0.5, durationS: 15, fsync: 'always' });
});

t.test('every option is parsed', async (t) => {
  const args =
    '--nodes 3 --keys 10 --rate 7.5 --gets 95 --duration 4 --value-size 8 --fsync everysec --seed 2';
  const options = valuesOf(faultsSuite, `${args} --data /somewhere`);
  t.strictSame(options, {
    nodes: 3,
    keys: 10,
    rate: 7.5,
    getShare: 0.95,
    durationS: 4,
    valueBytes: 8,
    fsync: 'everysec',
    seed: 2,
    dataParent: '/somewhere',
  });
});

t.test('invalid options are rejected with their valid range', async (t) => {
  const wrong: [args: string[], message: RegExp][] = [
    [['--nodes', '2'], /--nodes must be an integer from 3 to 20, not "2"/],
    [['--duration', '61'], /--duration must be a number from 3 to 60, not "61"/],
    [['--gets', '-1'], /--gets/],
    [['--rate', '0'], /--rate/],
    [['--fsync', 'often'], /--fsync must be one of always, everysec, never/],
    [['--workload', 'a'], /workload/],
  ];
  for (const [args, message] of wrong) {
    t.throws(() => valuesOf(faultsSuite, args), { code: 'BAD_REQUEST', message }, args.join(' '));
  }
});

t.test('the help names every option', async (t) => {
  const help = await helpOf(faultsSuite);
  for (const name of ['nodes', 'rate', 'gets', 'keys', 'duration', 'json']) t.matchStrict(help, `--${name} `);
});

const nodes = (count: number) =>
  Array.from({ length: count }, (_, i) => {
    const name = `n${i + 1}`;
    return new NodeProcess({
      name,
      address: `127.0.0.1:${20_000 + i}`,
      data: `/nowhere/${name}`,
      options: [],
    });
  });

const targets = (count: number) => {
  const { killed, stopped, emptied, full } = victimsOf(nodes(count));
  return [killed, stopped, emptied, full].map(({ name }) => name);
};

t.test('no fault targets the founder', async (t) => {
  t.strictSame(targets(5), ['n5', 'n4', 'n3', 'n2']);
  t.strictSame(targets(4), ['n4', 'n3', 'n2', 'n2']);
  t.strictSame(targets(3), ['n3', 'n2', 'n2', 'n2'], 'in a small cluster, some nodes get several faults');
});

t.test('the phases begin and end with a quiet one', async (t) => {
  const script = faultScript(victimsOf(nodes(5)), undefined);
  t.strictSame(
    script.map(({ name }) => name),
    [
      'quiet',
      'n5 killed',
      'n5 back',
      'disk of n5 slow',
      'n5 starved of CPU',
      'n4 stopped, continued',
      'n3 without its data',
      'rolling restart',
      'quiet again',
    ],
    'without a disk of its own, none is filled',
  );
  t.strictSame(
    script.filter(({ leavesFault }) => leavesFault).map(({ name }) => name),
    ['n5 killed'],
    'only the killed node stays down into the next phase',
  );
});

t.test('by default everything takes less than four and a half minutes', async (t) => {
  const script = faultScript(victimsOf(nodes(5)), undefined);
  // Adds the full-disk phase, and leaves a minute for recovery between the phases.
  const seconds = script.reduce((sum, { waitsUpTo = 1 }) => sum + 15 * waitsUpTo, 15 * 1.7);
  t.ok(seconds <= 210, `${seconds} s in phases`);
});

t.test('a small disk can be filled and freed', async (t) => {
  const disk = await SmallDisk.mount(t.testdir(), 2);
  if (disk === undefined) {
    skip(t, 'needs the right to mount a file system');
    return;
  }
  await disk.fill();
  await t.rejects(writeFile(disk.data, Buffer.alloc(8192)), { code: 'ENOSPC' });
  await disk.empty();
  await writeFile(disk.data, Buffer.alloc(8192));
  await disk.stop();
  await disk.stop();
  t.notOk(existsSync(disk.data), 'unmounted, once');
});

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
    '5 nodes, fsync always; 3,000 operations per second (50 % gets) over 100,000 keys, values of 100 B',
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
