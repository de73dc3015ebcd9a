import t from 'tap';
import type { Turn } from '../../bench/load/turn.ts';
import { compare } from '../../bench/suites/compare/command.ts';
import { orderOf } from '../../bench/suites/compare/contest.ts';
import { COUNTER_LOADS, GET_SET_LOADS as LOADS } from '../../bench/suites/compare/loads.ts';
import { redisSuite } from '../../bench/suites/compare/redis.ts';
import { isComplete, type Round, summarize } from '../../bench/suites/compare/result.ts';
import { TURN } from './results.ts';
import { helpOf, NO_HOST, printed, reportOf, valuesOf } from './suites.ts';

/** Redis is twice as fast as `TURN`, and Quoral `factor` times as fast. */
function round(factor: number, ours: Partial<Turn> = {}): Round<'redis'> {
  return {
    quoral: { ...TURN, operationsPerSecond: 20_000 * factor, ...ours },
    redis: { ...TURN, operationsPerSecond: 40_000, serverCpuUs: 10 },
  };
}

const parse = (args: string) => valuesOf(redisSuite, args);

t.test('every option is parsed and has a default', async (t) => {
  t.matchStrict(parse(''), {
    rounds: 5,
    keys: 100_000,
    valueBytes: 100,
    durationS: 2,
    warmupS: 0.5,
    maxWarmupS: 120,
    seed: 1,
    withBaseline: false,
    fsync: 'always',
  });
  const args =
    '--rounds 3 --keys 7 --value-size 8 --duration 0.5 --warmup 0 --seed 9 --data /there --floor --only set --fsync everysec';
  t.strictSame(parse(args), {
    withBaseline: true,
    loads: [LOADS[1], LOADS[3]],
    rounds: 3,
    keys: 7,
    valueBytes: 8,
    durationS: 0.5,
    warmupS: 0,
    maxWarmupS: 0,
    seed: 9,
    dataParent: '/there',
    fsync: 'everysec',
  });
});

t.test('without --only, every workload runs', async (t) => {
  t.strictSame(
    parse('').loads.map(({ workload }) => workload),
    ['get', 'set', 'get', 'set', 'incr', 'limiter', 'hot-incr', 'txn-2', 'txn-10'],
  );
});

t.test('invalid arguments are rejected with the valid choices', async (t) => {
  const wrong: [args: string[], message: RegExp][] = [
    [[], /compare redis.*--compare FILE/],
    [['before.json'], /before\.json/],
    [['--rounds', '2'], /compare redis/],
    [['redis', '--rounds', '0'], /--rounds must be an integer from 1/],
    [['redis', '--duration', '0'], /--duration must be a number of at least 0\.1/],
    [['redis', '--nodes', '127.0.0.1:1'], /nodes/],
    [['redis', '--only', 'get,txn'], /no workload "txn"; choose from get, set, incr, limiter, /],
    [['build', '--only', 'incr'], /choose from get, set$/],
    [['build', '--kvd', 'missing.js'], /--kvd: missing\.js is not an existing/],
  ];
  for (const [args, message] of wrong) {
    await t.rejects(compare(args, NO_HOST), { code: 'BAD_REQUEST', message }, args.join(' '));
  }
});

t.test('--help lists the stores, or the options of the named store', async (t) => {
  t.matchStrict(printed((await compare(['--help'], NO_HOST)).lines), /compare etcd.*\n.*compare redis/);
  t.equal(printed((await compare(['redis', '--help'], NO_HOST)).lines), await helpOf(redisSuite));
  for (const name of [
    'rounds',
    'duration',
    'warmup',
    'keys',
    'value-size',
    'seed',
    'data',
    'floor',
    'json',
  ]) {
    t.matchStrict(await helpOf(redisSuite), `--${name} `);
  }
});

t.test('each store goes first in every other round', async (t) => {
  t.strictSame(
    [1, 2, 3, 4].map((number) => orderOf(number, 'redis')[0]),
    ['redis', 'quoral', 'redis', 'quoral'],
  );
  for (const number of [1, 2]) t.strictSame([...orderOf(number, 'redis')].sort(), ['quoral', 'redis']);
});

t.test('ratios are computed per round, not from the medians', async (t) => {
  const cases: [rounds: Round<'redis'>[], expected: object][] = [
    [[round(1)], { quoral: 20_000, rival: 40_000, ratio: { median: 0.5, min: 0.5, max: 0.5 } }],
    [
      [round(4), round(1), round(2)],
      { quoral: 40_000, rival: 40_000, ratio: { median: 1, min: 0.5, max: 2 } },
    ],
    [[round(1), round(2)], { quoral: 30_000, ratio: { median: 0.75, min: 0.5, max: 1 } }],
    // A disturbance that lasts a round slows both, and leaves the ratio.
    [
      [
        round(1),
        { quoral: { ...TURN, operationsPerSecond: 10 }, redis: { ...TURN, operationsPerSecond: 20 } },
      ],
      { quoral: 10_005, rival: 20_010, ratio: { median: 0.5, min: 0.5, max: 0.5 } },
    ],
  ];
  for (const [rounds, expected] of cases)
    t.matchStrict(summarize(rounds, 'redis', 'operationsPerSecond'), expected);
});

t.test('a metric missing from one round is unknown', async (t) => {
  const rounds = [round(1), round(1, { serverCpuUs: null })];
  t.strictSame(summarize(rounds, 'redis', 'serverCpuUs'), { quoral: null, rival: 10, ratio: null });
});

t.test('a turn without operations, or with lost connections, is not complete', async (t) => {
  const load = LOADS[0]!;
  const cases: [ours: Partial<Turn>, expected: boolean][] = [
    [{}, true],
    [{ errors: { BUSY: 3 } }, true],
    [{ operationsPerSecond: 0 }, false],
    [{ connectionsLost: 1 }, false],
  ];
  for (const [ours, expected] of cases) {
    t.equal(isComplete([{ load, rounds: [round(1), round(1, ours)] }]), expected, JSON.stringify(ours));
  }
});

t.test('the report shows both stores side by side, with warnings', async (t) => {
  const troubled = { errors: { QUORUM_TIMEOUT: 2, BUSY: 1 }, connectionsLost: 1, serverCpuUs: null };
  const result = {
    redisVersion: '7.0.15',
    loads: [
      { load: LOADS[0]!, rounds: [round(1), round(2), round(1.5)] },
      { load: LOADS[1]!, rounds: [round(1, troubled), round(1, { generatorCores: 0.99 })] },
    ],
  };
  const text = reportOf(redisSuite, result);
  t.matchStrict(
    text,
    `
get 50×1          Quoral     Redis   ratio       range
  ops/s           30,000    40,000    0.75   0.50–1.00
  p50            2.00 ms   2.00 ms    1.00   1.00–1.00
  p99            9.00 ms   9.00 ms    1.00   1.00–1.00
  server µs/op      30.0      10.0    3.00   3.00–3.00
  client cores      0.50      0.50    1.00   1.00–1.00
`,
  );
  t.matchStrict(text, /server µs\/op +unknown +10\.0\n/);
  t.matchStrict(text, '  ! Quoral: 3 errors, not counted as operations: BUSY, QUORUM_TIMEOUT\n');
  t.matchStrict(text, '  ! Quoral: connections lost: 1\n');
  t.matchStrict(text, /! Quoral: the load generator was saturated/);
  t.notMatch(text, /! Redis/);
  t.notMatch(text, 'limiter / incr');

  const costing = (...costsUs: number[]) => costsUs.map((serverCpuUs) => round(1, { serverCpuUs }));
  const loads = [
    { load: COUNTER_LOADS[0]!, rounds: costing(100, 200, 100) },
    { load: COUNTER_LOADS[1]!, rounds: costing(150, 240, 200) },
  ];
  t.matchStrict(
    reportOf(redisSuite, { ...result, loads }),
    /limiter \/ incr.*\n +Quoral +1\.50 +1\.20–2\.00\n +Redis +1\.00 /,
    'the script is compared with INCR round by round',
  );
});

t.test("the baseline does not report Quoral's cold cost as its own", async (t) => {
  const warmUp = { coldCpuUs: 90, seconds: 40, isSteady: true };
  const loads = [{ load: LOADS[0]!, rounds: [{ ...round(1), floor: TURN }], warmUp }];
  const text = reportOf(redisSuite, { redisVersion: '7.0.15', loads });
  t.matchStrict(text, /Baseline +Redis/);
  t.strictSame(text.match(/\w+(?=, cold:)/g), ['Quoral']);
});
