/** What kvcli and a refused write say during a long outage, on virtual nodes. */
import t from 'tap';
import { readStatus } from '../../src/base/node-status.ts';
import { Cluster } from '../support/cluster.ts';
import { interruptible, kvcli } from './virtual-kvcli.ts';

const MIB = 1024 * 1024;

/** Node `a` is down, three keys were deleted since, and `b` is out of memory. */
async function outage(excuseAfterMs: number) {
  const cluster = await Cluster.formed({
    options: { excuseAfterMs, tombstoneGraceMs: 4000, memoryLimitBytes: 128 * MIB },
  });
  const client = cluster.client('b');
  for (const key of 'xyz') await cluster.until(client.set(key, 'v'));
  cluster.crash('a');
  await cluster.run(3000);
  for (const key of 'xyz') await cluster.until(client.delete(key));
  cluster.machine('b').memory.liveBytes = 127 * MIB;
  await cluster.run(7000);
  const output = async (...words: string[]) => (await kvcli(cluster, 'b', ...words)).text;
  return { cluster, output, status: async () => readStatus(await cluster.status('b')) };
}

t.test('a full node says what waits for whom, and why', async (t) => {
  const { cluster, output } = await outage(0);
  const text = await output('status');
  t.matchStrict(
    text,
    /! 3 tombstones and 3 hints \(about .*\) wait for a; .*--excuse-after is 0: bring a back/,
  );
  t.matchStrict(text, /new keys are refused: restart or remove a, or raise/);
  t.matchStrict(await cluster.until(cluster.client('c').set('new', 'v')), {
    message: /^node b is out of memory while a is down; restart a/,
  });
});

t.test('the backlog names a member that is too full to store', async (t) => {
  const cluster = await Cluster.formed({
    options: { tombstoneGraceMs: 4000, memoryLimitBytes: 128 * MIB, excuseAboveBytes: 0 },
  });
  const backlog = async () => readStatus(await cluster.status('b')).backlog;
  const fill = (name: string) => {
    cluster.machine(name).memory.liveBytes = 127 * MIB;
    return cluster.run(4000);
  };
  const client = cluster.client('b');
  const keys = (prefix: string) => Array.from({ length: 150 }, (_, i) => prefix + i);
  await cluster.until(Promise.all(keys('old').map((key) => client.set(key, 'v'))));
  await fill('a');
  t.equal(await backlog(), undefined, 'nothing waits for it yet');
  await cluster.until(Promise.all(keys('new').map((key) => client.set(key, 'v'))));
  await cluster.until(Promise.all(keys('old').map((key) => client.delete(key))));
  await cluster.run(15_000);
  const tombstones = keys('old').filter((key) => cluster.stored('b', key)).length;
  t.ok(tombstones > 0, 'tombstones stay in the slots of refused keys');
  t.hasStrict(await backlog(), { members: ['a'], full: ['a'], tombstones, outlook: 'excusal' });
  await fill('b');
  const { text } = await kvcli(cluster, 'b', 'status');
  t.matchStrict(text, /wait for a; they stay until the full members have room/);
  t.matchStrict(text, /new keys are refused: make room on a, or raise/);
});

t.test('a member is shown as excused and then as resyncing, and a join waits for it', async (t) => {
  const { cluster, output, status } = await outage(10_000);
  const shownAs = (absence: string) =>
    cluster.eventually(async () => (await status()).members?.[0]?.absence === absence);
  t.equal((await status()).backlog?.outlook, 'excusal');
  await shownAs('excused');
  cluster.machine('b').memory.liveBytes = 0;
  cluster.add('d', { join: ['b:7400'] });
  await cluster.until(cluster.start('d'));
  await cluster.run(3000);
  t.equal((await status()).backlog, undefined);
  t.matchStrict(await output('members'), /\na .* down, excused /);
  t.matchStrict(await output('cluster', 'moves'), /waiting for a, which is not responding/);

  for (const name of 'bc') cluster.network.setDelay(name, 'a', [60, 60]);
  await cluster.until(cluster.start('a'));
  await shownAs('resyncing');
  t.matchStrict(await output('status'), /! a: resyncing;.*resyncing after a long absence/);
  const interrupt = new AbortController();
  cluster.clock.setTimer(1000, () => interrupt.abort());
  const args = ['-h', 'b:7400', 'cluster', 'moves', '--wait'];
  const { notes } = await interruptible(cluster, interrupt.signal, ...args);
  t.matchStrict(notes[0], /data cannot move until a has resynced/);
  t.equal((await status()).move?.waitsFor, '', 'b no longer drives the rebalance');
});

t.test('every command has the same word for a crashed member, and another for a stopped one', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c', 'd', 'e'] });
  await cluster.run(2000);
  cluster.crash('d');
  await cluster.until(cluster.machine('e').node!.stop());
  await cluster.run(125_000);
  const run = (...words: string[]) => kvcli(cluster, 'a', ...words);
  for (const words of [['status'], ['status', '--all'], ['members'], ['top']])
    t.matchStrict((await run(...words)).text, /\nd .* down .*\ne .* stopped /, words.join(' '));
  const { text, notes } = await run('health');
  t.equal(text, '3 of 5 members serving; d: down for 2 minutes; e: stopped for 2 minutes\n');
  t.matchStrict(
    notes.filter((note) => note.startsWith('!')),
    [
      /^! requests fail for some keys/,
      /^! d has been down for 2 minutes .*keep its data/,
      /^! e has been stopped for 2 minutes .*: start it,/,
    ],
  );
  t.matchStrict(
    (await run('redis', 'INFO', 'replication')).text,
    /name=e,.*outage_for_ms=\d+,outage_is_planned=1/,
  );
  t.hasStrict((await run('members', '--json')).json()[3], { name: 'd', state: 'faulty' });
});
