import { FIVE, type Scenario } from '../scenario.ts';

export const partitionHeals: Scenario = {
  name: 'partition-heals',
  story:
    'A partition separates two of five nodes from the other three for two minutes, with N=5. The majority side serves the key and the minority side refuses requests. After the partition heals, the nodes reconnect automatically, declare no further node faulty, and return the same value.',
  async run(world) {
    const condemned: string[] = [];
    const cluster = await world.formed({
      nodes: FIVE,
      options: { replicas: 5 },
      onLog: (node, _level, message, { member }) => {
        if (message === 'member is faulty') condemned.push(`${node}: ${String(member)}`);
      },
    });
    await world.set('a', 'k', 'before');
    for (const one of ['a', 'b', 'c']) for (const other of ['d', 'e']) cluster.cut(one, other);
    await cluster.run(120_000);
    world.equal(
      await world.unreachable(),
      { a: ['d', 'e'], b: ['d', 'e'], c: ['d', 'e'], d: ['a', 'b', 'c'], e: ['a', 'b', 'c'] },
      'who misses whom',
    );
    world.equal(await world.set('b', 'k', 'during'), 'done', 'a write on the side of three');
    world.equal(await world.set('d', 'k', 'lost'), 'QUORUM_UNAVAILABLE!', 'a write on the side of two');
    world.equal(await world.get('e', 'k'), 'QUORUM_UNAVAILABLE!', 'a read on the side of two');
    world.equal(condemned.length, 12, 'judgements, each of one node on one of the other side');
    cluster.heal();
    await cluster.run(5000);
    world.equal(await world.unreachable(), {}, 'who misses whom five seconds after');
    world.equal(condemned.length, 12, 'judgements, still');
    world.equal(
      await world.everywhere('k'),
      { a: 'during', b: 'during', c: 'during', d: 'during', e: 'during' },
      'read',
    );
  },
};
