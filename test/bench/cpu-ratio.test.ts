/** The statistics and the stopping rule of `compare build`, on seeded data. */
import t from 'tap';
import type { Turn } from '../../bench/load/turn.ts';
import { buildSuite } from '../../bench/suites/compare/build.ts';
import { measureInBlocks } from '../../bench/suites/compare/cpu-ratio.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { NO_HOST, reportOf, valuesOf } from './suites.ts';

const DEFAULTS = valuesOf(buildSuite);
const ONE_LOAD = { ...DEFAULTS, loads: DEFAULTS.loads.slice(0, 1) };

function turn(serverCpuUs: number | null, operationsPerSecond = 1000): Turn {
  return {
    serverCpuUs,
    operationsPerSecond,
    p50Us: 1,
    p99Us: 1,
    generatorCores: 0,
    errors: {},
    connectionsLost: 0,
  };
}

/** @param newCluster returns the source of this build's turns in one block. The other build always takes 1 µs. */
function measure(
  settings: typeof DEFAULTS,
  newCluster: (block: number, workload: string) => (round: number) => Turn,
) {
  return measureInBlocks(settings, async ({ index, loads, rounds }) =>
    loads.map(({ workload }) => {
      const turnOf = newCluster(index, workload);
      return Array.from({ length: rounds }, (_, round) => ({ quoral: turnOf(round), other: turn(1) }));
    }),
  );
}

/** The share of comparisons whose interval contains 1, with log-normal noise per cluster and 3 % of it per turn. */
async function shareContainingOne(trueRatio: number, clusterNoise: number): Promise<number> {
  const runs = 2000;
  const random = new SeededRandom(1);
  const noise = (deviation: number) =>
    Math.exp(deviation * Math.sqrt(-2 * Math.log(1 - random.next())) * Math.cos(2 * Math.PI * random.next()));
  let containing = 0;
  for (let run = 0; run < runs; run++) {
    const [result] = await measure(ONE_LOAD, () => {
      const clusterUs = trueRatio * noise(clusterNoise);
      return () => turn(clusterUs * noise(0.03));
    });
    const { low, high } = result!.cpuRatio!.interval!;
    if (low <= 1 && high >= 1) containing++;
  }
  return containing / runs;
}

t.test(
  'the interval of identical builds contains 1 in 95 % of runs, however much their clusters differ',
  async (t) => {
    for (const clusterNoise of [0, 0.03, 0.045, 0.1]) {
      const share = await shareContainingOne(1, clusterNoise);
      t.ok(share >= 0.95 && share < 0.99, `cluster noise ${clusterNoise}: ${share}`);
    }
  },
);

t.test('a build that takes 6 % more CPU is told apart', async (t) => {
  t.ok((await shareContainingOne(1.06, 0.03)) < 0.05);
});

t.test('a steady load ends after five blocks, while a noisy one runs 60 rounds', async (t) => {
  const loads = await measure(
    DEFAULTS,
    (block, workload) => () => turn(workload === 'get' ? 0.9 : [0.8, 1.25][block % 2]!),
  );
  const report = reportOf(buildSuite, { kvd: null, loads });
  t.matchStrict(report, /get 50×1 +0.900 +0.900–0.900 +30\n +set 50×1 +1.000 +0.826–1.211 +60\n/);
});

t.test('--rounds runs exactly that many rounds, unless --precision is given too', async (t) => {
  const cases = { '--rounds 1': 1, '--rounds 7': 7, '--rounds 23': 23, '--rounds 20 --precision 1': 10 };
  for (const [args, rounds] of Object.entries(cases)) {
    const [result] = await measure(valuesOf(buildSuite, args), () => () => turn(1));
    t.equal(result!.rounds.length, rounds, args);
  }
});

t.test('a burst of work in one turn counts in full', async (t) => {
  const [result] = await measure(ONE_LOAD, () => (round) => (round === 0 ? turn(12, 500) : turn(1)));
  t.equal(result!.cpuRatio!.mean.toFixed(6), '2.000000');
});

t.test('one block gives no interval, and an unknown CPU time no ratio', async (t) => {
  const [single] = await measure({ ...ONE_LOAD, rounds: 1 }, () => () => turn(1));
  t.strictSame(single!.cpuRatio, { perBlock: [1], mean: 1, interval: null });
  const [unknown] = await measure(ONE_LOAD, () => (round) => turn(round === 0 ? null : 1));
  t.equal(unknown!.cpuRatio, null);
});

t.test('--self and --kvd exclude each other', async (t) => {
  await t.rejects(buildSuite.run({ ...DEFAULTS, isSelf: true, kvd: 'kvd.js' }, NO_HOST), {
    code: 'BAD_REQUEST',
  });
});
