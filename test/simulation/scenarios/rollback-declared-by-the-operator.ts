import { expectRecovery, expectRefusals, rollBackBehindPartition } from '../lost-counter.ts';
import { setFlags } from '../restarts.ts';
import type { Scenario } from '../scenario.ts';

export const rollbackDeclaredByTheOperator: Scenario = {
  name: 'rollback-declared-by-the-operator',
  story:
    'Node a restarts from an earlier copy of its directory on a rebooted machine, and its only witness is partitioned. The operator passes --restored, so increments fail until the witness returns, also after a further restart without the option.',
  async run(world) {
    const cluster = await rollBackBehindPartition(world, 'rebooted');
    cluster.isolate('b');
    setFlags(cluster, 'a', { restored: true });
    await world.until(cluster.start('a'));
    await expectRefusals(world, 'a', 'without b');
    setFlags(cluster, 'a', { restored: false });
    await cluster.restart('a');
    await expectRefusals(world, 'a', 'after another restart');
    await expectRecovery(world, 'a');
  },
};
