import type { Scenario } from '../scenario.ts';

const HOUR_MS = 3_600_000;

export const writeByAClockBehind: Scenario = {
  name: 'write-by-a-clock-behind',
  story:
    'Node c’s clock jumps nine hours ahead and it writes a key; node a, which has not yet seen that write, updates the key with a lower version. The replicas reject the update, node a resends it with a higher version, and the update wins.',
  async run(world) {
    const cluster = await world.formed();
    await cluster.run(1000);
    for (const name of cluster.names) await world.get(name, 'k');
    for (const other of ['b', 'c']) cluster.network.setDelay('a', other, [60, 60]);
    cluster.skew('c', 9 * HOUR_MS);
    world.equal(await world.set('c', 'k', 'ahead'), 'done', 'a write at c right after the jump');
    const before = await cluster.requests('a');
    world.equal(await world.set('a', 'k', 'update'), 'done', 'an update at a');
    const after = await cluster.requests('a');
    world.equal(after.resends! - before.resends!, 1, 'times that it was sent again');
    await world.quiet(200);
    world.equal(
      await world.everywhere('k', { quorum: 3 }),
      { a: 'update', b: 'update', c: 'update' },
      'read',
    );
    world.equal(world.disks('k'), { a: 'update', b: 'update', c: 'update' }, 'on the disks');
  },
};
