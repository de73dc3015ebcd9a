/** Fields expire and are purged without requests, also under faults. */
import t from 'tap';
import { DueQueue } from '../../../src/storage/due/due-queue.ts';
import { show } from '../../clients/resp-reply.ts';
import { RespClient } from '../../support/resp-client.ts';
import { PagedCluster } from '../pages/paged-cluster.ts';
import { expiryRig, names, timed } from './rig.ts';

const lastEvents = (keys: string[]) => keys.flatMap((key) => [`hexpired ${key}`, `del ${key}`]).sort();

t.test('each hash has one event and one batch, and an idle cluster then does nothing', async (t) => {
  const { run, events, batches } = await expiryRig();
  const keys = names(250, 'k');
  await run('a', ...keys.map((key) => timed(key, 1000)), timed('later', 1e6));
  const before = batches();
  t.strictSame((await events(3500)).sort(), lastEvents(keys));
  t.strictSame(await events(3000), []);
  t.equal(batches() - before, keys.length);
  t.strictSame(await run('b', 'DBSIZE'), [':1']);
});

t.test('a key expires by its own TTL, before or after that of a field', async (t) => {
  const { run, events } = await expiryRig();
  const fieldTtls = { early: 1000, justBefore: 3999, late: 9000 };
  for (const [key, ttlMs] of Object.entries(fieldTtls))
    await run('a', `HSET ${key} kept v`, timed(key, ttlMs), `PEXPIRE ${key} 4000`);
  t.strictSame(await events(3500), ['hexpired early']);
  t.strictSame(
    (await events(4000)).sort(),
    Object.keys(fieldTtls).map((key) => `expired ${key}`),
  );
});

t.test('a backlog is purged in steps, and its pages are freed', async (t) => {
  const paged = await PagedCluster.withFields(1000, { options: { pageBytes: 1024 } });
  const pages = paged.treeOn('a').refs.length;
  await paged.run('a', timed('h', 1000, 2500, 't'));
  await paged.cluster.run(5000);
  await paged.converged();
  await paged.swept();
  t.ok(paged.storedPages('b') < 2 * pages);
  t.equal(await paged.run('b', 'HLEN h'), ':1000');
});

t.test('the expiry of one field writes a few pages of a large hash', async (t) => {
  const paged = await PagedCluster.withFields(1000);
  await paged.run('a', 'HPEXPIRE h 1000 FIELDS 1 f500');
  await paged.converged();
  const before = new Set(paged.treeOn('a').refs.map(({ name }) => name));
  await paged.cluster.run(4000);
  const written = paged.treeOn('a').refs.filter(({ name }) => !before.has(name)).length;
  t.ok(written > 0 && written < 15, `${written} of ${before.size} pages`);
});

for (const end of ['stop', 'crash'] as const)
  t.test(`deadlines and a backlog survive a ${end} of all nodes`, async (t) => {
    const { cluster, run, stored } = await expiryRig();
    await run('a', timed('due', 3000), 'HSET backlog kept v', timed('backlog', 10, 200));
    await cluster.run(20);
    await run('a', 'HLEN backlog');
    for (const node of cluster.names) await cluster[end](node);
    t.matchStrict(stored('a', 'backlog'), /^1\+1\d\d$/);
    await cluster.until(Promise.all(cluster.names.map((node) => cluster.start(node))));
    await cluster.run(10_000);
    t.strictSame([stored('a', 'due'), stored('a', 'backlog')], ['absent', '1']);
  });

t.test('a hash that the due index cannot list is found by reading its slot', async (t) => {
  const { run, events } = await expiryRig();
  t.intercept(DueQueue.prototype, 'listDue', { value: async () => [] });
  t.intercept(DueQueue.prototype, 'countDue', { value: () => undefined });
  await run('a', timed('h', 500));
  t.equal((await events(4000)).length, 2);
});

t.test(
  'the others sweep for a node that is down, which repeats no event and undoes no renewal',
  async (t) => {
    const { cluster, run, events, stored } = await expiryRig();
    const [keys, renewed] = [names(20, 'k'), names(20, 'r')];
    await run('a', ...[...keys, ...renewed].map((key) => timed(key, 3000)));
    await cluster.stop('b');
    await run('a', ...renewed.map((key) => timed(key, 1e6)));
    t.strictSame((await events(6000)).sort(), lastEvents(keys));
    await cluster.restart('b');
    t.strictSame(await events(10_000), []);
    t.ok(keys.every((key) => stored('b', key) === 'absent'));
    t.ok(renewed.every((key) => stored('b', key) === '1+0'));
  },
);

t.test('without a majority the sweep rests, and resumes with one', async (t) => {
  const { cluster, run, events, batches } = await expiryRig();
  await run('a', timed('h', 1000));
  for (const node of 'ab') cluster.crash(node);
  const before = batches();
  t.strictSame([await events(5000), batches()], [[], before]);
  await cluster.restart('a');
  t.strictSame(await events(8000), ['hexpired h', 'del h']);
});

t.test('fields expire while the cluster grows', async (t) => {
  const { cluster, run, events } = await expiryRig();
  const keys = names(40, 'k');
  await run('a', ...keys.map((key, i) => timed(key, 100 + 100 * i)));
  cluster.add('d');
  await cluster.until(cluster.start('d'));
  await cluster.settled();
  t.strictSame((await events(7000)).sort(), lastEvents(keys));
});

for (const remedy of ['DEL h', 'SET h v'])
  t.test(`${remedy} removes a due hash whose pages are lost`, async (t) => {
    const paged = await PagedCluster.withFields(200, { nodes: ['a'] });
    await paged.run('a', timed('h', 2000, 100));
    for (const ref of paged.treeOn('a').refs) paged.damage('a', ref);
    await paged.reopen('a');
    await paged.cluster.run(5000);
    t.matchStrict(await paged.run('a', remedy), /^(:1|\+OK)$/);
  });

t.test('readers, writers and transactions share a hash whose fields keep expiring', async (t) => {
  const { cluster } = await expiryRig({ options: { pageBytes: 4096 } });
  const endMs = cluster.clock.monotonicMs() + 600;
  const errors: string[] = [];
  const loop = async (node: string, lineOf: (i: number) => string): Promise<number> => {
    const client = await RespClient.open(cluster, node);
    let count = 0;
    for (; cluster.clock.monotonicMs() < endMs; count++) {
      const reply = show((await client.ask(...lineOf(count).split(' ')))!);
      if (reply.startsWith('-')) errors.push(reply);
    }
    return count;
  };
  const loops = cluster.names.flatMap((node) => [
    loop(node, (i) => timed('hot', 50, 1, `${node}${i}`)),
    loop(node, () => 'HLEN hot'),
  ]);
  loops.push(
    loop('c', () => "EVAL redis.call('set',KEYS[2],redis.call('hincrby',KEYS[1],'n',1)) 2 hot other"),
  );
  const counts = await cluster.until(Promise.all(loops));
  t.strictSame(errors, []);
  t.ok(Math.min(...counts) > 10, counts.join());
});
