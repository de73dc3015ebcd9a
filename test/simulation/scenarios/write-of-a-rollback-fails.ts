import {
  expectRecovery,
  expectRefusals,
  restartBesideWitness,
  rollBackBehindPartition,
} from '../lost-counter.ts';
import { untilReport } from '../restarts.ts';
import type { Scenario } from '../scenario.ts';

export const writeOfARollbackFails: Scenario = {
  name: 'write-of-a-rollback-fails',
  story:
    'Node b detects that node a was rolled back, and a’s write of its non-voting state fails. The storage reopens, and later the node loses power. It has repeated the write by then, so it still does not vote after the next start.',
  async run(world) {
    let onDetected = (): void => {};
    const cluster = await rollBackBehindPartition(world, 'rebooted', {
      onLog(node, _level, message) {
        if (node === 'a' && message.startsWith('rollback detected')) onDetected();
      },
    });
    const disk = cluster.disk('a');
    onDetected = () => {
      onDetected = () => {};
      disk.failure = 'input/output error';
      cluster.clock.setTimer(100, () => (disk.failure = undefined));
    };
    const since = cluster.log.length;
    cluster.start('a').catch(() => {});
    world.ok(await untilReport(cluster, 'a', 10_000, 'b'), 'a reports its position to b');
    await world.quiet(5);
    cluster.isolate('b');
    await cluster.eventually(() =>
      cluster.log.slice(since).some((line) => line.startsWith('a info storage reopened')),
    );
    await cluster.run(2000);
    cluster.losePower('a');
    cluster.network.heal('a', 'b');
    await restartBesideWitness(world);
    await expectRefusals(world, 'a', 'without b');
    await expectRecovery(world, 'a');
  },
};
