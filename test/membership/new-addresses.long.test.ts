/** A cluster whose nodes all restart at other addresses forms again. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';
import { addressesAt, agreeOn, configure, read, startAll, write } from '../support/copies.ts';

const NAMES = ['a', 'b', 'c'];

/** Stops all nodes, and gives them port 7500 for their next start. */
async function stopAndMove(cluster: Cluster, seedsOf: (name: string) => string[]): Promise<void> {
  await write(cluster, 'a', 'key', 'before');
  for (const name of cluster.names) {
    await cluster.stop(name);
    configure(cluster, name, { listen: `${name}:7500`, join: seedsOf(name) });
  }
}

t.test('all nodes restart at new addresses, with the same --join list', async (t) => {
  const cluster = await Cluster.formed();
  await stopAndMove(cluster, () => ['a:7500', 'b:7500', 'c:7500']);
  await startAll(cluster, ['a', 'c']);
  await agreeOn(cluster, ['a', 'c'], 'a:7500 b:7400 c:7500');
  t.equal(await read(cluster, 'c', 'key'), 'before', 'a majority is enough');
  configure(cluster, 'b', { join: [] });
  await startAll(cluster, ['b']);
  await agreeOn(cluster, NAMES, 'a:7500 b:7500 c:7500');
  t.equal(await read(cluster, 'b', 'key'), 'before', 'the others find a late node that has no seeds');
});

t.test('one seed is enough, although a change needs three acceptors', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c', 'd', 'e'] });
  await stopAndMove(cluster, (name) => (name === 'e' ? [] : ['e:7500']));
  await startAll(cluster, cluster.names);
  await agreeOn(cluster, cluster.names, 'a:7500 b:7500 c:7500 d:7500 e:7500');
  t.equal(await read(cluster, 'b', 'key'), 'before');
});

t.test('nodes that swap addresses need no --join, and none is taken for another', async (t) => {
  const cluster = await Cluster.formed();
  await stopAndMove(cluster, () => []);
  const swap = (advertised: readonly string[]) =>
    NAMES.forEach((name, i) => {
      configure(cluster, name, { advertise: advertised[i]! });
      cluster.network.aliases.set(advertised[i]!, `${name}:7500`);
    });
  swap(['b:7400', 'c:7400', 'a:7400']);
  await startAll(cluster, NAMES);
  await agreeOn(cluster, NAMES, 'b:7400 c:7400 a:7400');
  await write(cluster, 'a', 'key', 'after');
  await cluster.run(2000);

  // This time a keeps running, and remembers the log positions of the other two.
  for (const name of ['b', 'c']) await cluster.stop(name);
  swap(['b:7400', 'a:7400', 'c:7400']);
  await startAll(cluster, ['b', 'c']);
  await agreeOn(cluster, NAMES, 'b:7400 a:7400 c:7400');
  t.equal(await read(cluster, 'c', 'key'), 'after');
  t.strictSame(
    cluster.log.filter((line) => line.includes('rollback detected')),
    [],
  );
});

t.test('a node that searches in vain keeps its configuration, and stops cleanly', async (t) => {
  const cluster = await Cluster.formed();
  cluster.add('other', { join: [] });
  await startAll(cluster, ['other']);
  for (const name of NAMES) await cluster.stop(name);
  configure(cluster, 'a', { listen: 'a:7500', join: ['other:7400', 'b:7500'] });
  cluster.cut('a', 'b');
  await startAll(cluster, ['a']);
  await cluster.run(3000);
  t.equal(addressesAt(cluster, 'a'), 'a:7400 b:7400 c:7400');
  t.equal(cluster.log.filter((line) => line.includes('ignoring a node of another cluster')).length, 1);
  await cluster.until(cluster.machine('a').node!.stop());
  await cluster.run(300);
  t.equal(cluster.machine('a').clock.pendingTimers, 0);
});
