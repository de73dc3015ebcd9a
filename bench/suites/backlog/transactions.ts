/** Scripts and MULTI blocks on many keys or elements. The scripts have the shape of those in the libraries that they name. */
import assert from 'node:assert/strict';
import { execute } from '../../protocols/ioredis.ts';
import { writeEach } from '../queue/backlog.ts';
import { expectCount, expectItems, expectKeys, fill, numbered, type Situations } from './situation.ts';

/** As Laravel does before every pop: moves the due jobs to the queue, and adds a notification for each. */
const MIGRATE = `
local due = redis.call('zrangebyscore', KEYS[1], '-inf', ARGV[1])
if #due > 0 then redis.call('zremrangebyrank', KEYS[1], 0, #due - 1) end
for first = 1, #due, 100 do
  local last = math.min(first + 99, #due)
  redis.call('rpush', KEYS[2], unpack(due, first, last))
  for _ = first, last do redis.call('rpush', KEYS[3], 1) end
end
return due`;

/** Bull 4's `addBulk` queues one such script per job in a MULTI. */
const ADD_JOB = `
local id = redis.call('INCR', KEYS[4])
redis.call('HMSET', ARGV[1] .. id, 'name', '__default__', 'data', ARGV[2], 'opts', cjson.encode(cjson.decode(ARGV[3])),
  'timestamp', ARGV[4], 'delay', 0, 'priority', 0)
redis.call('LPUSH', redis.call('EXISTS', KEYS[3]) == 1 and KEYS[2] or KEYS[1], id)
redis.call('PUBLISH', KEYS[1] .. 'ing@token', id)
return id .. ''`;
const ADD_JOB_KEYS = ['wait', 'paused', 'meta-paused', 'id', 'delayed', 'priority'];

const INVALIDATE = `
local deleted = 0
for _, key in ipairs(redis.call('smembers', KEYS[1])) do deleted = deleted + redis.call('del', key) end
redis.call('del', KEYS[1])
return deleted`;

const SUM_FIELDS = `
local fields, sum = redis.call('hgetall', KEYS[1]), 0
for i = 2, #fields, 2 do sum = sum + cjson.decode(fields[i]).amount end
return sum`;

const delayedJob = (index: number) => numbered('job', index).padEnd(1000, 'x');
const cachedValue = (index: number) => numbered('value', index).padEnd(100, 'x');

export const TRANSACTION_SITUATIONS = {
  laravel: {
    fullSize: 3000,
    summary: 'delayed jobs of 1 KB are due; a script moves them to a list',
    async prepare({ name, size, redis }) {
      const [delayed, queue, notify] = [`${name}:delayed`, `${name}:queue`, `${name}:notify`];
      // The last job is not due.
      await fill(redis, ['ZADD', delayed], size + 1, (index) => [index, delayedJob(index)]);
      return async () => {
        const moved = await redis.eval(MIGRATE, 3, delayed, queue, notify, size - 1);
        return async () => {
          expectItems(moved, size, delayedJob);
          expectItems(await redis.lrange(queue, 0, -1), size, delayedJob);
          expectCount('notifications', await redis.llen(notify), size);
          expectCount('delayed jobs', await redis.zcard(delayed), 1);
        };
      };
    },
  },

  'add-bulk': {
    fullSize: 5000,
    summary: "jobs are added as by Bull 4's addBulk, with a script each in one MULTI",
    async prepare({ name, size, redis }) {
      const sha = `${await redis.script('LOAD', ADD_JOB)}`;
      const keys = ADD_JOB_KEYS.map((key) => `${name}:${key}`);
      const options = JSON.stringify({ attempts: 1, delay: 0 });
      return async () => {
        const multi = redis.multi();
        for (let index = 0; index < size; index++)
          multi.evalsha(sha, keys.length, ...keys, `${name}:`, cachedValue(index), options, index);
        const ids = await execute(multi);
        return async () => {
          expectItems(ids, size, (index) => `${index + 1}`);
          expectItems(await redis.lrange(keys[0]!, 0, -1), size, (index) => `${size - index}`);
          await expectKeys(redis, `${name}:[0-9]*`, size);
        };
      };
    },
  },

  multi: {
    fullSize: 10_000,
    summary: 'SETs in one MULTI',
    async prepare({ name, size, redis }) {
      const keys = Array.from({ length: size }, (_, index) => `${name}:${index}`);
      return async () => {
        const replies = await execute(
          redis.multi(keys.map((key, index) => ['set', key, cachedValue(index)])),
        );
        return async () => {
          expectItems(replies, size, () => 'OK');
          expectItems(await redis.mget(keys), size, cachedValue);
        };
      };
    },
  },

  invalidate: {
    fullSize: 10_000,
    summary: 'keys are named in a set; a script deletes them',
    async prepare({ name, size, redis, address, host }) {
      const [tag, keyOf] = [`${name}:tag`, (index: number) => numbered(`${name}:`, index)];
      await writeEach(size, (index) => ['set', keyOf(index), cachedValue(index)], address, host);
      await fill(redis, ['SADD', tag], size, (index) => [keyOf(index)]);
      return async () => {
        const deleted = await redis.eval(INVALIDATE, 1, tag);
        return () => {
          expectCount('deleted keys', deleted, size);
          return expectKeys(redis, `${name}:*`, 0);
        };
      };
    },
  },

  decode: {
    fullSize: 15_000,
    summary: 'fields of a hash hold JSON; a script decodes them',
    async prepare({ name, size, redis }) {
      const orderOf = (amount: number) => ({
        id: numbered('order', amount),
        amount,
        customer: { name: 'Ada Lovelace', city: 'London' },
        tags: ['new', 'paid', 'gift'],
      });
      await fill(redis, ['HSET', name], size, (index) => [
        numbered('f', index),
        JSON.stringify(orderOf(index)),
      ]);
      return async () => {
        const sum = await redis.eval(SUM_FIELDS, 1, name);
        return () => assert.equal(sum, (size * (size - 1)) / 2);
      };
    },
  },
} satisfies Situations;
