/** `--fork-cluster` turns copies of data directories into a cluster that has nothing to do with the original. */
import t from 'tap';
import { parseConfig } from '../../src/membership/config/cluster-config.ts';
import { CLUSTER_KEY } from '../../src/storage/keyspace.ts';
import { decodeBody, encodeBody, mapField } from '../../src/wire/body.ts';
import { HELLO } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';
import { addCopy, addressesAt, agreeOn, configure, read, startAll, write } from '../support/copies.ts';

const NAMES = ['a', 'b', 'c'];
const COPIES = ['fa', 'fb', 'fc'];
const FORK = { forkCluster: 'staging', join: ['fa:7400', 'fb:7400', 'fc:7400'] };
const FORMED = FORK.join.join(' ');

const configAt = (cluster: Cluster, machine: string) => cluster.machine(machine).node!.config!;

t.test('copies form their own cluster, and never exchange a byte with the original', async (t) => {
  const cluster = await Cluster.joined();
  await write(cluster, 'a', 'key', 'original');
  await cluster.stop('c');
  for (const name of NAMES) addCopy(cluster, name, `f${name}`, FORK);
  // Two of the copies have accepted a configuration that the original has not chosen yet.
  for (const copy of ['fa', 'fb']) {
    const config = parseConfig(mapField(decodeBody(cluster.disk(copy).get(CLUSTER_KEY)!)!, 'config'))!;
    const [epoch, ballot] = [config.epoch + 1, { round: 1, by: 'a' }];
    const vote = { epoch, promised: ballot, accepted: { ballot, config: { ...config, epoch } } };
    cluster.disk(copy).edit(CLUSTER_KEY, encodeBody({ config, vote }));
  }
  const crossings = new Set<string>();
  cluster.network.onPiece = (from, to) => {
    if (COPIES.includes(from) && NAMES.includes(to)) crossings.add(`${from} to ${to}`);
  };
  await startAll(cluster, COPIES);
  await agreeOn(cluster, COPIES, FORMED);
  const { clusterId } = configAt(cluster, 'fa');
  t.matchStrict(clusterId, /^staging-[0-9a-f]{32}$/);
  await write(cluster, 'fc', 'key', 'forked');
  t.strictSame([await read(cluster, 'fa', 'key'), await read(cluster, 'a', 'key')], ['forked', 'original']);
  t.equal(addressesAt(cluster, 'a'), 'a:7400 b:7400 c:7400');

  configure(cluster, 'fb', { forkCluster: '' });
  for (const copy of ['fa', 'fb']) await cluster.restart(copy);
  t.strictSame(
    COPIES.map((copy) => configAt(cluster, copy).clusterId),
    [clusterId, clusterId, clusterId],
    'a restart changes nothing, with or without the option',
  );
  await write(cluster, 'fb', 'key', 'again');
  t.strictSame([...crossings], []);
});

t.test('copies from different times form one cluster, from the newest configuration and data', async (t) => {
  const cluster = await Cluster.joined({ options: { tombstoneGraceMs: 15_000 } });
  for (const key of ['changed', 'deleted']) await write(cluster, 'a', key, 'old');
  await cluster.run(1000);
  for (const name of ['a', 'b']) await cluster.stop(name);
  for (const name of ['a', 'b']) addCopy(cluster, name, `f${name}`, FORK);
  await startAll(cluster, ['a', 'b']);
  await write(cluster, 'a', 'changed', 'new');
  await cluster.until(cluster.client('a').delete('deleted'));
  t.equal(await cluster.change('a', 'pause'), 'done');
  await cluster.eventually(() => cluster.stored('c', 'deleted') === undefined, 200_000);
  addCopy(cluster, 'c', 'fc', FORK);
  for (const name of NAMES) await cluster.stop(name);

  await startAll(cluster, ['fa', 'fb']);
  const { epoch } = configAt(cluster, 'fa');
  await cluster.run(3000);
  t.equal(configAt(cluster, 'fa').epoch, epoch, 'a majority of old copies decides nothing');
  await startAll(cluster, ['fc']);
  await agreeOn(cluster, COPIES, FORMED);
  t.equal(configAt(cluster, 'fa').isPaused, true);
  await write(cluster, 'fa', 'other', 'value');
  t.equal(await read(cluster, 'fa', 'changed'), 'new');
  t.equal(await read(cluster, 'fa', 'deleted'), 'absent');
  await cluster.eventually(() => !cluster.storedValues('deleted', COPIES).includes('old'));
});

t.test('a fork without a copy of one member forms once that member is removed', async (t) => {
  const cluster = await Cluster.joined();
  await write(cluster, 'a', 'key', 'original');
  await cluster.run(100);
  for (const name of ['a', 'b']) addCopy(cluster, name, `f${name}`, FORK);
  for (const name of NAMES) await cluster.stop(name);
  await startAll(cluster, ['fa', 'fb']);
  await cluster.eventually(async () => (await read(cluster, 'fa', 'key')) === 'original');
  const removal = { names: ['c'], force: true, acceptLoss: true };
  await cluster.eventually(async () => (await cluster.change('fa', 'remove', removal)) === 'done');
  await agreeOn(cluster, ['fa', 'fb'], 'fa:7400 fb:7400');
  t.equal(await read(cluster, 'fb', 'key'), 'original');
});

t.test('a fork at an address that the original dials stays apart', async (t) => {
  const cluster = await Cluster.joined({ nodes: ['a'] });
  await cluster.stop('a');
  addCopy(cluster, 'a', 'fa', { forkCluster: 'staging', join: [] });
  await startAll(cluster, ['a']);
  cluster.add('b');
  await startAll(cluster, ['b']);
  await cluster.stop('a');
  cluster.network.aliases.set('a:7400', 'fa:7400');
  await startAll(cluster, ['fa']);
  await cluster.run(3000);
  t.matchStrict(cluster.log.join('\n'), /^b .*this node belongs to another cluster/m);
  await write(cluster, 'fa', 'key', 'forked');
  t.equal(addressesAt(cluster, 'fa'), 'fa:7400');
});

t.test('a fork that dials a single original does not make it rejoin', async (t) => {
  const cluster = await Cluster.joined({ nodes: ['a'] });
  await write(cluster, 'a', 'key', 'value');
  const toIdentity = configAt(cluster, 'a').members[0]!.identity;
  const sender = { clusterId: `staging-${'0'.repeat(32)}`, name: 'b', identity: 'b', address: 'fb:7400' };
  await cluster.until(
    cluster.client('a').call(HELLO, { protocol: 1, role: 'peer', ...sender, to: 'a', toIdentity }),
  );
  await cluster.run(1000);
  t.equal(await read(cluster, 'a', 'key'), 'value');
});
