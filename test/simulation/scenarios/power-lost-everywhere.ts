import type { Scenario } from '../scenario.ts';

/** A disk may keep unsynced bytes by chance, so one outage proves little. */
const OUTAGES = 12;

export const powerLostEverywhere: Scenario = {
  name: 'power-lost-everywhere',
  story:
    'With N=1 and fsync=always, all nodes repeatedly lose power right after a write is acknowledged. Each write is present after the restart.',
  async run(world) {
    const cluster = await world.formed({ options: { replicas: 1, fsync: 'always' } });
    for (let i = 1; i <= OUTAGES; i++) {
      world.equal(await world.set('a', 'k', `${i}`), 'done', 'the write before the outage');
      for (const name of cluster.names) cluster.losePower(name);
      await world.until(Promise.all(cluster.names.map((name) => cluster.start(name))));
      await cluster.linked();
      world.equal(await world.get('a', 'k'), `${i}`, 'a read after the restart');
    }
  },
};
