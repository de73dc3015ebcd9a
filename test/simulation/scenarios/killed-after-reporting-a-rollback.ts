import {
  expectRecovery,
  expectRefusals,
  restartBesideWitness,
  rollBackBehindPartition,
} from '../lost-counter.ts';
import { untilReport } from '../restarts.ts';
import type { Scenario } from '../scenario.ts';

export const killedAfterReportingARollback: Scenario = {
  name: 'killed-after-reporting-a-rollback',
  story:
    'Node b detects that node a was rolled back. Node a has a slow disk, and loses power just after it has reported its new position, which replaces b’s evidence. It has stored its loss by then, so it still does not vote after the next start.',
  async run(world) {
    const cluster = await rollBackBehindPartition(world, 'rebooted');
    const disk = cluster.disk('a');
    const { writeMs } = disk;
    disk.writeMs = [100, 100];
    cluster.start('a').catch(() => {});
    world.ok(await untilReport(cluster, 'a', 10_000, 'b'), 'a reports its position to b');
    await world.quiet(5);
    cluster.losePower('a');
    disk.writeMs = writeMs;
    await restartBesideWitness(world);
    await expectRefusals(world, 'a', 'without b');
    await expectRecovery(world, 'a');
  },
};
