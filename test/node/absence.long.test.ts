/** A long outage on virtual nodes: the others collect without the absent member, which resyncs when it returns. */
import t from 'tap';
import type { NodeStatus } from '../../src/base/node-status.ts';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';

const MIB = 1024 * 1024;
const OPTIONS = { tombstoneGraceMs: 4000, excuseAfterMs: 5000, excuseAboveBytes: 0 };
const named = (prefix: string) => Array.from({ length: 12 }, (_, i) => `${prefix}${i}`);
const [DELETED, KEPT, ADDED] = [named('deleted'), named('kept'), named('added')];
const EXPECTED = [...DELETED.map(() => 'absent'), ...KEPT.map(() => 'old'), ...ADDED.map(() => 'new')];

async function filled({ options, ...more }: ClusterOptions = {}) {
  const cluster = await Cluster.formed({ ...more, options: { ...OPTIONS, ...options } });
  const write = async (keys: string[], value?: string, ttl = {}) => {
    const client = cluster.client('a');
    const answers = keys.map((key) =>
      value === undefined ? client.delete(key) : client.set(key, value, ttl),
    );
    for (const answer of await cluster.until(Promise.all(answers)))
      if (answer.kind !== 'done') throw new Error(JSON.stringify(answer));
  };
  await write([...DELETED, ...KEPT], 'old');
  await cluster.run(1500);
  const status = async (name: string) => (await cluster.status(name)) as unknown as NodeStatus;
  const count = (text: string) => cluster.log.filter((line) => line.includes(text)).length;
  const collected = (keys: string[], names = ['a', 'b']) =>
    cluster.eventually(() => keys.every((key) => cluster.storedValues(key, names).join('') === ''), 90_000);
  const change = async () => {
    await cluster.run(3000);
    await write(DELETED);
    await write(ADDED, 'new');
  };
  return {
    cluster,
    write,
    status,
    count,
    change,
    collected,
    /** Changes keys after the fault, until `a` and `b` have collected the tombstones. */
    async outage(fault = () => cluster.crash('c')) {
      fault();
      await change();
      await collected(DELETED);
    },
    async read(name: string, keys = [...DELETED, ...KEPT, ...ADDED], options = {}) {
      const client = cluster.client(name);
      const answers = await cluster.until(Promise.all(keys.map((key) => client.get(key, options))));
      return answers.map((answer) => (answer.kind === 'value' ? answer.value : answer.kind));
    },
    start: (...names: string[]) => cluster.until(Promise.all(names.map((name) => cluster.start(name)))),
    resynced: (times = 1) => cluster.eventually(() => count('this node has resynced') >= times, 120_000),
    serving: (name: string) =>
      cluster.eventually(async () => (await status(name)).state === 'serving', 120_000),
  };
}

t.test('a cheap outage or a short one changes nothing', async (t) => {
  for (const options of [{ excuseAboveBytes: undefined }, { excuseAfterMs: 40_000 }]) {
    const { cluster, change, status } = await filled({ options });
    const { epoch } = await status('a');
    cluster.crash('c');
    await change();
    await cluster.run(25_000);
    t.hasStrict(
      await status('a'),
      { epoch, tombstones: { waiting: DELETED.length } },
      Object.keys(options).join(),
    );
  }
});

t.test('full nodes excuse a member although they keep nothing for it', async (t) => {
  const { cluster, count } = await filled({ options: { memoryLimitBytes: 128 * MIB } });
  for (const name of 'abc') cluster.machine(name).memory.liveBytes = 127 * MIB;
  await cluster.run(12_000);
  t.equal(count('excused an absent member'), 0, 'not while it is up');
  cluster.crash('c');
  await cluster.run(20_000);
  t.ok(count('excused an absent member') > 0);
});

t.test('an atomic operation through the member does not build on a deleted value in its cache', async (t) => {
  const { cluster, write, outage, resynced } = await filled();
  await write(DELETED, 'old'.repeat(400));
  const redis = await RespClient.connect(cluster, 'c');
  await outage(() => cluster.isolate('c'));
  // The resync takes several round trips, so the operations come first.
  for (const peer of 'ab') cluster.network.setDelayOneWay(peer, 'c', [100, 100]);
  cluster.heal();
  await cluster.linked();
  await cluster.until(redis.pipeline(DELETED.map((key) => ['APPEND', key, 'x'])));
  await resynced();
  t.strictSame(
    await redis.lines(...DELETED.map((key) => `STRLEN ${key}`)),
    DELETED.map(() => ':1'),
  );
});

t.test('the member returns from one source, and never shows a deleted key', async (t) => {
  const { cluster, outage, status, read, start, resynced } = await filled();
  await outage();
  t.equal((await status('a')).hints.hints, 0, 'its hints are dropped');
  cluster.crash('b');
  await cluster.restart('a');
  await start('c');
  t.notOk((await read('c', DELETED)).includes('old'));
  await resynced();
  t.strictSame(await read('c'), EXPECTED);
  t.strictSame(
    DELETED.filter((key) => cluster.stored('c', key)),
    [],
  );
});

t.test('two of five replicas are excused, and return', async (t) => {
  const { cluster, outage, read, resynced } = await filled({ nodes: [...'abcde'], options: { replicas: 5 } });
  await outage(() => {
    for (const near of 'abc') for (const far of 'de') cluster.cut(near, far);
  });
  cluster.heal();
  await resynced(2);
  t.strictSame(await read('d', undefined, { quorum: 5 }), EXPECTED);
});

t.test('a crash loop adds up', async (t) => {
  const { cluster, change, start, count } = await filled({
    options: { excuseAfterMs: 30_000, tombstoneGraceMs: 600_000 },
  });
  await change();
  for (let loops = 0; loops < 4; loops++) {
    cluster.crash('c');
    await cluster.run(20_000);
    await start('c');
    await cluster.run(1000);
  }
  t.ok(count('excused an absent member') > 0);
});

const SECOND_FAILURES: Record<string, (cluster: Cluster) => string[]> = {
  'a survivor loses its disk': (cluster) => {
    cluster.loseDisk('b');
    return ['b'];
  },
  'all lose power, and one stays down': (cluster) => {
    for (const name of 'abc') cluster.losePower(name);
    return ['a'];
  },
  'the member loses its disk': (cluster) => {
    cluster.loseDisk('c');
    return [];
  },
};
for (const [name, fail] of Object.entries(SECOND_FAILURES))
  t.test(name, async (t) => {
    const { cluster, outage, read, start, serving } = await filled({ options: { fsync: 'everysec' } });
    await outage();
    const names = [...fail(cluster), 'c'];
    await start(...names);
    await cluster.run(3000);
    for (const each of names) await serving(each);
    t.strictSame(await read('c'), EXPECTED);
  });

t.test('the member keeps its data if both others have lost theirs', async (t) => {
  const { cluster, outage, read, start, serving, count } = await filled();
  await outage();
  for (const name of 'ab') {
    await cluster.stop(name);
    await cluster.until(cluster.machine(name).start({ restored: true }));
  }
  await start('c');
  for (const name of 'abc') await serving(name);
  t.strictSame(
    await read('c', KEPT),
    KEPT.map(() => 'old'),
  );
  t.ok(count('deleted keys may return') > 0);
});

t.test('a member whose storage has failed', async (t) => {
  const { cluster, outage, read, resynced, serving } = await filled();
  await outage(() => {
    cluster.disk('c').failure = 'EIO';
  });
  cluster.disk('c').failure = undefined;
  await resynced();
  await serving('c');
  t.strictSame(await read('c', undefined, { quorum: 3 }), EXPECTED);
});

t.test('a member that is too full for repairs', async (t) => {
  const { cluster, write, collected, resynced, read } = await filled({
    options: { memoryLimitBytes: 128 * MIB },
  });
  const many = (prefix: string) => Array.from({ length: 300 }, (_, i) => `${prefix}${i}`);
  await write(many('gone'), 'old');
  cluster.machine('c').memory.liveBytes = 127 * MIB;
  await cluster.run(4000);
  await write(many('refused'), 'new');
  await write(many('gone'));
  await collected(many('gone'));
  cluster.machine('c').memory.liveBytes = 0;
  await resynced();
  t.strictSame(new Set(await read('c', many('gone'), { quorum: 3 })), new Set(['absent']));
  t.strictSame(new Set(await read('c', many('refused'), { quorum: 3 })), new Set(['new']));
});

t.test('a join waits for the member, while keys expire and are collected', async (t) => {
  const { cluster, outage, write, collected, status, start, read } = await filled();
  await outage();
  cluster.add('d');
  await start('d');
  await write(named('brief'), 'v', { ttlMs: 1000 });
  await collected(named('brief'));
  t.equal((await status('a')).move?.waitsFor, 'c, which is not responding');
  await start('c');
  await cluster.settled();
  t.strictSame(await read('d', undefined, { quorum: 3 }), EXPECTED);
});

t.test('a running move is suspended, and its copies do not bring keys back', async (t) => {
  for (const absent of ['c', 'd']) {
    const { cluster, outage, start, read } = await filled();
    cluster.add('d');
    for (const name of 'abc') cluster.network.setDelay(name, 'd', [60, 60]);
    await start('d');
    await cluster.eventually(() => DELETED.some((key) => cluster.stored('d', key) !== undefined));
    await outage(() => cluster.crash(absent));
    for (const name of 'abc') cluster.network.setDelay(name, 'd', undefined);
    await start(absent);
    await cluster.settled();
    t.strictSame(await read('d', undefined, { quorum: 3 }), EXPECTED, absent);
  }
});

t.test('a corrupt record on the only source blocks its slot until the others are removed', async (t) => {
  const { cluster, outage, start, read, write, status } = await filled();
  await outage();
  const [key, ...others] = DELETED as [string, ...string[]];
  await write([key], 'again');
  await cluster.stop('a');
  cluster.disk('a').corrupt(cluster.engineKey(key), 18);
  cluster.loseDisk('b');
  await start('a', 'b', 'c');
  await cluster.run(40_000);
  t.hasStrict((await status('c')).sync, { slotsLeft: 1 });
  t.matchStrict((await status('c')).sync?.problem, /corrupt/);
  t.strictSame(await read('c', [key]), ['error']);
  for (const name of 'bc') cluster.crash(name);
  await cluster.run(10_000);
  t.equal(await cluster.change('a', 'remove', { names: ['b', 'c'], acceptLoss: true, force: true }), 'done');
  await cluster.settled();
  await write([key]);
  t.strictSame(await read('a', [key, ...others, ...KEPT, ...ADDED]), EXPECTED);
});

t.test('an excused member is removed', async (t) => {
  const { cluster, outage, start, read } = await filled();
  await outage();
  cluster.add('d');
  await start('d');
  t.equal(await cluster.change('a', 'remove', { name: 'c' }), 'done');
  await cluster.settled();
  t.strictSame(await read('d', undefined, { quorum: 3 }), EXPECTED);
});
