import { BackupClient } from '../../support/backup-client.ts';
import type { Scenario } from '../scenario.ts';

export const backupWithALateReplica: Scenario = {
  name: 'backup-with-a-late-replica',
  story:
    'A client writes each order before its payment. Replica b gets payments early, by read repair, and orders late. The initiator of a backup cannot reach c, and reaches b 150 ms after a. The backup has no payment without its order.',
  async run(world) {
    const cluster = await world.formed({
      nodes: ['a', 'b', 'c', 'd'],
      optionsOf: (name) => (name === 'd' ? { weight: 0 } : {}),
    });
    cluster.cut('d', 'c');
    await world.quiet();
    cluster.network.setDelayOneWay('d', 'b', [150, 150]);
    cluster.network.setDelayOneWay('a', 'b', [900, 900]);
    let [pairs, isWriting] = [0, true];
    const writing = (async () => {
      for (; isWriting; pairs++) {
        if ((await world.client('a').set(`order-${pairs}`, 'v')).kind !== 'done') return;
        await world.client('a').set(`payment-${pairs}`, 'v');
        await world.client('c').get(`payment-${pairs}`, { quorum: 3 });
      }
    })();
    await cluster.run(50);
    const backup = await new BackupClient(cluster, 'd').begin();
    const pairsAtBegin = pairs;
    await cluster.run(100);
    isWriting = false;
    await world.until(writing);
    world.ok(pairs > pairsAtBegin, 'writes continue after the cut');
    const content = await backup.read();
    world.ok(content.has('payment-0'), 'the backup has the first payment');
    const orphans = [...content.keys()].filter((key) => !content.has(key.replace('payment', 'order')));
    world.equal(orphans, [], 'payments without their orders');
  },
};
