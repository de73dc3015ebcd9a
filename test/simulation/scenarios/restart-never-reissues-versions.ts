import type { Scenario } from '../scenario.ts';

const HOUR_MS = 3_600_000;

export const restartNeverReissuesVersions: Scenario = {
  name: 'restart-never-reissues-versions',
  story:
    'A node is killed repeatedly during a write, and restarts each time with its clock another hour behind. Every version that it issues is higher than all earlier ones, including those issued before a crash.',
  async run(world) {
    const cluster = await world.formed({ nodes: ['a'] });
    const times: number[] = [];
    for (let run = 0; run < 8; run++) {
      for (let i = 0; i < 20; i++) {
        const answer = await world.until(world.client('a').set(`k${i % 3}`, `${run}.${i}`));
        if (answer.kind === 'done') times.push(answer.version.time);
      }
      void world.client('a').set('unseen', `${run}`);
      await cluster.run(0.5 + run / 4);
      cluster.crash('a');
      cluster.skew('a', -(run + 1) * HOUR_MS);
      await world.until(cluster.start('a'));
    }
    world.equal(times.length, 160, 'versions issued by eight runs');
    world.equal(
      times.filter((time, i) => i > 0 && time <= times[i - 1]!).length,
      0,
      'not above the one before',
    );
    world.equal(await world.get('a', 'k1'), '7.19', 'the last write');
  },
};
