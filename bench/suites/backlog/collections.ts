/** Single commands that read or rewrite a whole large collection. */
import assert from 'node:assert/strict';
import {
  expectCount,
  expectItems,
  fill,
  numbered,
  type Scene,
  type Situation,
  type Situations,
  type Step,
} from './situation.ts';

/** The checks read a list in parts, so that they do not depend on the command that `lrange` measures. */
const JOBS_PER_READ = 5000;

const job = (index: number) => numbered('job', index).padEnd(400, 'x');
const member = (index: number) => numbered('user:', index);
const session = (index: number) => numbered('session:', index).padEnd(36, 'x');

function onList(summary: string, run: (scene: Scene) => ReturnType<Step>): Situation {
  return {
    fullSize: 100_000,
    summary: `jobs of 400 bytes are in a list; ${summary}`,
    async prepare(scene) {
      await fill(scene.redis, ['RPUSH', scene.name], scene.size, (index) => [job(index)]);
      return () => run(scene);
    },
  };
}

async function expectJobs({ redis }: Scene, key: string, count: number): Promise<void> {
  expectCount('jobs', await redis.llen(key), count);
  for (let first = 0; first < count; first += JOBS_PER_READ) {
    const jobs = await redis.lrange(key, first, first + JOBS_PER_READ - 1);
    expectItems(jobs, Math.min(JOBS_PER_READ, count - first), (index) => job(first + index));
  }
}

export const COLLECTION_SITUATIONS = {
  lrange: onList('LRANGE reads them all', async ({ name, size, redis }) => {
    const jobs = await redis.lrange(name, 0, -1);
    return () => expectItems(jobs, size, job);
  }),

  lpos: onList('LPOS finds the last', async ({ name, size, redis }) => {
    const position = await redis.lpos(name, job(size - 1));
    return () => expectCount('position', position, size - 1);
  }),

  lrem: onList('LREM removes the last', async (scene) => {
    const { name, size, redis } = scene;
    const removed = await redis.lrem(name, 0, job(size - 1));
    return () => {
      expectCount('removed jobs', removed, 1);
      return expectJobs(scene, name, size - 1);
    };
  }),

  rename: onList('RENAME moves it', async (scene) => {
    const { name, size, redis } = scene;
    await redis.rename(name, `${name}:new`);
    return async () => {
      expectCount('keys with the old name', await redis.exists(name), 0);
      await expectJobs(scene, `${name}:new`, size);
    };
  }),

  hkeys: {
    fullSize: 1_000_000,
    summary: 'fields are in a hash; HKEYS reads them',
    async prepare({ name, size, redis }) {
      await fill(redis, ['HSET', name], size, (index) => [member(index), session(index)]);
      return async () => {
        const fields = await redis.hkeys(name);
        return () => expectItems(fields.sort(), size, member);
      };
    },
  },

  zunionstore: {
    fullSize: 300_000,
    summary: 'members are in two sorted sets that share a third of them; ZUNIONSTORE',
    async prepare({ name, size, redis }) {
      const [low, high, third] = [`${name}:low`, `${name}:high`, Math.floor(size / 3)];
      await fill(redis, ['ZADD', low], size - third, (index) => [index, session(index)]);
      await fill(redis, ['ZADD', high], size - third, (index) => [index, session(third + index)]);
      const scoreOf = (index: number) => (index < size - third ? index : 0) + Math.max(0, index - third);
      return async () => {
        const count = await redis.zunionstore(name, 2, low, high);
        return async () => {
          expectCount('stored members', count, size);
          expectCount('members', await redis.zcard(name), size);
          const sample = Array.from({ length: 101 }, (_, i) => Math.floor((i * (size - 1)) / 100));
          assert.deepEqual((await redis.zmscore(name, sample.map(session))).map(Number), sample.map(scoreOf));
        };
      };
    },
  },

  zrange: {
    fullSize: 1_000_000,
    summary: 'members are in a sorted set; ZRANGE 0 -1 WITHSCORES',
    async prepare({ name, size, redis }) {
      await fill(redis, ['ZADD', name], size, (index) => [index, member(index)]);
      return async () => {
        const reply = await redis.call('ZRANGE', name, 0, -1, 'WITHSCORES');
        const wordAt = (at: number) => (at % 2 === 0 ? member(at / 2) : `${at >> 1}`);
        return () => expectItems([reply].flat(2), 2 * size, wordAt);
      };
    },
  },
} satisfies Situations;
