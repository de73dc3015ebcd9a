/** Many idle workers, each with its own connection, as in Sidekiq or Celery. */
import assert from 'node:assert/strict';
import { poll } from '../../harness/shell.ts';
import type { Redis } from '../../protocols/ioredis.ts';
import { expectCount, expectItems, fill, numbered, openScene, type Situations } from './situation.ts';

const QUEUES = ['critical', 'high', 'default', 'low'];
/** Stays within the servers' backlog of connections. */
const CONNECTS_AT_ONCE = 100;
const POLLING = { intervalMs: 50, limitMs: 60_000 };

const job = (index: number) => numbered('job', index);

export const BLOCKED_SITUATIONS = {
  blocked: {
    fullSize: 5000,
    summary: 'workers block on the same four queues; each then receives one job',
    async prepare({ name, size, redis, address, host }) {
      const queues = QUEUES.map((queue) => `${name}:${queue}`);
      const connect = async () => (await openScene(name, size, address, host)).redis;
      const workers: Redis[] = [];
      while (workers.length < size) {
        const length = Math.min(CONNECTS_AT_ONCE, size - workers.length);
        workers.push(...(await Promise.all(Array.from({ length }, connect))));
      }
      const areBlocked = async () =>
        Number(/blocked_clients:(\d+)/.exec(await redis.info('clients'))![1]) >= size;
      const pushJobs = async () => {
        assert.ok(await poll(host.shell.clock, POLLING, areBlocked), 'not all workers blocked');
        await fill(redis, ['LPUSH', queues[2]!], size, (index) => [job(index)]);
      };
      return async () => {
        const pops = Promise.all(workers.map((worker) => worker.brpop(queues, 0)));
        const [popped] = await Promise.all([pops, pushJobs()]);
        return async () => {
          expectItems(popped.map((pop) => pop?.[1]).sort(), size, job);
          expectCount('queues with jobs', await redis.exists(queues), 0);
        };
      };
    },
  },
} satisfies Situations;
