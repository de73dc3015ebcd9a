import {
  expectRecovery,
  expectRefusals,
  restartBesideWitness,
  rollBackBehindPartition,
} from '../lost-counter.ts';
import type { Scenario } from '../scenario.ts';

export const rollbackSeenByARestartedPeer: Scenario = {
  name: 'rollback-seen-by-a-restarted-peer',
  story:
    'Node a restarts from an earlier copy of its directory on a rebooted machine, and its only witness b has lost power meanwhile. Node b has a’s position on its disk, so the rollback is detected, and increments fail while b is partitioned.',
  async run(world) {
    const cluster = await rollBackBehindPartition(world, 'rebooted');
    cluster.losePower('b');
    await world.until(cluster.start('b'));
    await restartBesideWitness(world);
    await expectRefusals(world, 'a', 'without b');
    await expectRecovery(world, 'a');
  },
};
