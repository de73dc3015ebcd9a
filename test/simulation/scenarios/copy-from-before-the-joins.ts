import { expectRecovery, incremented, setCounter, WITNESSED_MS } from '../lost-counter.ts';
import { setFlags } from '../restarts.ts';
import type { Scenario, World } from '../scenario.ts';

interface Variant {
  readonly copied: 'stopped' | 'running';
  readonly join: boolean;
}

export const copyFromBeforeTheJoins: Scenario = {
  name: 'copy-from-before-the-joins',
  story:
    'Node a’s directory goes back to when it was the only member, and it restarts while the others are reachable. It does not serve alone: with --join it asks them, even after a reboot, and without --join its machine shows the rollback, so it waits for them to connect.',
  async run(world) {
    for (const join of [true, false])
      for (const copied of ['stopped', 'running'] as const) await restoreFounder(world, { copied, join });
  },
};

async function restoreFounder(world: World, { copied, join }: Variant): Promise<void> {
  const cluster = world.machines({ options: { fsync: 'always' } });
  await world.until(cluster.start('a'));
  await cluster.run(WITNESSED_MS);
  if (copied === 'stopped') await cluster.stop('a');
  const putBack = cluster.disk('a').copy();
  if (copied === 'stopped') await world.until(cluster.start('a'));
  for (const name of ['b', 'c']) await world.until(cluster.start(name));
  await cluster.linked();
  await cluster.settled();
  await setCounter(world, 'a', 3);
  await cluster.run(WITNESSED_MS);
  if (join) cluster.losePower('a');
  else cluster.crash('a');
  // The peers have slowed their attempts to connect by then.
  await cluster.run(10_000);
  putBack();
  setFlags(cluster, 'a', { join });
  await world.until(cluster.start('a'));
  const first = await incremented(world, 'a');
  const what = `the first increment (copy of a ${copied} node, ${join ? 'with' : 'without'} --join)`;
  world.equal(first, first === 'refused' ? first : '1001', what);
  await expectRecovery(world, 'a', first === 'refused' ? '1001' : '1002');
}
