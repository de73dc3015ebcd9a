import { collectedTombstone, hasSynced } from '../collected-tombstone.ts';
import type { Scenario } from '../scenario.ts';

export const tombstoneLostWithTheLog: Scenario = {
  name: 'tombstone-lost-with-the-log',
  story:
    'After all replicas have collected a tombstone, nodes b and c lose their log tails in turn, which restores the deleted value on node c. During recovery, node c learns the GC watermark from an intact replica and discards the value before it votes.',
  async run(world) {
    const cluster = await world.formed({ options: { fsync: 'everysec' } });
    const old = await collectedTombstone(world, 'k');
    cluster.losePower('b');
    await world.restart('b');
    await hasSynced(world, 'b');
    cluster.losePower('c');
    cluster.putStored('c', 'k', old);
    await world.restart('c');
    world.equal(world.disks('k'), { a: '', b: '', c: 'old' }, 'on the disks, when c is back');
    await hasSynced(world, 'c');
    world.crash('a');
    world.equal(await world.get('b', 'k'), 'absent', 'a read of those two');
    world.equal(world.disks('k'), { a: '', b: '', c: '' }, 'on the disks');
  },
};
