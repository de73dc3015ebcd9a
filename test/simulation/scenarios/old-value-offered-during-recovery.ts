import { collectedTombstone, hasSynced } from '../collected-tombstone.ts';
import type { Scenario } from '../scenario.ts';

export const oldValueOfferedDuringRecovery: Scenario = {
  name: 'old-value-offered-during-recovery',
  story:
    'Nodes b and c both lose their log tails, which restores on node c a deleted value whose tombstone was collected. Node b recovers first from the intact node a, then from node c. It rejects node c’s value as below node a’s GC watermark, and node c then drops the value, so the key stays deleted.',
  async run(world) {
    const cluster = await world.formed({ options: { fsync: 'everysec' } });
    const old = await collectedTombstone(world, 'k');
    for (const name of ['b', 'c']) cluster.losePower(name);
    cluster.putStored('c', 'k', old);
    // Node b copies from c before c's own recovery begins.
    await world.restart('b');
    await cluster.run(3000);
    await world.restart('c');
    cluster.cut('a', 'c');
    cluster.cut('c', 'a');
    await cluster.run(20_000);
    world.equal(world.disks('k'), { a: '', b: '', c: '' }, 'on the disks, while a does not reach c');
    cluster.heal();
    await hasSynced(world, 'b');
    await hasSynced(world, 'c');
    world.crash('a');
    world.equal(await world.get('b', 'k'), 'absent', 'a read of those two');
  },
};
