import { COLLECT_PROMISE } from '../../../src/replication/tombstones/rpcs.ts';
import { written } from '../../support/written.ts';
import type { Scenario, World } from '../scenario.ts';

const HOUR_MS = 3_600_000;

export const expiredWhileCollecting: Scenario = {
  name: 'expired-while-collecting',
  story:
    'During a tombstone GC round, a read through a node whose clock is ahead expires a record on two of the three replicas. The new tombstone is old enough to collect, but the third replica lacks it. The round keeps that tombstone, so the key stays absent.',
  async run(world) {
    const cluster = await world.formed({ options: { tombstoneGraceMs: 1 } });
    const [leader, near, far] = await world.owners('brief');
    const expiryMs = Math.round(cluster.clock.wallMs()) + HOUR_MS;
    world.equal(
      await world.set('a', 'brief', 'v', { quorum: 3, expiryMs }),
      'done',
      'a write with an expiry',
    );
    const dead = keyBeside(world, 'brief');
    world.equal(await world.set('a', dead, 'v', { quorum: 3 }), 'done', 'another key of the same slot');
    world.equal(await world.delete('a', dead, { quorum: 3 }), 'done', 'its deletion');
    cluster.network.setDelay(leader!, far!, [700, 700]);
    await world.until(written(cluster.network, leader!, far!, COLLECT_PROMISE.type));
    await world.quiet();
    world.note('two replicas have said what they hold, and the third one is still to be asked');
    cluster.believeOwnClocks();
    cluster.skew(near!, 2 * HOUR_MS);
    cluster.cut(near!, far!);
    world.equal(await world.get(near!, 'brief'), 'absent', 'a read by a clock that is ahead');
    cluster.skew(near!, 0);
    cluster.heal();
    await world.quiet(2000);
    world.equal(await world.everywhere('brief'), { a: 'absent', b: 'absent', c: 'absent' }, 'reads later');
  },
};

/** Another key of the same slot. */
function keyBeside({ cluster }: World, key: string): string {
  const slotOf = (text: string): string => cluster.engineKey(text).subarray(0, 2).join();
  for (let i = 0; ; i++) if (slotOf(`k${i}`) === slotOf(key)) return `k${i}`;
}
