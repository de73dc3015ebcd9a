import { expectRecovery, expectRefusals, rollBackBehindPartition } from '../lost-counter.ts';
import type { Scenario } from '../scenario.ts';

export const rollbackSeenByItsMachine: Scenario = {
  name: 'rollback-seen-by-its-machine',
  story:
    'Nodes a and b acknowledge a counter while node c is partitioned. Node a restarts from an earlier copy of its directory, now with node b partitioned. No reachable peer knows its later position, but its machine does, so increments fail until node b returns.',
  async run(world) {
    for (const copied of ['stopped', 'running'] as const) {
      const cluster = await rollBackBehindPartition(world, 'same boot', {}, copied);
      cluster.isolate('b');
      await world.until(cluster.start('a'));
      await expectRefusals(world, 'a', `without b (copy of a ${copied} node)`);
      await expectRecovery(world, 'a');
    }
  },
};
