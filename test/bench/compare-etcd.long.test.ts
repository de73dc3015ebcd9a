/** Runs `npm run bench -- compare etcd` against real etcd. Asserts nothing about speed, so a slow host cannot fail it. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import type { EtcdComparison } from '../../bench/suites/compare/charts.ts';
import { STORES } from '../../bench/suites/compare/charts.ts';
import { wrongReads } from '../../bench/suites/faults/result.ts';
import { testWith } from '../clients/tools.ts';
import { inLong } from '../support/long.ts';
import { Run } from './bench-run.ts';

const WORKLOADS = inLong('get,set,txn-2', 'get,set');
const LOADS = ['get 50×1', 'set 50×1', 'get 16×16', 'set 16×16', ...inLong(['txn-2 50×1'], [])];
const WRONG_RESPONSES = ['ABSENT', 'WRONG_SIZE', 'WRONG_VALUE', 'PROTOCOL'];

testWith(t, ['etcd'], 'both stores are measured and killed, and return only correct values', async (t) => {
  const charts = join(t.testdir(), 'charts');
  const load = ['--only', WORKLOADS, '--rounds', '1', '--duration', '0.1', '--warmup', '0'];
  const kill = ['--kill-rate', '100', '--kill-duration', '1'];
  // etcd refuses to start when a variable duplicates one of its flags.
  const env = { ...process.env, ETCD_NAME: 'inherited' };
  const run = await Run.start(
    t,
    ['compare', 'etcd', '--keys', '500', ...load, ...kill, '--charts', charts, '--json', '-'],
    env,
  );
  const code = await run.exited;
  t.matchStrict(run.stderr, /get 50×1 +Quoral +etcd +ratio[\s\S]*\n {2}etcd leader /);
  t.notMatch(run.stderr, / exited/, 'the kills are not reported as crashes');

  const result: EtcdComparison = JSON.parse(run.stdout);
  t.matchStrict(result.etcdVersion, /^3\.\d+\.\d+/);
  t.strictSame(
    result.loads.map(({ load }) => load.name),
    LOADS,
  );
  let hasEmptyWindow = false;
  for (const store of STORES) {
    const turns = result.loads.flatMap(({ rounds }) => rounds.map((round) => round[store]));
    const errors = turns.flatMap((turn) => Object.keys(turn.errors));
    t.equal(turns.length, LOADS.length, store);
    t.notOk(
      errors.some((error) => WRONG_RESPONSES.includes(error)),
      `${store}: ${errors}`,
    );
    // Latencies include responses that arrive after the window.
    t.ok(
      turns.every((turn) => turn.p50Us > 0 && turn.connectionsLost === 0),
      store,
    );
    t.equal(wrongReads(result.kills[store]), 0, store);
    t.ok(result.kills[store].timeline.length > 0, store);
    hasEmptyWindow ||=
      turns.some((turn) => turn.operationsPerSecond === 0) || result.kills[store].operations === 0;
  }
  // One slow fsync can outlast a window this short. The command must then report an incomplete run.
  t.equal(code, hasEmptyWindow ? 1 : 0, run.stderr);

  for (const name of ['etcd.svg', 'kill.svg'])
    t.matchStrict(await readFile(join(charts, name), 'utf8'), /^<svg [\s\S]*<\/svg>\n$/, name);
  t.strictSame(await readdir(run.data), [], 'no data is left');
});

t.test('without etcd the error names the package', async (t) => {
  const run = await Run.start(t, ['compare', 'etcd', '--keys', '500'], { PATH: '/nowhere' });
  t.equal(await run.exited, 1);
  t.matchStrict(run.stderr, /^bench: cannot run etcd: install the package etcd-server [^\n]*\n$/);
  t.strictSame(await readdir(run.data), []);
});
