/** Cluster changes after the loss of a whole zone, in virtual clusters. */
import t from 'tap';
import { addressOf, Cluster } from '../support/cluster.ts';

/** A node's zone is the first letter of its name. The two oldest members share one. */
const NODES = ['a1', 'a2', 'b1', 'c1'];

function formed(): Promise<Cluster> {
  return Cluster.formed({ nodes: NODES, optionsOf: (name) => ({ zone: name[0]! }) });
}

function crashZone(cluster: Cluster, zone: string): string[] {
  const names = cluster.names.filter((name) => name.startsWith(zone));
  for (const name of names) cluster.crash(name);
  return names;
}

async function restartAll(cluster: Cluster, names: readonly string[]): Promise<void> {
  for (const name of names) await cluster.restart(name);
  await cluster.linked();
}

async function acceptorsAt(cluster: Cluster, name: string): Promise<unknown> {
  return (await cluster.status(name)).acceptors;
}

t.test('the cluster can be changed while any one zone is down', async (t) => {
  const cluster = await formed();
  for (const [i, zone] of ['a', 'b', 'c'].entries()) {
    const down = crashZone(cluster, zone);
    const survivor = NODES.find((name) => !down.includes(name))!;
    t.equal(await cluster.change(survivor, 'throttle', { bytesPerSecond: 1e9 + i }), 'done', `zone ${zone}`);
    await restartAll(cluster, down);
  }
});

t.test('a node joins while a zone is down, and the members of that zone are then removed', async (t) => {
  const cluster = await formed();
  const names = crashZone(cluster, 'a');
  cluster.add('d1', { join: [addressOf('b1')] });
  await cluster.until(cluster.start('d1'));
  await cluster.eventually(async () => (await cluster.change('b1', 'remove', { names })) === 'done');
  await cluster.settled();
  t.strictSame(await acceptorsAt(cluster, 'd1'), { names: ['b1', 'c1', 'd1'], criticalZones: [] });
});

t.test('the acceptors follow zone changes, replacements and departures', async (t) => {
  const cluster = await formed();
  const change = async (what: string, fields = {}): Promise<unknown> => {
    t.equal(await cluster.change('b1', what, fields), 'done');
    return acceptorsAt(cluster, 'b1');
  };
  await change('pause');
  t.strictSame(await change('zone', { name: 'c1', zone: 'a' }), {
    names: ['a1', 'a2', 'b1'],
    criticalZones: ['a'],
  });
  t.strictSame(await change('abort'), { names: ['a1', 'b1', 'c1'], criticalZones: [] });
  cluster.add('d1', { weight: 0 });
  await cluster.until(cluster.start('d1'));
  await cluster.linked();
  t.matchStrict(await acceptorsAt(cluster, 'd1'), { names: ['a1', 'a2', 'b1', 'c1', 'd1'] });
  t.strictSame(await change('replace', { name: 'a1', by: 'd1' }), {
    names: ['a2', 'b1', 'c1'],
    criticalZones: [],
  });
});
