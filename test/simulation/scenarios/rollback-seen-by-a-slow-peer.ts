import { expectRecovery, incremented, rollBackBehindPartition } from '../lost-counter.ts';
import type { Scenario } from '../scenario.ts';

export const rollbackSeenByASlowPeer: Scenario = {
  name: 'rollback-seen-by-a-slow-peer',
  story:
    'Node a restarts from an earlier copy of its directory on a rebooted machine. Node c, which missed the write, connects at once, and the witness b is slow. Node a does not vote before b’s handshake, so a and c never form a majority for the old state.',
  async run(world) {
    const cluster = await rollBackBehindPartition(world, 'rebooted');
    cluster.network.setDelay('a', 'b', [200, 200]);
    const started = cluster.start('a');
    let outcome = 'refused';
    for (const endMs = world.nowMs + 2000; outcome === 'refused' && world.nowMs < endMs;) {
      await cluster.run(10);
      outcome = await incremented(world, 'c');
    }
    world.equal(outcome, 'refused', 'increments at c while a starts');
    await world.until(started);
    cluster.network.setDelay('a', 'b', undefined);
    await expectRecovery(world, 'a');
  },
};
