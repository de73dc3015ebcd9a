import { type Scenario, SEVEN } from '../scenario.ts';

const OLD_OWNERS = ['d', 'e', 'f'];

/** Between a write and the next one. What g does not know yet it hears within half a second. */
const PAUSE_MS = 8;

export const readReachesOnlyPreviousOwners: Scenario = {
  name: 'read-reaches-only-previous-owners',
  story:
    'Node g stores no data and can reach only a key’s original replicas, while the key moves to new owners and is updated there. The previous owners reject reads that node g sends under the old configuration, so it never returns a stale value.',
  async run(world) {
    const cluster = await world.formed({ nodes: SEVEN, delayMs: [0.2, 0.4] });
    world.equal(await cluster.change('a', 'weight', { name: 'g', weight: 0 }), 'done', 'g keeps no data');
    await cluster.settled();
    const key = await world.keyOf(OLD_OWNERS);
    for (const name of ['a', 'b', 'c', 'd']) cluster.cut('g', name);
    for (const name of OLD_OWNERS)
      world.equal(
        await cluster.change('a', 'weight', { name, weight: 0 }),
        'done',
        `${name} is to keep none`,
      );
    const problems: string[] = [];
    let written = 0;
    while ((await world.owners(key)).some((name) => OLD_OWNERS.includes(name)) && problems.length === 0) {
      for (let i = 0; i < 10; i++) {
        const done = await world.set('a', key, String(++written));
        const read = await world.get('g', key, { budgetMs: 300 });
        if (done !== 'done') problems.push(`write ${written}: ${done}`);
        if (read !== String(written) && read !== 'QUORUM_UNAVAILABLE!')
          problems.push(`read ${read} after write ${written}`);
        await world.quiet(PAUSE_MS);
      }
    }
    world.equal(problems, [], 'reads at g that are behind the writes at a');
  },
};
