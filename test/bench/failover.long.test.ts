/** Runs `npm run bench -- failover` as a user does. */
import { readdir } from 'node:fs/promises';
import t from 'tap';
import { testWith } from '../clients/tools.ts';
import { Run } from './bench-run.ts';

testWith(t, ['redis-server'], 'both clients resume on both stores', async (t) => {
  const run = await Run.start(t, ['failover', '--rounds', '1', '--rate', '20']);
  t.equal(await run.exited, 0, run.stderr);
  for (const row of ['quoral, ioredis', 'quoral, node-redis', 'redis, ioredis', 'redis, node-redis'])
    t.matchStrict(run.stdout, new RegExp(`^${row}( +[\\d,]+){5}$`, 'm'));
  t.matchStrict(run.stdout, /down-after-milliseconds 1500 /);
  t.strictSame(await readdir(run.data), []);
});
