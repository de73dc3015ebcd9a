/** What a client sees of a healthy cluster, and of one with nodes down. */
import t from 'tap';
import { OWNERS } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { longTest } from '../support/long-test.ts';

t.test('create, read, update and delete, through every coordinator', async (t) => {
  const cluster = await Cluster.formed();
  for (const name of cluster.names) {
    const client = cluster.client(name);
    const key = `key-${name}`;
    t.equal(brief(await cluster.until(client.get(key))), 'absent');
    t.matchStrict(await cluster.until(client.set(key, 'one')), { kind: 'done', existed: false });
    t.equal(brief(await cluster.until(client.get(key))), 'one');
    t.matchStrict(await cluster.until(client.set(key, 'two')), { kind: 'done', existed: true });
    t.equal(brief(await cluster.until(client.get(key))), 'two');
    t.matchStrict(await cluster.until(client.delete(key)), { kind: 'done', existed: true });
    t.equal(brief(await cluster.until(client.get(key))), 'absent');
    t.matchStrict(await cluster.until(client.delete(key)), { kind: 'done', existed: false });
  }
});

t.test('five nodes: each key is on exactly three replicas, its owners, and answers for all', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c', 'd', 'e'] });
  for (let i = 0; i < 30; i++) {
    const key = `key-${i}`;
    const client = cluster.client(cluster.names[i % 5]!);
    t.equal(brief(await cluster.until(client.set(key, 'v'))), 'done');
    await cluster.run(20);
    const answer = await cluster.until(client.call(OWNERS, {}, key));
    const owners = answer.kind === 'result' ? (answer.body.owners as { name: string }[]) : [];
    const holders = cluster.names.filter((name) => cluster.stored(name, key) !== undefined);
    t.strictSame(holders, owners.map(({ name }) => name).toSorted());
    const versions = new Set(holders.map((name) => JSON.stringify(cluster.stored(name, key)?.version)));
    t.equal(versions.size, 1, 'one version');
  }
});

t.test('W and R of a request are the numbers of replicas that answered for it', async (t) => {
  for (const quorum of [1, 2, 3]) {
    const cluster = await Cluster.formed();
    // Replicas whose disks take for ever acknowledge nothing: only as many as asked for are quick.
    const quick = cluster.names.slice(0, quorum);
    for (const name of cluster.names)
      cluster.disk(name).writeMs = quick.includes(name) ? [1, 1] : [1500, 1500];
    const client = cluster.client('a');
    t.equal(brief(await cluster.until(client.set('k', 'v', { quorum, budgetMs: 500 }))), 'done');
    t.equal(cluster.storedValues('k').filter((value) => value === 'v').length, quorum);
    if (quorum === 3) continue;
    t.matchStrict(await cluster.until(client.set('k', 'w', { quorum: quorum + 1, budgetMs: 500 })), {
      code: 'QUORUM_TIMEOUT',
      definite: false,
      message: `${quorum} of ${quorum + 1} acks for "k" in time`,
    });
  }
});

longTest('a long value is appended to when no node has it in memory any more', async (t) => {
  const cluster = await Cluster.formed();
  const client = cluster.client('a');
  const long = 'x'.repeat(20_000);
  await cluster.until(client.set('k', long));
  await cluster.until(client.append('k', '1'));
  for (let i = 0; i < 600; i++) await cluster.until(client.set(`other-${i % 300}`, long));
  for (const mark of ['2', '3']) await cluster.until(client.append('k', mark));
  t.equal(brief(await cluster.until(client.get('k'))), `${long}123`);
});
