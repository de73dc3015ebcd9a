import type { Scenario } from '../scenario.ts';

/** Longer than the scenario. */
const NEVER_MS = 60_000;
const RECOVERY_MS = 40_000;

export const promisesAfterABlackout: Scenario = {
  name: 'promises-after-a-blackout',
  story:
    'All nodes lose power while nodes a and b have outstanding promises for an append, and node c holds an older write. During recovery, nodes a and b copy that write even though it is below their promises. Otherwise recovery would never finish and no node would vote again.',
  async run(world) {
    const cluster = await world.formed({ options: { fsync: 'everysec' } });
    const { network } = cluster;
    world.equal(await world.set('c', 'k', 'old', { quorum: 3 }), 'done', 'a write everywhere');
    for (const other of ['a', 'b']) network.setDelayOneWay('c', other, [NEVER_MS, NEVER_MS]);
    void world.client('c').set('k', 'new', { budgetMs: 10_000 });
    await cluster.run(5);
    network.cutOneWay('b', 'c');
    network.setDelayOneWay('a', 'b', [1900, 1900]);
    void world.client('b').append('k', '+', { budgetMs: 10_000 });
    await cluster.run(1600);
    world.equal(world.disks('k'), { a: 'old', b: 'old', c: 'new' }, 'on the disks, synced by now');
    for (const name of cluster.names) cluster.losePower(name);
    cluster.heal();
    for (const other of ['a', 'b']) network.setDelayOneWay('c', other, undefined);
    network.setDelayOneWay('a', 'b', undefined);
    await world.until(Promise.all(cluster.names.map((name) => cluster.start(name))));
    world.note('all have their power again');
    const isServing = async (name: string) => (await cluster.status(name)).state === 'serving';
    const areServing = async () => (await Promise.all(cluster.names.map(isServing))).every(Boolean);
    const deadlineMs = world.nowMs + RECOVERY_MS;
    while (!(await areServing()) && world.nowMs < deadlineMs) await cluster.run(1000);
    world.ok(await areServing(), 'all nodes vote again');
    world.equal(await world.get('a', 'k'), 'new', 'a read at a, when all vote again');
  },
};
