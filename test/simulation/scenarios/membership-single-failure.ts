import { type Scenario, TEN } from '../scenario.ts';

export const membershipSingleFailure: Scenario = {
  name: 'membership-single-failure',
  story:
    'One of ten nodes is isolated without its connections closing. Within four seconds, all other nodes report it as unreachable (completeness) and report no other node (accuracy). After the partition heals, all nodes are reachable again.',
  async run(world) {
    const cluster = await world.formed({ nodes: TEN });
    await cluster.run(5000);
    world.equal(await world.unreachable(), {}, 'who misses whom after 5 s');
    cluster.isolate('d');
    world.note('d is cut off');
    await cluster.run(4000);
    const views = await world.unreachable();
    const others = TEN.filter((name) => name !== 'd');
    world.equal(views.d, others, 'd misses all others');
    delete views.d;
    world.equal(views, Object.fromEntries(others.map((name) => [name, ['d']])), 'all others miss only d');
    cluster.heal();
    await cluster.run(4000);
    world.equal(await world.unreachable(), {}, 'who misses whom after the cut has healed');
  },
};
