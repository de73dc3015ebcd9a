/** A long write to one key reaches the worker on every route: from the library, in a pipeline, and forwarded. */
import t from 'tap';
import type { KvError } from '../../src/base/errors.ts';
import { pause } from '../../src/ports/pause.ts';
import { BatchPages } from '../../src/replication/atomic/batch-pages.ts';
import { bytesOfPages } from '../../src/replication/pages/batches.ts';
import { LongQueue } from '../../src/transactions/long/queue.ts';
import { clientOf } from '../cli/restore/rig.ts';
import { kvcli } from '../cli/virtual-kvcli.ts';
import { times } from '../pages/request-rig.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { codeOf } from '../support/code-of.ts';
import { RespClient } from '../support/resp-client.ts';
import { countersOn } from '../transactions/rig.ts';
import { Rig } from './transfers/rig.ts';

const NODES = ['a', 'b', 'c', 'd'];
const JOB = 'job'.padEnd(1000, '.');
const OTHER = 'other'.padEnd(1000, '.');
/** LREM takes about 400 steps per element. */
const workLimits = { loopSteps: 20_000, atomicSteps: 200_000 };
/** Lengths at which LREM exceeds the loop's steps, a quarter of an atomic operation's, and all of them. */
const [MODERATE, LONG, TOO_LONG] = [80, 250, 700];

/** The list ends with two jobs, so a repeated `LREM list 1` would show. */
async function start(length: number, db = 0) {
  const rig = await Rig.start({ nodes: NODES, options: { pageBytes: 2048, workLimits } });
  const { cluster } = rig;
  cluster.network.pieceBytesMax = 0;
  const kv = await clientOf(cluster, { db });
  for (let at = 0; at < length; at += 10)
    await cluster.until(kv.command('RPUSH', 'list', ...times(10, () => OTHER)));
  await cluster.until(kv.command('RPUSH', 'list', JOB, JOB));
  return {
    ...{ rig, cluster, kv },
    remove: () => kv.command('LREM', 'list', 1, JOB),
    jobsLeft: async () => Number(await cluster.until(kv.command('LLEN', 'list'))) - length,
    longRuns: () => NODES.reduce((sum, name) => sum + countersOn(cluster, name).longRuns, 0),
  };
}

/** Calls `before` ahead of the next run on a worker. */
function beforeLongRun(before: () => unknown): void {
  const { prototype } = LongQueue;
  const { run } = prototype;
  prototype.run = async function (...args) {
    prototype.run = run;
    await before();
    return this.run(...args);
  };
}

for (const [length, runs] of [
  [MODERATE, 0],
  [LONG, 1],
  [TOO_LONG, 1],
] as const)
  t.test(`the library's write to ${length} elements takes ${runs} runs on the worker`, async (t) => {
    const { cluster, remove, jobsLeft, longRuns } = await start(length, 3);
    t.strictSame([await cluster.until(remove()), await jobsLeft(), longRuns()], [1, 1, runs]);
  });

t.test('with a timeout of its own, a write keeps its request id up to the limit', async (t) => {
  for (const length of [LONG, TOO_LONG]) {
    const { cluster, longRuns } = await start(length);
    const kv = await clientOf(cluster, { timeoutMs: 5000 });
    t.equal(await cluster.until(kv.command('LREM', 'list', 1, JOB)), 1);
    t.equal(longRuns(), length === LONG ? 0 : 1);
  }
});

t.test('a write whose pages load too slowly for its timeout continues on the worker', async (t) => {
  const { cluster } = await Rig.start({ nodes: NODES, options: { cacheBytes: 0 } });
  cluster.network.pieceBytesMax = 0;
  const kv = await clientOf(cluster);
  await cluster.until(kv.command('RPUSH', 'list', ...times(1000, () => OTHER), JOB, JOB, JOB));
  const { load } = BatchPages.prototype;
  t.teardown(
    patch(BatchPages.prototype, {
      async load(run, base) {
        if (bytesOfPages(run.missing[0]!.refs) > 512 * 1024) await pause(cluster.clock, 5000);
        return load.call(this, run, base);
      },
    }),
  );
  t.equal(await cluster.until(kv.command('LREM', 'list', 1, JOB)), 1);
  t.equal(await (await RespClient.connect(cluster, 'a')).run('LREM', 'list', '1', JOB), ':1');
  t.equal(await cluster.until(kv.command('LLEN', 'list')), 1001);
  t.equal(
    NODES.reduce((sum, name) => sum + countersOn(cluster, name).longRuns, 0),
    2,
  );
});

t.test('a long write outlasts the default timeout, and close() waits for it', async (t) => {
  const { cluster, kv, remove } = await start(LONG);
  beforeLongRun(() => new Promise<void>((resolve) => cluster.clock.setTimer(5000, resolve)));
  t.strictSame(await cluster.until(Promise.all([remove(), kv.close()])), [1, undefined]);
});

t.test('kvcli waits for a long write, unless it has --timeout', async (t) => {
  const { cluster } = await start(LONG);
  const remove = (...options: string[]) => {
    beforeLongRun(() => new Promise<void>((resolve) => cluster.clock.setTimer(5000, resolve)));
    return kvcli(cluster, 'a', ...options, 'redis', 'LREM', 'list', '1', JOB);
  };
  const { text, notes } = await remove();
  t.strictSame([text, notes], ['1\n', []]);
  t.matchStrict((await remove('--timeout', '2s')).notes, [/TIMEOUT/]);
});

t.test('a long write is not sent again after a lost reply', async (t) => {
  const { cluster, remove, jobsLeft } = await start(LONG);
  beforeLongRun(() => {
    for (const node of NODES) cluster.network.reset('operator', node);
  });
  const failure = remove().catch(({ code, definite }: KvError) => [code, definite]);
  t.strictSame(await cluster.until(failure), ['CONNECTION_LOST', false]);
  await cluster.run(3000);
  t.equal(await jobsLeft(), 1);
});

t.test('a retry that gives up keeps its delayed first attempt from running', async (t) => {
  const { cluster, kv, remove, jobsLeft } = await start(LONG);
  const [first] = (await cluster.until(kv.owners('list'))).owners;
  cluster.network.cutOneWay('operator', first!.name);
  t.equal(await cluster.until(remove()), 1);
  // The first attempt would now be short enough.
  await cluster.until(kv.command('LTRIM', 'list', -1, -1));
  cluster.network.heal();
  await cluster.run(3000);
  t.equal(LONG + (await jobsLeft()), 1);
});

t.test('a reply that exceeds a frame is refused at once', async (t) => {
  const { cluster, kv } = await Rig.start({ nodes: ['a'], options: { pageBytes: 2048 } });
  Object.assign(cluster.network, { pieceBytesMax: 0, windowBytes: 2 ** 26 });
  for (let i = 0; i < 17; i++) await cluster.until(kv.command('RPUSH', 'list', Buffer.alloc(2 ** 20)));
  t.equal(await cluster.until(codeOf(kv.command('LPOP', 'list', 17))), 'TOO_LARGE');
  t.equal(countersOn(cluster, 'a').longRuns, 0);
});

t.test("a long write leaves a pipeline's batch", async (t) => {
  const { rig, cluster, longRuns } = await start(LONG);
  const client = await RespClient.connect(cluster, NODES.find((name) => rig.pages(name) > 0)!);
  client.send(`RPUSH list x\r\nLREM list 1 ${JOB}\r\nRPUSH list y\r\n`);
  const { replies } = client;
  await cluster.eventually(() => replies.length === 3);
  t.strictSame([replies, longRuns()], [[`:${LONG + 3}`, ':1', `:${LONG + 3}`], 1]);
});

t.test('a long write that was forwarded returns to its sender', async (t) => {
  const { rig, cluster, longRuns, jobsLeft } = await start(LONG);
  const client = await RespClient.connect(cluster, NODES.find((name) => rig.pages(name) === 0)!);
  // A node forwards writes once it has had to fetch the key's pages.
  for (let i = 0; i < LONG; i += 25) await client.run('LSET', 'list', `${i}`, OTHER);
  t.strictSame([await client.run('LREM', 'list', '1', JOB), await jobsLeft(), longRuns()], [':1', 1, 1]);
});
