/** What deletes and hints add to nodes that are short of memory. */
import t from 'tap';
import type { ReportedStatus } from '../../src/base/node-status.ts';
import { Coordinator } from '../../src/replication/coordinator.ts';
import { FULL_VOTE_KEY } from '../../src/storage/keyspace.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';

const MIB = 1024 * 1024;

async function limitedCluster() {
  const cluster = await Cluster.formed({ options: { memoryLimitBytes: 104 * MIB } });
  const redis = await RespClient.connect(cluster, 'a');
  const fill = async (...names: string[]) => {
    for (const name of names) cluster.machine(name).memory.liveBytes = 101 * MIB;
    await cluster.run(3500);
  };
  const hints = async () => ((await cluster.status('a')) as ReportedStatus).hints?.hints;
  const holders = (key: string) => cluster.names.filter((name) => cluster.stored(name, key) !== undefined);
  return { cluster, redis, fill, hints, holders };
}

t.test('during an outage, deletes add no record and no hint to full nodes', async (t) => {
  const { cluster, redis, fill, hints, holders } = await limitedCluster();
  await redis.lines('SET one 1', 'SET two 2');
  cluster.crash('c');
  await fill('a', 'b');
  const cases = [
    ['DEL ?'],
    ['UNLINK ?'],
    ['GETDEL ?'],
    ['DELEX ? IFNE v'],
    ['EXPIRE ? 0'],
    ['HDEL ? field'],
    ['SET ? v PXAT 1'],
    ['SINTERSTORE ? none'],
    ['DEL ? none'],
    ['DEL ? one'],
    ['MULTI', 'DEL ?', 'EXEC'],
    ['MULTI', 'DEL ?', 'DEL none', 'EXEC'],
  ];
  for (const [i, lines] of cases.entries()) {
    const replies = await redis.lines(...lines.map((line) => line.replace('?', `absent${i}`)));
    await cluster.run(50);
    const errors = replies.filter((reply) => reply.startsWith('-'));
    t.strictSame([errors, holders(`absent${i}`)], [[], []], lines.join(', '));
  }
  t.strictSame(await redis.lines('DEL none', 'DEL two', 'EXISTS one two'), [':0', ':1', ':0']);
  t.hasStrict(await cluster.until(cluster.client('a').delete('plain')), { existed: false });
  t.strictSame(holders('plain'), []);
  t.equal(await hints(), 0);
});

for (const full of [['a', 'b', 'c'], ['b']]) {
  t.test(`a transaction stores nothing for a key that stays absent, with ${full} full`, async (t) => {
    const { cluster, redis, fill, holders } = await limitedCluster();
    const cases = [
      ['DEL absent? old?'],
      ['MULTI', 'DEL absent? old?', 'EXEC'],
      ['MULTI', 'DEL absent?', 'SET old? 2', 'EXEC'],
      ['MULTI', 'GET absent?', 'DEL old?', 'EXEC'],
      ['WATCH old?', 'MULTI', 'UNLINK absent?', 'DEL old?', 'EXEC'],
      ["EVAL return(redis.call('del',unpack(KEYS))) 2 absent? old?"],
    ];
    await redis.lines(...cases.map((_, i) => `SET old${i} 1`));
    await fill(...full);
    for (const [i, lines] of cases.entries()) {
      await redis.lines(...lines.map((line) => line.replaceAll('?', String(i))));
      await cluster.run(50);
      const isChanged = cluster.storedValues(`old${i}`, ['a'])[0] !== '1';
      t.strictSame([isChanged, holders(`absent${i}`)], [true, []], lines.join(', '));
    }
    await redis.lines('MULTI', 'SET new 1', 'DEL old2', 'EXEC');
    t.strictSame(
      await redis.lines('EXISTS new', 'EXISTS old2'),
      full.length === 1 ? [':1', ':0'] : [':0', ':1'],
      'one that creates a key commits only if a majority has room',
    );
  });
}

t.test('plain deletes beside one full replica', async (t) => {
  const { cluster, redis, fill, holders } = await limitedCluster();
  await redis.run('SET', 'all', 'v');
  await fill('b');
  const client = cluster.client('a');
  for (const w of [0, 1, 3]) {
    t.hasStrict(await cluster.until(client.delete(`absent${w}`, { quorum: w })), { existed: false });
    await cluster.run(50);
    t.strictSame(holders(`absent${w}`), [], `W = ${w}`);
  }
  t.hasStrict(await cluster.until(client.delete('all', { quorum: 1 })), { existed: true });

  cluster.pause('c');
  t.hasStrict(await cluster.until(client.delete('stalled')), { existed: false });
  t.strictSame(holders('stalled'), [], 'a stalled replica is not needed');
  cluster.resume('c');
  await cluster.run(1000);

  // Only c stores the value, and it replies last.
  cluster.disk('c').writeMs = [20, 20];
  cluster.cut('a', 'c');
  const writing = cluster.client('c').set('minority', 'v', { quorum: 1 });
  await cluster.run(5);
  await cluster.until(Promise.all([writing, cluster.client('b').delete('minority', { quorum: 2 })]));
  await cluster.run(100);
  t.equal(cluster.stored('c', 'minority')?.tombstone, true, 'a record on one replica is deleted');
});

t.test('a hint ends when its key expires, and anti-entropy removes the older value', async (t) => {
  const { cluster, redis, hints } = await limitedCluster();
  await redis.run('SET', 'brief', 'old');
  await cluster.stop('c');
  await redis.lines('SET brief 1 PX 500', 'SET kept 1 PX 500', 'SET kept 2');
  t.equal(await hints(), 2);
  await cluster.run(15_000);
  t.equal(await hints(), 1);
  await cluster.until(cluster.start('c'));
  await cluster.eventually(() => cluster.storedValues('brief', ['c'])[0] !== 'old');
});

t.test('full nodes that withhold an absent key after a restart vote on it again', async (t) => {
  const { cluster, redis, fill } = await limitedCluster();
  await fill(...cluster.names);
  t.matchStrict(await redis.lines('INCR refused', 'DEL none'), [/^-OOM/, ':0']);
  for (const name of cluster.names) await cluster.stop(name);
  for (const name of cluster.names) cluster.disk(name).edit(FULL_VOTE_KEY, undefined);
  const started = Promise.all(cluster.names.map((name) => cluster.start(name)));
  const allowRewrites = patch(Coordinator.prototype, { async rewrite() {} });
  await fill(...cluster.names).finally(allowRewrites);
  await cluster.until(started);
  await cluster.run(3000);
  const restarted = await RespClient.connect(cluster, 'a');
  t.strictSame(await restarted.lines('GET refused', 'GET none', 'FLUSHALL'), ['$-1', '$-1', '+OK']);
});
