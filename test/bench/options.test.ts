import t from 'tap';
import { COMMANDS } from '../../bench/suites/commands.ts';
import {
  mainHelp,
  matrixEverysecRun,
  parseThroughputOptions,
} from '../../bench/suites/throughput/options.ts';
import { runName } from '../../bench/suites/throughput/result.ts';
import { printed } from './suites.ts';

const OWN = { nodes: 3, fsync: 'always', storage: 'log' } as const;
const names = (args: string[]) => parseThroughputOptions(args).runs.map((run) => runName(run, OWN));

t.test('without options: gets, then sets, in a closed loop on a new cluster', async (t) => {
  const options = parseThroughputOptions([]);
  t.strictSame(names([]), ['get 50×1', 'set 50×1']);
  t.equal(options.addresses, undefined);
  t.matchStrict(options, { nodes: 3, fsync: 'always', storage: 'log' });
  t.matchStrict(options.runs[0], {
    keys: 100_000,
    valueBytes: 100,
    distribution: 'uniform',
    rate: null,
    durationS: 10,
  });
});

t.test('the distribution follows the workload unless it is given', async (t) => {
  const distributions = (args: string[]) => parseThroughputOptions(args).runs.map((run) => run.distribution);
  t.strictSame(distributions(['--workload', 'get,a,c']), ['uniform', 'zipfian', 'zipfian']);
  t.strictSame(distributions(['--workload', 'get,a', '--distribution', 'zipfian']), ['zipfian', 'zipfian']);
  t.strictSame(distributions(['--workload', 'a', '--distribution', 'uniform']), ['uniform']);
});

t.test('hot-incr uses one key, and 200 connections by default', async (t) => {
  const runs = (args: string[]) => parseThroughputOptions(['--workload', 'incr,hot-incr', ...args]).runs;
  t.matchStrict(runs([]), [
    { keys: 100_000, connections: 50 },
    { keys: 1, connections: 200 },
  ]);
  t.matchStrict(runs(['--keys', '9', '--connections', '8']), [
    { keys: 9, connections: 8 },
    { keys: 1, connections: 8 },
  ]);
});

t.test('every option is parsed', async (t) => {
  const args =
    '--nodes 10.0.0.1:1,[::1]:2 --workload b --keys 5 --value-size 7 --connections 8 --pipeline 9 --rate 2.5';
  const more = '--duration 0.5 --warmup 0 --r 1 --w 3 --seed 4 --json - --compare old.json --no-preload';
  const options = parseThroughputOptions(`${args} ${more}`.split(' '));
  t.strictSame(options.addresses, ['10.0.0.1:1', '[::1]:2']);
  t.matchStrict(options.runs, [
    {
      workload: 'b',
      keys: 5,
      valueBytes: 7,
      connections: 8,
      pipeline: 9,
      rate: 2.5,
      durationS: 0.5,
      warmupS: 0,
      r: 1,
      w: 3,
      seed: 4,
    },
  ]);
  t.matchStrict(options, { skipsPreload: true, json: '-', compare: 'old.json' });
});

t.test('the matrix is the standard set', async (t) => {
  t.strictSame(names(['--matrix']), ['get 50×1', 'set 50×1', 'get 16×16', 'set 16×16']);
  const sync = matrixEverysecRun(parseThroughputOptions(['--matrix']).runs[0]!);
  t.equal(runName(sync, { ...OWN, fsync: 'everysec' }), 'set 256×1 fsync=everysec');
});

t.test('a wrong option is refused by name', async (t) => {
  const cases: [string, RegExp][] = [
    ['--keys 0', /--keys must be an integer from 1/],
    ['--keys 1.5', /--keys/],
    ['--value-size x', /--value-size/],
    ['--rate 0', /--rate must be a number of at least/],
    [
      '--workload get,put',
      /--workload must be one or more of get, set, a, b, c, incr, incr-id, cas, hot-incr, not "put"/,
    ],
    ['--distribution normal', /--distribution must be one of uniform, zipfian/],
    ['--fsync yes', /--fsync must be one of always, everysec, never/],
    ['--nodes here', /--nodes: an address must be HOST:PORT/],
    ['--matrix --pipeline 4', /--matrix cannot be combined with --pipeline/],
    ['--unknown', /unknown/],
    ['get', /get/],
  ];
  for (const [args, message] of cases) {
    t.throws(() => parseThroughputOptions(args.split(' ')), { code: 'BAD_REQUEST', message }, args);
  }
});

t.test('the help names every option and fits a terminal', async (t) => {
  const help = printed(mainHelp(COMMANDS));
  for (const name of ['nodes', 'matrix', 'rate', 'json', 'compare', 'fsync', 'warmup', 'data']) {
    t.matchStrict(help, `--${name}`);
  }
  t.ok(Math.max(...help.split('\n').map((line) => line.length)) <= 100);
});
