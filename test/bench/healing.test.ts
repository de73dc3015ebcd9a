/** The options, convergence check and report of `healing`. */
import t from 'tap';
import { parseState } from '../../bench/servers/node-state.ts';
import type { Sample } from '../../bench/suites/healing/monitor.ts';
import { between, growth } from '../../bench/suites/healing/monitor.ts';
import { HealingProgress } from '../../bench/suites/healing/progress.ts';
import type { HealingResult, IdleResult } from '../../bench/suites/healing/result.ts';
import { cpuResult } from '../../bench/suites/healing/result.ts';
import { healingSuite } from '../../bench/suites/healing/suite.ts';
import { helpOf, reportOf, valuesOf } from './suites.ts';

const settings = (args: string) => valuesOf(healingSuite, args);

t.test('without options: a million keys, of which 1 % will differ', async (t) => {
  t.matchStrict(settings(''), { keys: 1_000_000, hints: 100_000, differing: 10_000, valueBytes: 100 });
});

t.test('at least one key differs, and hints never exceed the keys', async (t) => {
  t.equal(settings('--keys 2000 --differ 2.5').differing, 50);
  t.equal(settings('--keys 2000 --differ 0').differing, 1);
  t.equal(settings('--keys 2000').hints, 2000);
  t.equal(settings('--hints 5').hints, 5);
});

t.test('invalid options are rejected with their valid range', async (t) => {
  t.throws(() => settings('--differ 101'), {
    code: 'BAD_REQUEST',
    message: /--differ must be a number from 0 to 100/,
  });
  t.throws(() => settings('--keys 1'), { code: 'BAD_REQUEST', message: /--keys/ });
  t.throws(() => settings('--rate 1'), { code: 'BAD_REQUEST' });
});

t.test('the help names every option', async (t) => {
  const help = await helpOf(healingSuite);
  for (const name of ['keys', 'hints', 'differ', 'quiet', 'json']) t.matchStrict(help, `--${name} `);
});

interface Round {
  readonly at: number;
  readonly peer: string;
  readonly slotsDiffering: number;
}

const NO_ROUND: Round = { at: 0, peer: '', slotsDiffering: 0 };

/** A sample with these numbers of transferred keys, and this latest round. */
function sampleOf(atMs: number, moved: readonly (number | undefined)[], lastRound = NO_ROUND): Sample {
  const states = moved.map((keysSent) =>
    keysSent === undefined ? undefined : parseState({ antiEntropy: { totals: { keysSent }, lastRound } }),
  );
  return { atMs, cpuUs: atMs * 10, states };
}

const moved = (state: { antiEntropy: { keysMoved: number } }) => state.antiEntropy.keysMoved;

t.test('growth is summed over the nodes, and a restarted node counts from zero', async (t) => {
  const before = sampleOf(0, [5, 10, undefined]);
  t.equal(growth(before, sampleOf(1, [7, 10, 3]), moved), 2 + 0 + 3);
  t.equal(growth(before, sampleOf(1, [7, 4, undefined]), moved), 2 + 4);
});

t.test('convergence needs enough transfers, and then a clean round with every peer', async (t) => {
  const progress = new HealingProgress({
    start: sampleOf(0, [0, 0, 0]),
    targetIndex: 2,
    others: 2,
    differing: 10,
  });
  const clean = (at: number, peer: string): Round => ({ at, peer, slotsDiffering: 0 });
  const steps: [done: boolean, sample: Sample][] = [
    [false, sampleOf(1, [0, 0, 0], clean(1, 'n1'))],
    [false, sampleOf(2, [4, 0, 0], { at: 2, peer: 'n2', slotsDiffering: 3 })],
    [false, sampleOf(3, [4, 8, 0], { at: 2, peer: 'n2', slotsDiffering: 3 })],
    [false, sampleOf(4, [4, 8, 0], clean(4, 'n2'))],
    [false, sampleOf(5, [4, 8, 0], clean(5, 'n2'))],
    [true, sampleOf(6, [4, 8, 0], clean(6, 'n1'))],
  ];
  for (const [done, sample] of steps) t.equal(progress.onSample(sample), done, `at ${sample.atMs}`);
  t.strictSame([progress.first?.atMs, progress.last.atMs], [2, 3]);
});

t.test('a node without any transfer has not converged', async (t) => {
  const start = sampleOf(0, [0, 0]);
  const progress = new HealingProgress({ start, targetIndex: 1, others: 1, differing: 1 });
  t.notOk(progress.onSample(sampleOf(1, [0, 0], { at: 1, peer: 'n1', slotsDiffering: 0 })));
  t.equal(progress.first, undefined);
});

t.test('idle CPU use is subtracted', async (t) => {
  t.strictSame(cpuResult(5_000_000, 4, 0.25), {
    seconds: 4,
    grossUs: 5_000_000,
    quietUs: 1_000_000,
    netUs: 4_000_000,
  });
  t.equal(cpuResult(undefined, 4, 0.25), null);
  t.equal(cpuResult(5, 4, null), null);
  t.equal(between(2, 5), 3);
  t.equal(between(undefined, 5), undefined);
});

const MIB = 2 ** 20;
const QUIET: IdleResult = {
  seconds: 12.04,
  cores: 0.0456,
  loadAverage: 1.25,
  rounds: 7,
  bytesPerRound: 76,
  rssBytes: [200 * MIB, 210 * MIB, 220 * MIB],
  treeBytes: [3 * MIB, 3 * MIB, 3 * MIB],
};
const CPU = { seconds: 10, grossUs: 5_000_000, quietUs: 1_000_000, netUs: 4_000_000 };

const RESULT_OF_HEALING: HealingResult = {
  emptyRssBytes: [70 * MIB, 70 * MIB, 70 * MIB],
  loading: { ...CPU, seconds: 33.33, netUs: 50_000_000 },
  hints: {
    quiet: QUIET,
    hints: 100_000,
    writing: CPU,
    upAfterS: 0.52,
    drainedAfterS: 12.5,
    hintsLeft: 0,
    hintsPerSecond: 8000,
    cpu: CPU,
    keysByAntiEntropy: 12,
  },
  antiEntropy: {
    quiet: QUIET,
    differing: 20_000,
    equalAfterS: 9,
    firstExchangeAfterS: 2.5,
    keysMoved: 20_100,
    bytesMoved: 8_000_000,
    cpu: CPU,
    slotsDifferingAfter: 0,
    problems: [],
  },
  trees: {
    quiet: QUIET,
    upAfterS: 1.2,
    upCpuUs: 900_000,
    builtAfterS: 40,
    recordsRead: 2_000_000,
    cpu: CPU,
    treeBytes: 3 * MIB,
    rssBytes: 230 * MIB,
  },
  deletes: {
    before: QUIET,
    deleting: { ...CPU, seconds: 50 },
    slotsDifferingAfter: 0,
    problems: [],
    collectedAfterS: 75,
    tombstonesLeft: [0, 0, 0],
    after: { ...QUIET, rssBytes: [90 * MIB, 90 * MIB, 90 * MIB] },
  },
};

t.test('the report shows the idle cluster, then the cost of each repair', async (t) => {
  const lines = reportOf(healingSuite, RESULT_OF_HEALING, '--keys', '2000000').split('\n');
  t.strictSame(lines.slice(0, -3), [
    'three nodes, storage log, fsync always; 2,000,000 keys, values of 100 B',
    'written in 33.3 s, CPU 25.0 µs per write',
    '',
    'idle cluster          seconds   cores   rounds   bytes/round                         trees               memory per node   load',
    'without keys                                                                                    70 MiB + 70 MiB + 70 MiB',
    'before hints             12.0   0.046        7            76   3.0 MiB + 3.0 MiB + 3.0 MiB   200 MiB + 210 MiB + 220 MiB    1.3',
    'before anti-entropy      12.0   0.046        7            76   3.0 MiB + 3.0 MiB + 3.0 MiB   200 MiB + 210 MiB + 220 MiB    1.3',
    'before the rebuild       12.0   0.046        7            76   3.0 MiB + 3.0 MiB + 3.0 MiB   200 MiB + 210 MiB + 220 MiB    1.3',
    'before the deletes       12.0   0.046        7            76   3.0 MiB + 3.0 MiB + 3.0 MiB   200 MiB + 210 MiB + 220 MiB    1.3',
    'after the deletes        12.0   0.046        7            76   3.0 MiB + 3.0 MiB + 3.0 MiB      90 MiB + 90 MiB + 90 MiB    1.3',
    '',
    'Hints:',
    '  hints stored                    100,000',
    '  write CPU, one node down        40.0 µs per write',
    '  startup time                    0.5 s',
    '  all delivered after             12.5 s                              8,000 hints/s',
    '  CPU                             4.00 s (5.00 s minus 1.00 s idle)   40.0 µs per hint',
    '  keys repaired by anti-entropy   12',
    '',
    'Anti-entropy:',
    '  differing keys                  20,000                              1.0 % of 2,000,000',
    '  converged after                 9.0 s                               first exchange done after 2.5 s',
    '  keys transferred                20,100                              some arrive from both peers',
    '  bytes transferred               8,000,000                           400 B per differing key',
    '  CPU                             4.00 s (5.00 s minus 1.00 s idle)   200.0 µs per differing key',
    '  CPU per million keys compared   2.00 s',
    '  divergence after a full check   none',
    '',
    'Merkle tree rebuild on a serving node, after a kill:',
    '  startup time           1.2 s                               0.90 s of CPU',
    '  all built after        40.0 s                              50,000 records/s',
    '  records read           2,000,000',
    '  CPU                    4.00 s (5.00 s minus 1.00 s idle)   2.0 µs per record',
    '  CPU per million keys   2.00 s',
    '  tree memory            3.0 MiB                             whole node: 230 MiB',
    '',
    'Deleting all keys:',
    '  deleted in                      50.0 s                              40,000 keys/s',
    '  CPU                             4.00 s (5.00 s minus 1.00 s idle)   2.0 µs per delete',
    '  divergence after a full check   none',
    '  tombstones collected after      75 s',
    '',
  ]);
});

t.test('timeouts and unknown values are reported', async (t) => {
  const { hints, antiEntropy, trees, deletes } = RESULT_OF_HEALING;
  const text = reportOf(healingSuite, {
    ...RESULT_OF_HEALING,
    loading: null,
    hints: { ...hints, drainedAfterS: null, hintsLeft: 500, cpu: null },
    antiEntropy: { ...antiEntropy, equalAfterS: null, firstExchangeAfterS: null, slotsDifferingAfter: 3 },
    trees: { ...trees, builtAfterS: null, upCpuUs: null },
    deletes: { ...deletes, collectedAfterS: null, tombstonesLeft: [5, 1200, Number.NaN] },
  });
  t.matchStrict(text, /all delivered after +! 500 left at the timeout/);
  t.matchStrict(text, /converged after +! timed out +no keys transferred/);
  t.matchStrict(text, /a full check +! 3 slots/);
  t.matchStrict(text, /all built after +! timed out/);
  t.matchStrict(text, /tombstones collected after +! 5 \+ 1,200 \+ unknown left at the timeout/);
  t.matchStrict(text, /CPU +unknown/);
  const unverified = { ...antiEntropy, slotsDifferingAfter: null, problems: ['the repair failed: gone'] };
  t.matchStrict(
    reportOf(healingSuite, { ...RESULT_OF_HEALING, antiEntropy: unverified }),
    /a full check +unknown +the repair failed: gone/,
  );
});
