/** Python libraries that need collections, with their default settings. Each uses two nodes. */
import t from 'tap';
import { installPythonLibrary } from './python.ts';
import { startServers } from './servers.ts';
import { runTool, testWith } from './tools.ts';

const PACKAGES = ['arq==0.28.0', 'limits==5.8.0', 'python-redis-lock==4.0.1', 'redis==5.3.1'];
const RUN_MS_MAX = 120_000;

/** Prints one line for each use. */
const PROGRAM = `
import sys
sys.path.insert(0, sys.argv[1])
first, second = ("redis://" + address for address in sys.argv[2:4])

import limits
item = limits.parse("3/day")
limiters = [limits.strategies.MovingWindowRateLimiter(limits.storage.storage_from_string(url)) for url in (first, second)]
print("moving window", [limiters[i % 2].hit(item, "user") for i in range(4)], limiters[0].get_window_stats(item, "user").remaining)
print("reset", limiters[0].storage.reset(), limiters[1].hit(item, "user"))

import logging, redis, redis_lock
logging.getLogger("redis_lock").setLevel(logging.ERROR)
clients = [redis.Redis.from_url(url) for url in (first, second)]
acquire = lambda: [redis_lock.Lock(clients[0], name).acquire(blocking=False) for name in "ab"]
print("reset_all", acquire(), acquire(), redis_lock.reset_all(clients[1]), acquire())

import arq, asyncio
from arq.connections import RedisSettings

async def double(context, n):
    return 2 * n

async def run_jobs():
    pool = await arq.create_pool(RedisSettings.from_dsn(first))
    jobs = [await pool.enqueue_job("double", n, _job_id=f"job{n}") for n in range(5)]
    duplicate = await pool.enqueue_job("double", 0, _job_id="job0")
    worker = arq.Worker([arq.func(double, name="double")], redis_settings=RedisSettings.from_dsn(second), burst=True, handle_signals=False)
    await worker.main()
    print("arq", duplicate, [await job.result(timeout=60) for job in jobs], worker.jobs_complete, await pool.queued_jobs())
    await pool.aclose()
    await worker.pool.aclose()

asyncio.run(run_jobs())
`;

testWith(t, ['python3'], 'arq, limits and python-redis-lock', async (t) => {
  const packages = await installPythonLibrary(t, ...PACKAGES);
  if (packages === undefined) return;
  const { addresses } = await startServers(t);
  const args = ['-c', PROGRAM, packages, addresses[0]!, addresses.at(-1)!];
  const { stdout, stderr } = await runTool(t, 'python3', args, { boundMs: RUN_MS_MAX });
  t.equal(stderr, '');
  t.strictSame(stdout.trim().split('\n'), [
    'moving window [True, True, True, False] 0',
    'reset 1 True',
    'reset_all [True, True] [False, False] None [True, True]',
    'arq None [0, 2, 4, 6, 8] 5 []',
  ]);
});
