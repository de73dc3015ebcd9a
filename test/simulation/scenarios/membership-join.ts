import { type Scenario, TEN } from '../scenario.ts';

export const membershipJoin: Scenario = {
  name: 'membership-join',
  story:
    'Nine nodes join a one-node cluster concurrently, each with three seed addresses. All ten nodes agree on the membership and see each other as alive.',
  async run(world) {
    const cluster = world.machines({ nodes: ['a'] });
    await cluster.until(cluster.start('a'));
    for (const name of TEN.slice(1)) cluster.add(name, { join: ['a:7400', 'b:7400', 'c:7400'] });
    await cluster.until(Promise.all(TEN.slice(1).map((name) => cluster.start(name))));
    await cluster.linked();
    await cluster.settled();
    world.equal(await world.unreachable(), {}, 'who misses whom');
    for (const name of TEN) {
      const members = (await cluster.status(name)).members as { weight: number }[];
      world.equal(
        members.map(({ weight }) => weight),
        Array(10).fill(1),
        `weights of the members at ${name}`,
      );
    }
    world.equal(await world.set('j', 'k', 'v', { quorum: 3 }), 'done', 'a write with W=3');
  },
};
