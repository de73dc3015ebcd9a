/** Transactions and scripts on paged collections, mostly through a node that must fetch every page. */

import t from 'tap';
import { COLLECTION_COMMANDS } from '../../../src/ops/collections/all.ts';
import { PageFetcher } from '../../../src/replication/pages/fetcher.ts';
import { PageLoader } from '../../../src/replication/pages/page-loader.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { Attempt } from '../../../src/transactions/sharing/attempt.ts';
import { isProvisional } from '../../../src/version/record.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { bytes, countersOn, sessionOn } from '../rig.ts';
import { beforeLoads, numbers, pagedCluster } from './rig.ts';

const { cluster, a, b, connect, newKey, list, hash, library, trafficOf } = await pagedCluster(256);
const script = (source: string, ...keys: string[]) => ['EVAL', source, String(keys.length), ...keys];
const never = () => new Promise<never>(() => {});

t.test('a script sees no trace of a missing page, even through pcall', async (t) => {
  const source = `local ok, value = pcall(redis.call, 'HGET', KEYS[1], 'f150')
    if not ok or not value then redis.call('SET', 'stray', 1) return 'wrong' end
    return value + redis.pcall('HGET', KEYS[1], 'f70')`;
  t.equal(await a.run(...script(source, await hash(300))), ':220');
  t.equal(await a.run(...script(source, await hash(300), 'other')), ':220');
  t.equal(await a.run('EVAL_RO', source, '1', await hash(300)), ':220');
  t.notOk(
    cluster.names.some((name) => cluster.storedBytes(name, 'stray')),
    'no void run has locked a key',
  );
});

for (const [name, create, step, sum] of [
  ['scattered reads', hash, `redis.call('HGET', KEYS[1], 'f' .. (i * 7 % 300) * 10)`, 448_500],
  ['pops', list, `#redis.call('LPOP', KEYS[1], 9)`, 2700],
] as const)
  t.test(`a loop of ${name} needs far fewer loads than pages`, async (t) => {
    const words = script(`local n = 0 for i = 1, 300 do n = n + ${step} end return n`, await create(3000));
    let loads = 0;
    t.equal(
      await beforeLoads(
        () => loads++,
        () => a.run(...words),
      ),
      `:${sum}`,
    );
    t.ok(loads > 0 && loads < 25, `${loads} loads`);
  });

t.test('a MULTI loads each level of the tree once', async (t) => {
  const key = await hash(1000);
  await a.run('MULTI');
  for (const n of numbers(50)) await a.run('HINCRBY', key, `f${Number(n) * 20}`, '1');
  await a.run('INCR', 'counter');
  let loads = 0;
  await beforeLoads(
    () => loads++,
    () => a.run('EXEC'),
  );
  t.ok(loads > 0 && loads <= 3, `${loads} loads`);
  t.strictSame([await b.run('HGET', key, 'f980'), await b.run('GET', 'counter')], ['"981"', '"1"']);
});

t.test('the traffic of a transaction hardly depends on the size of its collections', async (t) => {
  const cost = async (size: number) => {
    const [from, to] = [await list(size), await list(size)];
    return trafficOf(async () => t.equal(await a.ask('LMOVE', from, to, 'LEFT', 'RIGHT'), '"0"'));
  };
  const [small, large] = [await cost(500), await cost(15_000)];
  t.ok(large < 3 * small, `${small} and ${large} bytes`);
});

t.test('shared and forwarded transactions move each element once, among plain pushes', async (t) => {
  const [from, to, pushed] = [await list(600), await newKey(), await list(400)];
  const words = script(
    `redis.call('RPUSH', KEYS[3], 'x') return redis.call('LMOVE', KEYS[1], KEYS[2], 'LEFT', 'RIGHT')`,
    from,
    to,
    pushed,
  );
  const clients = [];
  for (const node of 'aabc'.repeat(10)) clients.push(await connect(node));
  const moving = clients.map(async ({ ask }) => {
    for (const _ of numbers(10)) await ask(...words);
    await ask('RPUSH', pushed, 'y');
  });
  await cluster.until(Promise.all(moving));
  t.strictSame((await b.run('LRANGE', to, '0', '-1')).match(/\d+/g), numbers(400));
  t.strictSame([await b.run('LINDEX', from, '0'), await b.run('LLEN', pushed)], ['"400"', ':840']);
  t.ok(cluster.names.some((name) => countersOn(cluster, name).forwarded > 0));
});

t.test('the participants of a shared attempt load their pages together', async (t) => {
  const key = await hash(2000);
  const clients: (typeof a)[] = [];
  for (const _ of numbers(40)) clients.push(await connect('a'));
  const words = script(`return redis.call('HINCRBY', KEYS[1], ARGV[1], 1)`, key, await newKey());
  const loadsAt = new Map<number, number>();
  const count = (ms = cluster.clock.monotonicMs()) => loadsAt.set(ms, (loadsAt.get(ms) ?? 0) + 1);
  const replies = await beforeLoads(count, () =>
    cluster.until(Promise.all(clients.map(({ ask }, i) => ask(...words, `f${i * 50}`)))),
  );
  t.strictSame(
    replies,
    clients.map((_, i) => `:${i * 50 + 1}`),
  );
  t.ok(Math.max(...loadsAt.values()) > 20);
});

t.test('a lock right behind a write keeps the pages of that write', async (t) => {
  const key = await list(400);
  const { collections } = cluster.machine('b').node!.host!.service;
  const push = collections.commandOperation(COLLECTION_COMMANDS.get('rpush')!, [bytes('new')], 2);
  const { lock } = Steps.prototype;
  t.teardown(
    patch(Steps.prototype, {
      lock(...args) {
        if (bytes(key).equals(args[0]))
          for (const _ of numbers(3)) void sessionOn(cluster, 'b').execute(bytes(key), push);
        return lock.apply(this, args);
      },
    }),
  );
  t.equal(await b.run('LMOVE', key, await newKey(), 'LEFT', 'LEFT'), '"0"');
  t.strictSame((await a.run('LRANGE', key, '-4', '-1')).match(/\w+/g), ['399', 'new', 'new', 'new']);
});

t.test('a transaction starts over if its pages are gone, but not for ever', async (t) => {
  const { fetch } = PageFetcher.prototype;
  let failures = 0;
  t.teardown(
    patch(PageFetcher.prototype, {
      async fetch(key, refs, from) {
        return failures-- > 0 ? refs.map(() => undefined) : fetch.call(this, key, refs, from);
      },
    }),
  );
  for (const [command, ...others] of [['EVAL'], ['EVAL', await newKey()], ['EVAL_RO']])
    for (const [count, reply] of [
      [1, /^"7"/],
      [1000, /^-.*page/],
    ] as const) {
      const words = script(`return redis.call('HGET', KEYS[1], 'f7')`, await hash(200), ...others);
      failures = count;
      t.matchStrict(await a.run(command!, ...words.slice(1)), reply);
      failures = 0;
    }
});

t.test('long scripts that take turns finish, although the cache keeps none of their pages', async (t) => {
  const rig = await pagedCluster(256, { workLimits: { turnSteps: 10_000 } });
  const source = `for i = 1, 100000 do end return redis.call('HGET', KEYS[1], 'f7')`;
  const calls = [];
  for (const command of ['EVAL', 'EVAL_RO', 'EVAL', 'EVAL_RO', 'EVAL', 'EVAL_RO']) {
    const [key, { ask }] = [await rig.hash(600), await rig.connect('a')];
    calls.push(() => ask(command, source, '1', key));
  }
  t.teardown(patch(PageLoader.prototype, { get: () => undefined }));
  t.strictSame(
    await rig.cluster.until(Promise.all(calls.map((call) => call()))),
    calls.map(() => '"7"'),
  );
});

t.test('the library previews and commits commands', async (t) => {
  const [key, client] = [await hash(300), library()];
  await cluster.until(
    client.transaction(async (tx) => tx.set('sum', String(await tx.hashIncrement(key, 'f9', 1)))),
  );
  t.strictSame([await b.run('HGET', key, 'f9'), await b.run('GET', 'sum')], ['"10"', '"10"']);
  await cluster.until(client.close());
});

t.test('COPY, RENAME and MOVE give the destination pages of its own', async (t) => {
  const key = await list(500);
  t.equal(
    await a.run(
      ...script(`redis.call('RPUSH', KEYS[1], 500) return redis.call('COPY', KEYS[1], 'copy')`, key),
    ),
    ':1',
  );
  t.strictSame(
    [await a.run('RENAME', 'copy', 'renamed'), await a.run('MOVE', 'renamed', '1'), await a.run('DEL', key)],
    ['+OK', ':1', ':1'],
  );
  const c = await connect('c');
  await c.run('SELECT', '1');
  t.strictSame((await c.run('LRANGE', 'renamed', '0', '-1')).match(/\d+/g), numbers(501));
});

for (const [when, stall, moved] of [
  ['after', () => patch(Attempt.prototype, { cleanUp: never }), 1],
  ['before', () => patch(Steps.prototype, { commit: never }), 0],
] as const)
  t.test(`a resolver finishes a transaction whose coordinator died ${when} the commit`, async (t) => {
    const [from, to, doomed] = [await list(501), await list(500), await connect('a')];
    const undo = stall();
    doomed.ask('LMOVE', from, to, 'RIGHT', 'RIGHT').catch(() => {});
    await cluster.run(200).finally(undo);
    t.ok(isProvisional(cluster.storedBytes('b', from)!));
    cluster.crash('a');
    await cluster.run(3000);
    t.strictSame((await b.run('LRANGE', from, '0', '-1')).match(/\d+/g), numbers(501 - moved));
    t.strictSame((await b.run('LRANGE', to, '0', '-1')).match(/\d+/g), numbers(500 + moved));
    await cluster.until(cluster.start('a'));
    await cluster.linked();
  });
