/**
 * Compares the costs of the most frequent requests with `requests.tsv`, so that none grows unnoticed. A row is the total of all
 * nodes for one request, or for a pipeline of several, except that `serialFsyncs` counts only those that the client waits for. `QUORAL_COSTS=record` rewrites the table.
 *
 * @ownProcess
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { median } from '../../bench/harness/statistics.ts';
import { Sampler } from '../../src/features/load/sampler.ts';
import { CHANGE, COMMAND } from '../../src/wire/message-type.ts';
import { show } from '../clients/resp-reply.ts';
import { ScriptedQueue } from '../support/bullmq-scripts.ts';
import { type Answer, brief } from '../support/frame-client.ts';
import { projectRoot } from '../support/project-root.ts';
import { RespClient } from '../support/resp-client.ts';
import { bytesAllocatedBy, HEAP_TOLERANCE, IS_HEAP_COMPARABLE } from './allocations.ts';
import { COUNTS, type Costs, complete, costsOf, serialFsyncsOf, steadyCluster } from './meter.ts';

const TABLE = join(projectRoot(), 'test/costs/requests.tsv');
const ADVICE = 'if the change is intended, run QUORAL_COSTS=record npm test -- costs/';
const COUNT_SAMPLES = 21;
/** Periodic work adds to about a third of them, and a few come out low. */
const HEAP_SAMPLES = 9;
const COLUMNS = [...COUNTS, 'heapBytes', 'serialFsyncs'] as const;
const VALUE = 'v'.repeat(100);

/** A cost is null where it is not measured. */
type Row = Record<(typeof COLUMNS)[number], number | null>;
const UNMEASURED = Object.fromEntries(COLUMNS.map((column) => [column, null])) as Row;

/** Sends a request for each key in one write, and checks the replies. */
type Send = (keys: readonly string[]) => Promise<void>;

// The table has the cost that every request pays. Samples are limited per second, which `features/load/sampling.test.ts` checks.
Sampler.prototype.selects = () => false;

const cluster = await steadyCluster();
const redisClient = await RespClient.connect(cluster, 'a');
const nativeClient = cluster.client('a');

function pipeline(expected: RegExp, commandOn: (key: string) => string[]): Send {
  return async (keys) => {
    for (const reply of await redisClient.pipeline(keys.map(commandOn))) assert.match(show(reply!), expected);
  };
}

function redis(expected: RegExp, command: string, ...args: string[]): Send {
  return pipeline(expected, (key) => [command, key, ...args]);
}

function native(expected: Answer['kind'], ask: (key: string) => Promise<Answer>): Send {
  return async (keys) => {
    for (const answer of await Promise.all(keys.map(ask))) assert.equal(answer.kind, expected, brief(answer));
  };
}

const set = redis(/OK/, 'SET', VALUE);
const reset = redis(/OK/, 'SET', '0');
const increment = redis(/^\W?[12]$/, 'INCR');
const hashSet = redis(/^:[01]$/, 'HSET', 'f0', VALUE);
const hashGet = redis(/v{100}/, 'HGET', 'f0');
const FIELDS = Array.from({ length: 40 }, (_, i) => [`f${i}`, VALUE]).flat();
/** Too large for one page. */
const fill = redis(/^:(0|40)$/, 'HSET', ...FIELDS);
const SCRIPT = "redis.call('HSET', KEYS[1], 'f0', ARGV[1]) return redis.call('HLEN', KEYS[1])";
const nativeHashGet = native('result', (key) =>
  nativeClient.call(COMMAND, { command: 'hget', args: [Buffer.from(key), Buffer.from('f0')] }),
);

/** Sends all requests for the first key, so that reads can share a quorum read. */
function onOneKey(send: Send): Send {
  return (keys) => send(keys.map(() => keys[0]!));
}

/** The last step is measured, and the others prepare the keys. */
const REQUESTS: Record<string, readonly Send[]> = {
  'redis get': [set, redis(/v{100}/, 'GET')],
  'redis set': [set],
  'redis incr': [reset, increment],
  'redis incr again': [reset, increment, increment],
  'native get': [set, native('value', (key) => nativeClient.get(key))],
  'native set': [native('done', (key) => nativeClient.set(key, VALUE))],
  'native delete': [set, native('done', (key) => nativeClient.delete(key))],
  'native plain delete': [set, native('done', (key) => nativeClient.delete(key, { quorum: 2 }))],
  'native incr': [reset, native('result', (key) => nativeClient.call(CHANGE, { op: 'increment' }, key))],
};

/** Measured with a shorter pipeline, because counting their allocations is slow. */
const LARGER_REQUESTS: Record<string, readonly Send[]> = {
  'redis hget': [hashSet, hashGet],
  'redis hset': [hashSet],
  'redis script': [pipeline(/^:1$/, (key) => ['EVAL', SCRIPT, '1', key, VALUE])],
  'paged redis hget': [fill, hashGet],
  'one key, redis get': [set, redis(/v{100}/, 'GET')].map(onOneKey),
  'one hash, redis hget': [hashSet, hashGet].map(onOneKey),
  'one hash, native hget': [hashSet, nativeHashGet].map(onOneKey),
};

async function ask(...words: readonly (string | Uint8Array)[]): Promise<string> {
  return show((await cluster.until(redisClient.ask(...words)))!);
}

async function incrementBoth(x: string, y: string): Promise<void> {
  const commands = [['MULTI'], ['INCR', x], ['INCR', y], ['EXEC']];
  assert.match(show((await cluster.until(redisClient.pipeline(commands))).at(-1)!), /^\[:\d+, :\d+\]$/);
}

/**
 * Each prepares its keys, and returns a function that sends the next request. Only their fsyncs are in the table, because their other
 * costs depend on the time and on the earlier requests.
 */
const TRANSACTIONS: Record<string, () => Promise<() => Promise<void>>> = {
  'redis multi, two keys': async () => () => incrementBoth('x', 'y'),
  async 'redis multi, two new keys'() {
    let serial = 0;
    return () => incrementBoth(`x${++serial}`, `y${serial}`);
  },
  async 'redis script, two keys'() {
    const source = "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])";
    return async () => assert.match(await ask('EVAL', source, '2', 'x', 'y'), /^:\d+$/);
  },
  async 'bullmq job, busy worker'() {
    const queue = new ScriptedQueue(cluster, redisClient, 'busy', ask);
    for (let i = 0; i < 3; i++) await queue.add();
    await queue.fetch();
    let id = 0;
    return async () => {
      await queue.add();
      assert.ok((await queue.complete(++id)).includes(`"${id + 1}"`), 'the script takes the next job too');
    };
  },
  async 'bullmq job, idle worker'() {
    const queue = new ScriptedQueue(cluster, redisClient, 'idle', ask);
    return async () => {
      const id = await queue.add();
      assert.ok((await queue.fetch()).includes(id));
      assert.doesNotMatch(await queue.complete(Number(JSON.parse(id))), /^(-|:-)/);
    };
  },
};

const times = <T>(count: number, item: (i: number) => T) => Array.from({ length: count }, (_, i) => item(i));
const PUBLISHING_SCRIPT = "redis.call('INCR', KEYS[1]) return redis.call('PUBLISH', 'c', 'm')";

/** Pipelines that must take a few fsyncs, and not some for each command. A connection has 128 commands in flight. */
const PIPELINES: Record<string, readonly (readonly string[])[]> = {
  'redis set ×200': times(200, (i) => ['SET', `set${i}`, VALUE]),
  'one key, redis set ×200': times(200, () => ['SET', 'set', VALUE]),
  'redis incr ×200': times(200, (i) => ['INCR', `incr${i}`]),
  'one key, redis incr ×200': times(200, () => ['INCR', 'incr']),
  'redis set, get and del ×60': times(20, (i) => [
    ['SET', `own${i}`, VALUE],
    ['GET', `set${i}`],
    ['DEL', `own${i}`],
  ]).flat(),
  'redis del and rpush ×6': times(3, (i) => [
    ['DEL', `list${i}`],
    ['RPUSH', `list${i}`, VALUE],
  ]).flat(),
  'paged redis rpush ×60': times(60, (i) => ['RPUSH', `paged${i % 10}`, VALUE.repeat(10)]),
  'redis mset ×60': times(60, (i) => ['MSET', `x${i}`, VALUE, `y${i}`, VALUE]),
  'redis set and publish ×20': times(10, (i) => [
    ['SET', `set${i}`, VALUE],
    ['PUBLISH', 'c', 'm'],
  ]).flat(),
  'redis multi, two keys ×10': times(10, (i) => [
    ['MULTI'],
    ['INCR', `m${i}`],
    ['INCR', `n${i}`],
    ['EXEC'],
  ]).flat(),
  'publishing script ×200': times(200, (i) => ['EVAL', PUBLISHING_SCRIPT, '1', `script${i}`]),
  'fenced, publishing script after another ×200': [
    ['QUORAL', 'PIPELINE', 'FENCED'],
    ['EVAL', SCRIPT, '1', 'quiet', VALUE],
    // It keeps that script out of the batch.
    ['PING'],
    ...times(200, (i) => ['EVAL', PUBLISHING_SCRIPT, '1', `script${i}`]),
    ['QUORAL', 'PIPELINE', 'STRICT'],
  ],
};

async function sendAll(commands: readonly (readonly string[])[]): Promise<void> {
  for (const reply of await cluster.until(redisClient.pipeline(commands)))
    assert.doesNotMatch(show(reply!), /^-/);
}

/** Their allocations vary by up to a fifth with the seed. */
const UNSTABLE_HEAP = [
  'redis incr',
  'native incr',
  'native delete',
  'native plain delete',
  'one hash, redis hget',
  'one hash, native hget',
];

/** Repeats the request, so that heartbeats and other periodic work can be left out. */
async function measure(steps: readonly Send[], keys: readonly string[], withHeap: boolean): Promise<Row> {
  const send = () => steps.at(-1)!(keys);
  async function repeat<T>(times: number, sample: () => Promise<T>): Promise<T[]> {
    const samples: T[] = [];
    while (samples.length < times) {
      for (const step of steps.slice(0, -1)) await complete(cluster, step(keys));
      samples.push(await sample());
    }
    return samples;
  }
  const counts = await repeat(COUNT_SAMPLES, () => costsOf(cluster, send));
  const allocated = () => bytesAllocatedBy(() => complete(cluster, send()));
  const medianOf = (name: keyof Costs) => median(counts.map((costs) => costs[name]));
  async function prepare(): Promise<void> {
    for (const step of steps.slice(0, -1)) await cluster.until(step(keys));
  }
  return {
    ...(Object.fromEntries(COUNTS.map((name) => [name, medianOf(name)])) as Costs),
    heapBytes: withHeap ? median(await repeat(HEAP_SAMPLES, allocated)) : null,
    serialFsyncs: await serialFsyncsOf(cluster, () => cluster.until(send()), prepare),
  };
}

function readTable(): Map<string, Row> {
  const [, ...rows] = readFileSync(TABLE, 'utf8')
    .trim()
    .split('\n')
    .map((line) => line.split('\t'));
  const costsIn = (cells: string[]) =>
    Object.fromEntries(COLUMNS.map((column, i) => [column, JSON.parse(cells[i]!)])) as Row;
  return new Map(rows.map(([name, ...cells]) => [name!, costsIn(cells)]));
}

function writeTable(table: ReadonlyMap<string, Row>): void {
  assert.ok(IS_HEAP_COMPARABLE, 'record the table with Node 26');
  const rows = [...table].map(([name, costs]) => [name, ...COLUMNS.map((column) => `${costs[column]}`)]);
  writeFileSync(TABLE, [['request', ...COLUMNS], ...rows].map((row) => `${row.join('\t')}\n`).join(''));
}

t.test('frequent requests cost what the table says', async (t) => {
  const measured = new Map<string, Row>();
  for (const [name, steps] of Object.entries({ ...REQUESTS, ...LARGER_REQUESTS })) {
    const withHeap = IS_HEAP_COMPARABLE && !UNSTABLE_HEAP.includes(name);
    for (const length of name in REQUESTS ? [16, 1] : [4]) {
      const keys = Array.from({ length }, (_, i) => `${i}:${name}`.padEnd(16).slice(0, 16));
      measured.set(`${name} ×${length}`, await measure(steps, keys, withHeap));
    }
  }
  for (const [name, prepare] of Object.entries(TRANSACTIONS))
    measured.set(`${name} ×1`, {
      ...UNMEASURED,
      serialFsyncs: await serialFsyncsOf(cluster, await prepare()),
    });
  for (const [name, commands] of Object.entries(PIPELINES))
    measured.set(name, {
      ...UNMEASURED,
      serialFsyncs: await serialFsyncsOf(cluster, () => sendAll(commands)),
    });
  if (process.env.QUORAL_COSTS === 'record') writeTable(measured);
  const table = readTable();
  for (const [name, costs] of measured) {
    const expected = table.get(name);
    const heapBytes = expected?.heapBytes ?? null;
    const isHeapAccepted =
      costs.heapBytes === null || Math.abs(costs.heapBytes / (heapBytes ?? 0) - 1) <= HEAP_TOLERANCE;
    t.strictSame(isHeapAccepted ? { ...costs, heapBytes } : costs, expected, name, { advice: ADVICE });
  }
});
