/** The ordered index in the life of a node. */
import t from 'tap';
import { descriptorKey, firstBytes, leafKey, ORDERED_HEAD_KEY } from '../../../src/storage/keyspace.ts';
import { OrderedKeys } from '../../../src/storage/ordered/ordered-keys.ts';
import { listerOn } from '../../features/listing/ranges/rig.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { assertIndexed, statesOfRecords, TINY } from './rig.ts';

const KEYS = Array.from({ length: 60 }, (_, i) => `key-${i}`);
const DELETED = 20;

function statusOf(cluster: Cluster, name = 'a') {
  return cluster.machine(name).node!.status().storage!.orderedKeys;
}

function completed(cluster: Cluster): Promise<void> {
  return cluster.eventually(
    () => statusOf(cluster).state === 'complete' && cluster.disk('a').has(ORDERED_HEAD_KEY),
  );
}

async function filled({ options, ...rest }: ClusterOptions = {}): Promise<Cluster> {
  const cluster = await Cluster.formed({
    nodes: ['a'],
    ...rest,
    options: { orderedLimits: TINY, ...options },
  });
  const client = cluster.client('a');
  await cluster.until(Promise.all(KEYS.map((key) => client.set(key, 'v'))));
  await cluster.until(Promise.all(KEYS.slice(0, DELETED + 1).map((key) => client.delete(key))));
  await cluster.until(client.set(KEYS[DELETED]!, 'again'));
  await cluster.run(2000);
  return cluster;
}

t.test('a new or crashed node needs no build, but one that may have lost its tail does', async (t) => {
  const cluster = await filled({ options: { fsync: 'everysec' } });
  t.matchStrict(statusOf(cluster), { state: 'complete', builds: 0 });
  await cluster.restart('a');
  t.matchStrict(statusOf(cluster), { state: 'complete', builds: 0 });
  cluster.losePower('a');
  await cluster.restart('a');
  await completed(cluster);
  t.equal(statusOf(cluster).builds, 1);
  await cluster.stop('a');
  t.equal(await assertIndexed(cluster.disk('a').content), KEYS.length);
});

t.test(
  'the keys of a directory without an index are indexed, and again if the head was never stored',
  async (t) => {
    const undo = patch(OrderedKeys.prototype, { enable() {} });
    const cluster = await filled().finally(undo);
    const machine = cluster.machine('a');
    t.equal(statusOf(cluster).state, 'off');
    t.notOk(machine.disk.has(leafKey(0)));
    for (let run = 0; run < 2; run++) {
      cluster.crash('a');
      machine.disk.edit(ORDERED_HEAD_KEY, undefined);
      await cluster.restart('a');
      await completed(cluster);
      t.equal(await assertIndexed(machine.disk.content), KEYS.length);
    }
  },
);

t.test('the index follows a slot move, its purge and tombstone GC', async (t) => {
  const cluster = await filled({ options: { replicas: 1 } });
  cluster.add('b');
  await cluster.until(cluster.start('b'));
  const countOn = (name: string) => statesOfRecords(cluster.disk(name).content).size;
  await cluster.eventually(() => countOn('a') + countOn('b') === KEYS.length - DELETED, 300_000);
  for (const name of cluster.names) {
    t.ok((await assertIndexed(cluster.disk(name).content)) > 0);
    t.equal(statusOf(cluster, name).builds, 0);
  }
});

t.test('a corrupt key of the index does not count as lost data in the log engine', async (t) => {
  const cluster = await filled();
  await cluster.stop('a');
  cluster.disk('a').corrupt(descriptorKey(1), -4);
  await cluster.restart('a');
  await completed(cluster);
  t.equal(statusOf(cluster).builds, 1);
  await cluster.stop('a');
  await cluster.restart('a');
  t.matchStrict(statusOf(cluster), { state: 'complete', builds: 0 });
});

t.test('corrupt keys that the next index does not overwrite cause only one build', async (t) => {
  const cluster = await filled();
  await cluster.stop('a');
  const machine = cluster.machine('a');
  for (const id of [1, 2]) machine.disk.corrupt(descriptorKey(id), -4);
  machine.options = { ...machine.options, orderedLimits: {} };
  for (const builds of [1, 0]) {
    await cluster.restart('a');
    await completed(cluster);
    t.equal(statusOf(cluster).builds, builds);
    await cluster.stop('a');
  }
});

t.test('an unreadable key that is never repaired costs a build only the vote on its slot', async (t) => {
  const cluster = await filled({ nodes: ['a', 'b', 'c'] });
  const unreadable = new Map([
    ['a', 7],
    ['b', 8],
  ]);
  for (const name of unreadable.keys()) {
    const disk = cluster.disk(name);
    const engineOf = disk.engine.bind(disk);
    disk.engine = (...args) => {
      const engine = engineOf(...args);
      const iterate = engine.iterate.bind(engine);
      engine.iterate = (range) => {
        const slot = unreadable.get(name) ?? -1;
        const isInRange = firstBytes(range.from) <= slot && slot < firstBytes(range.to!);
        return Object.defineProperty(iterate(range), 'corruptSlots', {
          value: new Set(isInRange ? [slot] : []),
        });
      };
      return engine;
    };
    await cluster.stop(name);
    disk.edit(ORDERED_HEAD_KEY, undefined);
    await cluster.restart(name);
  }
  await cluster.run(3000);
  const { keys } = listerOn(cluster);
  const live = KEYS.slice(DELETED).sort();
  t.strictSame(await keys(), live);
  t.notOk(cluster.disk('a').has(ORDERED_HEAD_KEY), 'a restart would forget the slot');
  cluster.crash('c');
  await t.rejects(keys(), { code: 'QUORUM_UNAVAILABLE' });
  unreadable.clear();
  await cluster.eventually(() => ['a', 'b'].every((name) => statusOf(cluster, name).state === 'complete'));
  t.strictSame(await keys(), live);
});
