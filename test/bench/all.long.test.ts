/** `npm run bench -- all`, without measuring anything. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { HEADLINE_COMMANDS, PAGE_COMMANDS } from '../../bench/suites/all.ts';
import { dispatch } from '../../bench/suites/commands.ts';
import { projectRoot } from '../support/project-root.ts';
import { Run } from './bench-run.ts';
import { NO_HOST } from './suites.ts';

t.test('the benchmark page names each command once, in the order of the run', async (t) => {
  const page = readFileSync(join(projectRoot(), 'bench/README.md'), 'utf8');
  const named = [...page.matchAll(/`all --only ([a-z,-]+)`/g)].flatMap(([, names]) => names!.split(','));
  t.strictSame(named, Object.keys(PAGE_COMMANDS));
});

t.test('each command exists and accepts its options', async (t) => {
  for (const line of [PAGE_COMMANDS, HEADLINE_COMMANDS].flatMap(Object.values)) {
    const { lines } = await dispatch([...line.split(' '), '--data', '.', '--help'], NO_HOST);
    t.equal(lines[0], `Usage: npm run bench -- ${line.split(' --')[0]} [options]`);
  }
});

t.test('a command that fails does not stop the next, and fails the run', async (t) => {
  const run = await Run.start(t, ['headline', '--only', 'redis,etcd'], { PATH: t.testdir() });
  t.equal(await run.exited, 1);
  t.matchStrict(run.stderr, /cannot run redis-server.*cannot run etcd/s);
  t.matchStrict(run.stdout, /\nredis +\d+ +FAILED\netcd +\d+ +FAILED\n$/);
});
