/** Loads of scripts and transactions, which assert that their results are correct. */
import assert from 'node:assert/strict';
import { execute, type Redis } from '../../protocols/ioredis.ts';

/** Prepares one run on keys that start with `prefix`. */
export type Load = (connections: readonly Redis[], prefix: string) => Promise<LoadRun>;

export interface LoadRun {
  /** One operation of the client with this number. */
  operate(client: number): Promise<void>;
  /** Checks the final state. @param failures the operations that may or may not have taken effect. */
  verify?(failures: number): Promise<void>;
}

const ADD_JOB = `
local id = redis.call('INCR', KEYS[1])
redis.call('HSET', ARGV[1] .. id, 'name', 'job', 'data', ARGV[2])
redis.call('LPUSH', KEYS[2], id)
return id`;

/** The lock outlasts the run, so that its expiry does not disturb a later row. */
const TAKE_JOB = `
local id = redis.call('RPOP', KEYS[1])
if not id then return {} end
redis.call('SET', ARGV[1] .. id .. ':lock', 'worker', 'EX', 86400)
return {id, redis.call('HINCRBY', ARGV[1] .. id, 'attempts', 1), redis.call('HGET', ARGV[1] .. id, 'data')}`;

const JOB_DATA = 'x'.repeat(100);
const LOCKS_VERIFIED = 1000;
const SUM_KEYS = 1000;

/** Adds a job and takes one, as BullMQ does. @param roles the numbers of a client's producer and worker connections. */
export function jobs(roles: (client: number) => [producer: number, worker: number]): Load {
  return async (connections, prefix) => {
    const add = await loadScript(connections, ADD_JOB);
    const take = await loadScript(connections, TAKE_JOB);
    const [counter, queue] = [`${prefix}id`, `${prefix}wait`];
    const added = new Set<unknown>();
    const taken = new Set<unknown>();
    return {
      async operate(client) {
        const [producer, worker] = roles(client);
        addUnique(added, await connections[producer]!.evalsha(add, 2, counter, queue, prefix, JOB_DATA));
        const [id, ...job] = (await connections[worker]!.evalsha(take, 1, queue, prefix)) as unknown[];
        assert.deepEqual(job, [1, JOB_DATA], `job ${id} is missing or was taken before`);
        addUnique(taken, id);
      },
      async verify(failures) {
        const reader = connections[0]!;
        assertCount(counter, await reader.get(counter), added.size, failures);
        assertCount(queue, await reader.llen(queue), 0, failures);
        const locks = [...taken].slice(-LOCKS_VERIFIED).map((id) => `${prefix}${id}:lock`);
        if (locks.length > 0) assertCount('the number of locks', await reader.exists(locks), locks.length, 0);
      },
    };
  };
}

export const hotScript: Load = async (connections, prefix) => {
  const script = await loadScript(connections, `return redis.call('INCR', KEYS[1])`);
  const key = `${prefix}count`;
  return counting(connections, [key], (connection) => connection.evalsha(script, 1, key));
};

/** Sums undeclared keys. @param fallback Lua text that follows each GET. */
export function sum(fallback: string): Load {
  const source = `local n = 0 for i = 1, ${SUM_KEYS} do n = n + (redis.call('GET', ARGV[1] .. i) ${fallback}) end return n`;
  return async (connections, prefix) => {
    const script = await loadScript(connections, source);
    await connections[0]!.mset(
      new Map(Array.from({ length: SUM_KEYS }, (_, i) => [`${prefix}${i + 1}`, i + 1])),
    );
    return {
      async operate(client) {
        assertCount(
          'the sum',
          await connections[client]!.evalsha(script, 0, prefix),
          (SUM_KEYS * (SUM_KEYS + 1)) / 2,
          0,
        );
      },
    };
  };
}

export const newPairs: Load = async (connections, prefix) => {
  let pairs = 0;
  return {
    async operate(client) {
      assertCount(
        'a new counter',
        await incrementBoth(connections[client]!, pairOf(`${prefix}${pairs++}`)),
        1,
        0,
      );
    },
  };
};

export const samePair: Load = async (connections, prefix) => {
  const keys = pairOf(prefix);
  await execute(connections[0]!.multi().set(keys[0], 0).set(keys[1], 0));
  return counting(connections, keys, (connection) => incrementBoth(connection, keys));
};

/** @param increment adds 1 to each key, and returns the new count. */
function counting(
  connections: readonly Redis[],
  keys: readonly string[],
  increment: (connection: Redis) => Promise<unknown>,
): LoadRun {
  const counts = new Set<unknown>();
  return {
    operate: async (client) => addUnique(counts, await increment(connections[client]!)),
    async verify(failures) {
      for (const key of keys) assertCount(key, await connections[0]!.get(key), counts.size, failures);
    },
  };
}

function pairOf(prefix: string): [string, string] {
  return [`${prefix}a`, `${prefix}b`];
}

async function incrementBoth(connection: Redis, [a, b]: [string, string]): Promise<unknown> {
  const [first, second] = await execute(connection.multi().incr(a).incr(b));
  assert.equal(first, second, `${a} is ${first}, but ${b} is ${second}`);
  return first;
}

async function loadScript(connections: readonly Redis[], source: string): Promise<string> {
  const [digest] = await Promise.all(connections.map((connection) => connection.script('LOAD', source)));
  return String(digest);
}

function addUnique(seen: Set<unknown>, reply: unknown): void {
  assert.ok(!seen.has(reply), `two operations returned ${reply}`);
  seen.add(reply);
}

function assertCount(name: string, reply: unknown, expected: number, failures: number): void {
  const excess = Number(reply) - expected;
  assert.ok(
    excess >= 0 && excess <= failures,
    `${name} is ${reply}, expected ${expected} to ${expected + failures}`,
  );
}
