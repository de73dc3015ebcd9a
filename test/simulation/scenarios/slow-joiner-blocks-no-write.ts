import { codeOf } from '../../support/code-of.ts';
import type { Scenario } from '../scenario.ts';

export const slowJoinerBlocksNoWrite: Scenario = {
  name: 'slow-joiner-blocks-no-write',
  story:
    'Node d stalls immediately after it is admitted to the cluster (CASSANDRA-21200, Riak #1135). Writes continue without delay, and node d completes its join when it resumes.',
  async run(world) {
    const cluster = await world.formed();
    cluster.add('d');
    const joining = codeOf(cluster.start('d'));
    const isMember = async () => ((await cluster.status('a')).members as unknown[]).length === 4;
    while (!(await isMember())) await cluster.run(1);
    cluster.pause('d');
    world.note('d is a member and stands still');
    for (let i = 0; i < 20; i++) {
      const sinceMs = world.nowMs;
      world.equal(await world.set('abc'[i % 3]!, `k-${i}`, 'v'), 'done', 'a write');
      world.ok(world.nowMs - sinceMs < 100, 'it takes less than 100 ms');
      await cluster.run(100);
    }
    cluster.resume('d');
    world.equal(await world.until(joining), undefined, 'd goes on, and its join');
    await cluster.linked();
    await cluster.settled();
    world.equal(await world.get('d', 'k-1'), 'v', 'a read at d');
  },
};
