import { COUNTER, expectRecovery, expectRefusals, setCounter } from '../lost-counter.ts';
import { isVoting } from '../restarts.ts';
import type { Scenario, World } from '../scenario.ts';

export const corruptWipedAndStale: Scenario = {
  name: 'corrupt-wiped-and-stale',
  story:
    'Nodes a and b acknowledge a counter while node c is down. Then a’s record is corrupted, and b loses its disk. The key does not become absent or older: it fails until it is overwritten, and b stays non-voting on its slot. If c has the same record, the key is restored.',
  async run(world) {
    for (const held of ['nothing', 'an older value'] as const) {
      await corruptAndWipe(world, held);
      await expectRefusals(world, 'c', `while c has ${held}`);
      const isLogged = world.cluster.log.some((line) =>
        /^a error a corrupt record may be the last copy/.test(line),
      );
      world.ok(isLogged, 'a logs that the key needs the operator');
      world.equal(isVoting(world.cluster, 'b'), false, 'b votes on all its slots');
      world.equal(await world.set('c', COUNTER, '5000'), 'done', 'an overwrite');
      await expectRecovery(world, 'b', '5001');
    }
    await corruptAndWipe(world, 'the same record');
    await expectRecovery(world, 'b');
  },
};

async function corruptAndWipe(
  world: World,
  heldByC: 'nothing' | 'an older value' | 'the same record',
): Promise<void> {
  const cluster = await world.formed();
  if (heldByC === 'an older value') await world.set('a', COUNTER, '7', { quorum: 3 });
  if (heldByC !== 'the same record') world.crash('c');
  await setCounter(world, 'a');
  await world.quiet();
  world.crash(...world.running());
  cluster.disk('a').corrupt(cluster.engineKey(COUNTER), cluster.storedBytes('a', COUNTER)!.length - 1);
  cluster.loseDisk('b');
  await world.restart('a', 'c');
  await world.restart('b');
}
