import t from 'tap';
import { comparisonHelp, parseComparisonOptions } from '../../bench/redis/options.js';
import { formatRedisComparison } from '../../bench/redis/report.js';
import { isComplete, type RedisComparison, type Round, summarize } from '../../bench/redis/result.js';
import { LOADS, orderOf } from '../../bench/redis/turns.js';
import type { Turn } from '../../bench/turn.js';
import { RESULT } from './results.js';

const TURN: Turn = {
  operationsPerSecond: 20_000,
  p50Us: 2000,
  p99Us: 9000,
  serverCpuUs: 30,
  generatorCores: 0.5,
  errors: {},
  connectionsLost: 0,
};

/** Redis is twice as fast as `TURN`, ours as fast as it, times `factor`. */
function round(factor: number, ours: Partial<Turn> = {}): Round {
  return {
    quoral: { ...TURN, operationsPerSecond: 20_000 * factor, ...ours },
    redis: { ...TURN, operationsPerSecond: 40_000, serverCpuUs: 10 },
  };
}

const parse = (args: string) => parseComparisonOptions(args.split(' '));

t.test('every option arrives, and has a fallback', async (t) => {
  t.matchStrict(parse('redis'), {
    help: false,
    settings: { rounds: 5, keys: 100_000, valueBytes: 100, durationS: 2, warmupS: 0.5, seed: 1 },
    withFloor: false,
    json: undefined,
  });
  const args =
    'redis --rounds 3 --keys 7 --value-size 8 --duration 0.5 --warmup 0 --seed 9 --data /there --floor --json -';
  t.strictSame(parse(args), {
    help: false,
    withFloor: true,
    settings: { rounds: 3, keys: 7, valueBytes: 8, durationS: 0.5, warmupS: 0, seed: 9 },
    dataParent: '/there',
    json: '-',
  });
});

t.test('what cannot be is refused, with what may be', async (t) => {
  const wrong: [args: string[], message: RegExp][] = [
    [[], /compare redis.*--compare FILE/],
    [['before.json'], /before\.json/],
    [['--rounds', '2'], /compare redis/],
    [['redis', '--rounds', '0'], /--rounds is a whole number from 1/],
    [['redis', '--duration', '0'], /--duration is a number from 0\.1 on/],
    [['redis', '--nodes', '127.0.0.1:1'], /nodes/],
  ];
  for (const [args, message] of wrong) {
    t.throws(() => parseComparisonOptions(args), { code: 'BAD_REQUEST', message }, args.join(' '));
  }
});

t.test('the help is there with and without the name, and names every option', async (t) => {
  t.equal(parse('--help').help, true);
  t.equal(parse('redis --help').help, true);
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
    t.matchStrict(comparisonHelp(), `--${name} `);
  }
});

t.test('both begin equally often', async (t) => {
  t.strictSame(
    [1, 2, 3, 4].map((number) => orderOf(number)[0]),
    ['redis', 'quoral', 'redis', 'quoral'],
  );
  for (const number of [1, 2]) t.strictSame([...orderOf(number)].sort(), ['quoral', 'redis']);
});

t.test('the ratio is that within each round, not that of the medians', async (t) => {
  const cases: [rounds: Round[], expected: object][] = [
    [[round(1)], { quoral: 20_000, redis: 40_000, ratio: { median: 0.5, min: 0.5, max: 0.5 } }],
    [
      [round(4), round(1), round(2)],
      { quoral: 40_000, redis: 40_000, ratio: { median: 1, min: 0.5, max: 2 } },
    ],
    [[round(1), round(2)], { quoral: 30_000, ratio: { median: 0.75, min: 0.5, max: 1 } }],
    // A disturbance that lasts a round slows both, and leaves the ratio.
    [
      [
        round(1),
        { quoral: { ...TURN, operationsPerSecond: 10 }, redis: { ...TURN, operationsPerSecond: 20 } },
      ],
      { quoral: 10_005, redis: 20_010, ratio: { median: 0.5, min: 0.5, max: 0.5 } },
    ],
  ];
  for (const [rounds, expected] of cases) t.matchStrict(summarize(rounds, 'operationsPerSecond'), expected);
});

t.test('what one round does not say is unknown', async (t) => {
  const rounds = [round(1), round(1, { serverCpuUs: null })];
  t.strictSame(summarize(rounds, 'serverCpuUs'), { quoral: null, redis: 10, ratio: null });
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

t.test('the report has both beside each other, and says what went wrong', async (t) => {
  const troubled = { errors: { QUORUM_TIMEOUT: 2, BUSY: 1 }, connectionsLost: 1, serverCpuUs: null };
  const result: RedisComparison = {
    format: 1,
    command: 'compare redis',
    environment: RESULT.environment,
    settings: parse('redis --rounds 3').settings,
    redisVersion: '7.0.15',
    loads: [
      { load: LOADS[0]!, rounds: [round(1), round(2), round(1.5)] },
      { load: LOADS[1]!, rounds: [round(1, troubled), round(1, { generatorCores: 0.99 })] },
    ],
  };
  const text = formatRedisComparison(result);
  t.matchStrict(
    text,
    `
get 50×1          Quoral     Redis   ratio       range
  ops/s           30,000    40,000    0.75   0.50–1.00
  p50            2.00 ms   2.00 ms    1.00   1.00–1.00
  p99            9.00 ms   9.00 ms    1.00   1.00–1.00
  server µs/op      30.0      10.0    3.00   3.00–3.00
`,
  );
  t.matchStrict(text, /server µs\/op +unknown +10\.0\n/);
  t.matchStrict(text, '  ! Quoral: 3 errors, which are no operations: BUSY, QUORUM_TIMEOUT\n');
  t.matchStrict(text, '  ! Quoral: connections lost: 1\n');
  t.matchStrict(text, /! Quoral: the generator used its whole thread/);
  t.notMatch(text, /! Redis/);
});
