/** A cluster whose nodes are short of disk or memory: what it refuses, what keeps working, and how it catches up. */
import t from 'tap';
import { RecordApplier } from '../../src/replication/anti-entropy/record-applier.ts';
import { type Resource, Space, type SpaceLevel } from '../../src/storage/space/space.ts';
import { Rig, textsOf } from '../features/notify/blocking/rig.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { RespClient } from '../support/resp-client.ts';
import { add, bytes, sessionOn } from '../transactions/rig.ts';

const ALL = ['a', 'b', 'c'];

async function report(
  cluster: Cluster,
  names: string[],
  resource: Resource,
  level: SpaceLevel,
): Promise<void> {
  for (const name of names) {
    const space = cluster.machine(name).node!.space!;
    // The node's own monitors would take the report back.
    space.report = () => {};
    Space.prototype.report.call(space, resource, level);
  }
  await cluster.run(1000);
}

async function clusterWithKeys(): Promise<{ cluster: Cluster; redis: RespClient }> {
  const cluster = await Cluster.formed();
  const redis = await RespClient.connect(cluster, 'a');
  await redis.lines('SET one 1', 'SET two 2', 'SET three 3');
  return { cluster, redis };
}

for (const level of ['short', 'exhausted'] as const) {
  t.test(`with all disks ${level}, growth fails definitely, and reads and deletes work`, async (t) => {
    const { cluster, redis } = await clusterWithKeys();
    await report(cluster, ALL, 'disk', level);
    t.matchStrict(await cluster.until(cluster.client('b').set('new', 'v')), {
      code: 'NO_SPACE',
      definite: true,
      message: /^node [abc] is out of disk space; .* delete keys/,
    });
    for (const reply of await redis.lines('SET one 9', 'APPEND one x', 'SETNX new v', 'INCR new'))
      t.matchStrict(reply, /OOM node [abc] is out of disk space; .* add a node$/);
    t.strictSame(cluster.storedValues('new'), ['', '', '']);
    t.strictSame(cluster.storedValues('one'), ['1', '1', '1']);
    t.equal(brief(await cluster.until(cluster.client('c').get('one'))), '1');
    await redis.run('DEL', 'one');
    await cluster.until(cluster.client('b').delete('two'));
    await redis.run('FLUSHALL');
    await cluster.run(100);
    for (const key of ['one', 'two', 'three']) t.strictSame(cluster.storedValues(key), ['-', '-', '-']);
    await report(cluster, ALL, 'disk', 'enough');
    await redis.run('SET', 'new', 'v');
    t.equal(cluster.storedValues('new')[0], 'v');
  });
}

t.test('a key can be given an expiry while the disks are short', async (t) => {
  const { cluster, redis } = await clusterWithKeys();
  await report(cluster, ALL, 'disk', 'short');
  await redis.run('PEXPIRE', 'one', '50');
  await cluster.run(100);
  await redis.run('GET', 'one');
  t.equal(cluster.storedValues('one')[0], '-');
});

t.test('exhausted disks take an EXPIRE, and delete a key that one replica holds', async (t) => {
  const { cluster, redis } = await clusterWithKeys();
  await report(cluster, ['b', 'c'], 'disk', 'exhausted');
  await cluster.until(cluster.client('a').set('lone', 'v', { quorum: 1 }));
  await report(cluster, ['a'], 'disk', 'exhausted');
  t.strictSame(cluster.storedValues('lone'), ['v', '', '']);
  t.strictSame(await redis.lines('EXPIRE one 1000', 'DEL lone'), [':1', ':1']);
  await cluster.run(100);
  t.strictSame(cluster.storedValues('lone'), ['-', '-', '-']);
  t.ok(cluster.stored('b', 'one')!.expiryMs > 0);
});

t.test('without memory, new keys are refused and overwrites pass', async (t) => {
  const { cluster, redis } = await clusterWithKeys();
  await report(cluster, ALL, 'memory', 'short');
  for (const reply of await redis.lines('SET new v', 'INCR new'))
    t.matchStrict(reply, /OOM node [abc] is out of memory/);
  await redis.lines('SET one longer', 'APPEND two x');
  await cluster.run(100);
  t.strictSame(cluster.storedValues('new'), ['', '', '']);
  t.strictSame(cluster.storedValues('one'), ['longer', 'longer', 'longer']);
  t.strictSame(cluster.storedValues('two'), ['2x', '2x', '2x']);
});

for (const resource of ['disk', 'memory'] as const) {
  t.test(`one node without ${resource} stops no write, does not grow, and catches up later`, async (t) => {
    const { cluster, redis } = await clusterWithKeys();
    cluster.crash('a');
    await cluster.until(cluster.client('b').set('hinted', 'v'));
    cluster.isolate('a');
    const started = cluster.start('a');
    await cluster.eventually(() => cluster.machine('a').node?.space !== undefined);
    await report(cluster, ['a'], resource, 'short');
    cluster.heal();
    await cluster.until(started);
    await cluster.linked();
    redis.close();
    const atFull = await RespClient.connect(cluster, 'a');
    await atFull.lines('SET plain v', 'SETNX atomic v', 'APPEND plain w');
    t.equal(brief(await cluster.until(cluster.client('a').get('plain'))), 'vw');
    await cluster.run(120_000);
    const stored = () => ['hinted', 'plain', 'atomic'].map((key) => cluster.storedValues(key).join());
    t.strictSame(stored(), [',v,v', ',vw,vw', ',v,v']);
    await report(cluster, ['a'], resource, 'enough');
    await cluster.eventually(() => stored().join() === 'v,v,v,vw,vw,vw,v,v,v', 120_000);
  });
}

t.test('a node without memory that lacks keys still gets its tombstones collected', async (t) => {
  const cluster = await Cluster.formed({ options: { tombstoneGraceMs: 3000 } });
  const client = cluster.client('a');
  const slotOf = (key: string) => cluster.engineKey(key).subarray(0, 2).join();
  let beside = 0;
  while (slotOf(`${beside}`) !== slotOf('old')) beside++;
  await cluster.until(client.set('old', 'v', { quorum: 3 }));
  await report(cluster, ['c'], 'memory', 'short');
  await cluster.until(client.set(`${beside}`, 'v'));
  await cluster.until(client.delete('old'));
  await cluster.run(60_000);
  t.strictSame(cluster.storedValues('old'), ['', '', '']);
});

t.test('anti-entropy does not offer a full node all that it lacks in every round', async (t) => {
  const cluster = await Cluster.formed();
  await report(cluster, ['c'], 'disk', 'short');
  const client = cluster.client('a');
  await cluster.until(Promise.all(Array.from({ length: 2000 }, (_, i) => client.set(`key-${i}`, 'v'))));
  await cluster.run(5000);
  const { calls } = t.capture(RecordApplier.prototype, 'apply', RecordApplier.prototype.apply);
  await cluster.run(20_000);
  const offered = calls.flatMap(({ args }) => args[0]).length;
  t.ok(offered > 0 && offered < 1500, `${offered} records in about eight rounds`);
});

t.test('a read commits a record on a full replica if it has no other', async (t) => {
  const { cluster, redis } = await clusterWithKeys();
  await report(cluster, ['c'], 'disk', 'short');
  await redis.run('SET', 'new', 'v');
  cluster.crash('b');
  await cluster.run(3000);
  t.equal(brief(await cluster.until(cluster.client('a').get('new'))), 'v');
  t.equal(brief(await cluster.until(cluster.client('a').set('other', 'v'))), 'NO_SPACE!');
});

t.test('a write that only some replicas refuse is reported as indeterminate', async (t) => {
  const { cluster } = await clusterWithKeys();
  const client = cluster.client('a');
  await cluster.until(client.get('one'));
  for (const name of ['b', 'c']) {
    const space = cluster.machine(name).node!.space!;
    // The write overtakes the announcement.
    space.onChange = () => {};
    space.report('disk', 'exhausted');
  }
  t.matchStrict(await cluster.until(client.set('new', 'v')), {
    definite: false,
    message: /out of disk space/,
  });
});

for (const resource of ['disk', 'memory'] as const)
  for (const level of ['short', 'exhausted'] as const)
    t.test(
      `with ${resource} ${level} everywhere, a transaction passes unless its result grows`,
      async (t) => {
        const { cluster, redis } = await clusterWithKeys();
        await redis.lines('RPUSH list a b');
        await report(cluster, ALL, resource, level);
        const exec = async (...lines: string[]) => (await redis.lines('MULTI', ...lines, 'EXEC')).at(-1);
        t.matchStrict(await exec('DEL one', 'SET new v'), /OOM node [abc] is out of/);
        t.equal(await exec('DEL new', 'DEL other'), '[:0, :0]');
        t.strictSame(cluster.storedValues('new'), ['', '', ''], 'neither leaves a tombstone');
        await redis.lines('WATCH watched');
        t.equal(await exec('DEL one', 'DEL missing', 'EXPIRE three 100'), '[:1, :0, :1]');
        t.equal(await redis.run('EVAL', `return redis.call('DEL', 'two', 'undeclared')`, '0'), ':1');
        t.strictSame(await redis.lines('LMPOP 2 empty list LEFT'), ['["list", ["a"]]']);
        await cluster.run(100);
        for (const key of ['one', 'two']) t.strictSame(cluster.storedValues(key), ['-', '-', '-']);
      },
    );

t.test('a transaction that grows only once it has locked its keys is refused', async (t) => {
  const { cluster } = await clusterWithKeys();
  // A full disk refuses the lock of the present key, so the first run is the trial.
  await report(cluster, ALL, 'disk', 'short');
  let runs = 0;
  const changing = sessionOn(cluster, 'a').transact({
    keys: ['one', 'new'].map(bytes),
    run: (view) => add(view, runs++ === 0 ? 'one' : 'new', 1),
  });
  await t.rejects(cluster.until(changing), { code: 'NO_SPACE', definite: true });
  t.equal(runs, 2);
});

t.test('transactions do not grow a single full replica', async (t) => {
  const { cluster, redis } = await clusterWithKeys();
  await report(cluster, ['c'], 'disk', 'exhausted');
  await redis.lines('MULTI', 'SET new v', 'DEL one', 'EXEC');
  await cluster.run(100);
  t.strictSame(cluster.storedValues('new'), ['v', 'v', '']);
});

for (const resource of ['disk', 'memory'] as const)
  t.test(`without ${resource}, waiters are woken, and blocking pops drain a list`, async (t) => {
    const rig = await Rig.formed();
    await rig.write('rpush backlog 1 2 3');
    const woken = await rig.block('blpop q 0', 'blpop empty q 0');
    await report(rig.cluster, ['a'], resource, 'exhausted');
    await rig.write('rpush q x y');
    t.strictSame(textsOf(woken).sort(), ['q x', 'q y'], 'their own node has not stored the push');
    await report(rig.cluster, ALL, resource, 'exhausted');
    for (const [command, reply] of [
      ['blpop backlog 0', 'backlog 1'],
      ['blmove backlog new left left 0', 'NO_SPACE'],
      ['blpop absent backlog 0', 'backlog 2'],
      ['blpop backlog 0', 'backlog 3'],
      ['blpop backlog 1', 'nil'],
    ] as const)
      t.equal(await rig.cluster.until(rig.start(command).ended), reply, command);
  });
