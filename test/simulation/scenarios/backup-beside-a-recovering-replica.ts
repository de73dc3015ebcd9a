import { BackupClient } from '../../support/backup-client.ts';
import { keysOf, type Scenario } from '../scenario.ts';

export const backupBesideARecoveringReplica: Scenario = {
  name: 'backup-beside-a-recovering-replica',
  story:
    'Only a and c have acknowledged some writes. Then c loses them in a power failure, and a is down. A backup of b and the recovering c would lack those writes, so it fails and names both causes. Once a is back, a backup has every write.',
  async run(world) {
    const cluster = await world.formed({ options: { fsync: 'never' } });
    const keys = keysOf(10);
    cluster.pause('b');
    const writing = keys.map((key) => world.client('a').set(key, 'v'));
    world.equal(await world.tally(writing), { 'done, new': 10 }, 'writes that a and c acknowledge');
    cluster.losePower('c', true);
    world.crash('a', 'b');
    await world.restart('b', 'c');
    await world.quiet();
    const refusal = await new BackupClient(cluster, 'b').begin().then(() => 'none', String);
    world.ok(/QUORUM_UNAVAILABLE .* has 1 of 3/.test(refusal), `the refusal: ${refusal}`);
    world.ok(
      refusal.includes('a: is down') && refusal.includes('c: is still catching up'),
      'it names a and c',
    );
    await world.restart('a');
    await cluster.linked();
    const backup = await new BackupClient(cluster, 'b').begin();
    world.equal([...(await backup.read()).keys()].sort(), keys.toSorted(), 'the keys of the next backup');
  },
};
