import { FOUR, type Scenario } from '../scenario.ts';

const HOUR_MS = 3_600_000;

export const readerOutlivesATombstone: Scenario = {
  name: 'reader-outlives-a-tombstone',
  story:
    'A coordinator has read a value from one replica and is waiting for another, while the key is deleted, a clock jump lets the tombstone be collected, and the third replica restarts. That replica’s GC watermark survives the restart, so it rejects the write-back and the key stays deleted.',
  async run(world) {
    const cluster = await world.formed({ nodes: FOUR });
    const owners = await world.owners('k');
    const [first, slow, third] = owners;
    const [outside] = await world.others('k');
    world.equal(await world.set(outside!, 'k', 'old', { quorum: 3 }), 'done', 'a write');
    cluster.cut(outside!, third!);
    cluster.network.reset(outside!, third!);
    await world.quiet();
    cluster.network.setDelayOneWay(outside!, slow!, [5000, 5000]);
    const reading = world.client(outside!).get('k', { budgetMs: 10_000 });
    // By now it has the value from the first one, and has found no replica to ask in the place of the slow one.
    await cluster.run(400);
    cluster.network.setDelayOneWay(outside!, slow!, undefined);
    cluster.heal();
    world.equal(await world.delete(first!, 'k', { quorum: 3 }), 'done', 'its deletion, everywhere');
    for (const name of owners) cluster.skew(name, HOUR_MS);
    await cluster.eventually(() => Object.keys(world.stored(['k'])).length === 0, 3000);
    world.note('the tombstone is collected');
    world.crash(third!);
    await world.restart(third!);
    await world.until(reading);
    await world.quiet();
    world.equal(world.stored(['k']), {}, 'on the disks after the reader has ended');
    world.equal(await world.get(third!, 'k'), 'absent', 'a read at that replica');
  },
};
