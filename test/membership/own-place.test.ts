/** A node that comes back finds its place, wherever it is now; one that is not what it says is refused before it serves. */
import t from 'tap';
import type { NodeOptions } from '../../src/node/options.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';

function tell(cluster: Cluster, name: string, options: Partial<NodeOptions>): void {
  const machine = cluster.machine(name);
  machine.options = { ...machine.options, ...options };
}

const addresses = async (cluster: Cluster, at: string) =>
  ((await cluster.status(at)).members as { address: string }[]).map(({ address }) => address).join(' ');

t.test('a member that comes back at another address is found again', async (t) => {
  const cluster = await Cluster.formed();
  cluster.crash('b');
  tell(cluster, 'b', { listen: 'b:7500' });
  await cluster.until(cluster.start('b'));
  await cluster.eventually(async () => (await addresses(cluster, 'a')) === 'a:7400 b:7500 c:7400', 1000);
  cluster.crash('a');
  const client = cluster.client('c');
  await cluster.eventually(async () => brief(await cluster.until(client.set('key', 'v'))) === 'done');
  t.equal(cluster.stored('b', 'key')?.tombstone, false, 'b is asked where it is now');
});

t.test('all members come back at other addresses, one by one', async (t) => {
  const cluster = await Cluster.formed();
  for (const name of ['a', 'b', 'c']) {
    cluster.crash(name);
    tell(cluster, name, { listen: `${name}:7500` });
    await cluster.until(cluster.start(name));
    await cluster.eventually(async () => (await addresses(cluster, 'c')).includes(`${name}:7500`), 1000);
  }
  t.equal(await addresses(cluster, 'c'), 'a:7500 b:7500 c:7500');
});

t.test('a node is admitted only once it is reachable at its advertised address', async (t) => {
  const cluster = new Cluster({ nodes: ['a'] });
  await cluster.until(cluster.start('a'));
  cluster.add('b', { advertise: '0.0.0.0:7400' });
  const refused = cluster.until(cluster.start('b'));
  await t.rejects(refused, {
    code: 'BAD_REQUEST',
    message: /cannot reach this node at 0\.0\.0\.0:7400.*--advertise/,
  });
  cluster.crash('b');
  tell(cluster, 'b', { advertise: 'database.example:7400' });
  const joining = cluster.start('b');
  await cluster.run(3000);
  t.matchStrict(cluster.log.join('\n'), /a cannot reach b at database\.example:7400: .*; set --advertise/);
  t.equal(await addresses(cluster, 'a'), 'a:7400', 'no node waits for a member that is not there');
  cluster.network.aliases.set('database.example:7400', 'a:7400');
  await cluster.run(1000);
  t.matchStrict(
    cluster.log.join('\n'),
    /a cannot reach b at database\.example:7400: that address belongs to a/,
  );
  cluster.network.aliases.set('database.example:7400', 'b:7400');
  await cluster.until(joining);
  t.equal(await addresses(cluster, 'a'), 'a:7400 database.example:7400');
});

t.test('a copy of a data directory is no second node', async (t) => {
  const cluster = await Cluster.formed();
  cluster.add('copy', { name: 'b', listen: 'copy:7400' });
  cluster.disk('copy').copyFrom(cluster.disk('b'));
  await t.rejects(cluster.until(cluster.start('copy')), {
    code: 'NOT_A_MEMBER',
    message: /b is already running at b:7400, and this is a copy of its data directory/,
  });
});

t.test('--join is refused on a directory that has founded a cluster of its own', async (t) => {
  const cluster = new Cluster({ nodes: ['a'] });
  await cluster.until(cluster.start('a'));
  cluster.add('b', { join: [] });
  await cluster.until(cluster.start('b'));
  const { clusterId } = await cluster.status('b');
  cluster.crash('b');
  tell(cluster, 'b', { join: ['a:7400'] });
  await t.rejects(cluster.until(cluster.start('b')), {
    code: 'JOIN_REFUSED',
    message: /b bootstrapped its own cluster .* a:7400 is in a different cluster: use an empty directory/,
  });
  cluster.crash('b');
  tell(cluster, 'b', { join: ['b:7400', 'nobody:7400'] });
  await cluster.until(cluster.start('b'));
  t.equal(
    (await cluster.status('b')).clusterId,
    clusterId,
    'a founder may name itself, and who is not there',
  );
});
