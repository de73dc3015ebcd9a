import { COUNTER, expectRecovery, expectRefusals, setCounter } from '../lost-counter.ts';
import type { Scenario } from '../scenario.ts';

export const oldFilesLostOnTwoReplicas: Scenario = {
  name: 'old-files-lost-on-two-replicas',
  story:
    'With fsync=always, all three replicas hold a counter. Nodes a and b each lose the old data file that has it, and start before the intact node c. This is no power outage, so they refuse increments until node c returns.',
  async run(world) {
    const cluster = await world.formed({ options: { fsync: 'always' } });
    await setCounter(world, 'a', 3);
    for (let i = 0; i < 10; i++) await world.set('a', `filler-${i}`, 'x'.repeat(16_000), { quorum: 3 });
    await cluster.run(3000);
    for (const name of cluster.names) await cluster.stop(name);
    for (const name of ['a', 'b']) {
      const disk = cluster.disk(name);
      const files = disk.oldFiles(cluster.engineKey(COUNTER));
      world.equal(files.length, 1, `old files of ${name} with the counter`);
      disk.removeFile(files[0]!);
    }
    await world.restart('a', 'b');
    await expectRefusals(world, 'a', 'while c is down');
    await world.restart('c');
    await expectRecovery(world, 'a');
  },
};
