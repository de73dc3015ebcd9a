import { FOUR, type Scenario } from '../scenario.ts';

const HOUR_MS = 3_600_000;

export const writeOutlivesItsTombstone: Scenario = {
  name: 'write-outlives-its-tombstone',
  story:
    'A write to one replica is delayed for seconds, while the key is deleted and a clock jump lets the tombstone be collected. The replica has no record of the key when the write arrives, but rejects it as below its GC watermark, so the key stays deleted.',
  async run(world) {
    const cluster = await world.formed({ nodes: FOUR });
    const owners = await world.owners('k');
    const [first, , last] = owners;
    const [outside] = await world.others('k');
    // Less than what makes the replica give up the connection.
    cluster.network.setDelayOneWay(outside!, last!, [4500, 4500]);
    world.equal(await world.set(outside!, 'k', 'late'), 'done', 'a write that two replicas have at once');
    world.equal(await world.delete(first!, 'k', { quorum: 3 }), 'done', 'its deletion, everywhere');
    for (const name of owners) cluster.skew(name, HOUR_MS);
    await cluster.eventually(() => Object.keys(world.stored(['k'])).length === 0, 4000);
    world.note('the tombstone is collected, and the write still on its way');
    await cluster.run(5000);
    world.equal(world.stored(['k']), {}, 'on the disks after it has arrived');
    world.equal(await world.get(last!, 'k'), 'absent', 'a read at that replica');
  },
};
