import { type Scenario, TEN } from '../scenario.ts';

export const membershipMultipleFailures: Scenario = {
  name: 'membership-multiple-failures',
  story:
    'Five of ten nodes fail at once: three crash and two are isolated. The other nodes report exactly those five as unreachable, and none after they return.',
  async run(world) {
    const cluster = await world.formed({ nodes: TEN });
    const failed = ['b', 'd', 'f', 'h', 'j'];
    const rest = TEN.filter((name) => !failed.includes(name));
    world.crash('b', 'd', 'f');
    for (const name of ['h', 'j']) cluster.isolate(name);
    await cluster.run(4000);
    const views = await world.unreachable();
    for (const name of rest) world.equal(views[name], failed, `${name} misses`);
    cluster.heal();
    await world.restart('b', 'd', 'f');
    world.equal(await world.unreachable(), {}, 'who misses whom in the end');
  },
};
