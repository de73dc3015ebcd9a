/** `npm run bench -- cache`: overfills a declared cache, and checks that it refuses no write and keeps the keys that matter. */
import { defineSuite } from '../../harness/suite.ts';
import { REDIS } from '../../servers/redis-group.ts';
import { programVersion } from '../../servers/server-process.ts';
import { OPTIONS, planOf } from './options.ts';
import { failuresOf, type Outcome, reportLines, totalsOf } from './outcome.ts';
import { runLimit } from './run.ts';

export const cacheSuite = defineSuite({
  name: 'cache',
  summary: 'eviction from an overfilled cache',
  about: `
Declares a prefix to be a cache on three nodes, and overfills it under a disk, size or memory limit.
For every 100 new keys, it reads 10 hot keys and 50 skewed ones, and writes back the latter's misses.
A redis-server with allkeys-lru and the same capacity gets the same trace.

The run fails if a request fails, a hot key or a key outside the cache is lost, the size strays, the
rate is missed, or the hit rate is more than five points below Redis's.

For the disk limit, each node gets a small tmpfs, which needs permission to mount.`,
  options: OPTIONS,

  async run(values, host) {
    const redisVersion = programVersion(REDIS);
    const runs: Outcome[] = [];
    for (const limit of values.limits)
      runs.push(await host.scoped(() => runLimit(planOf(limit, values), host)));
    return { ...totalsOf(runs[0]!), redisVersion, runs };
  },

  isComplete: ({ runs }) => runs.every((run) => failuresOf(run).length === 0),
  report: ({ runs }) => reportLines(runs),
});
