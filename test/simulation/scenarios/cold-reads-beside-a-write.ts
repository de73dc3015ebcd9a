import { brief } from '../../support/frame-client.ts';

import { keysOf, type Scenario } from '../scenario.ts';

export const coldReadsBesideAWrite: Scenario = {
  name: 'cold-reads-beside-a-write',
  story:
    'After a restart, a client reads many uncached keys at once, so the replicas batch the disk reads, and it writes one of the keys concurrently. The old value from disk does not replace the new value that is still waiting for its log write.',
  async run(world) {
    const cluster = await world.formed();
    const keys = keysOf(30);
    const first = world.client('a');
    await world.until(Promise.all(keys.map((key) => first.set(key, 'old', { quorum: 3 }))));
    world.equal(world.stored(keys), { old: 90 }, 'on the disks');
    world.crash('a', 'b', 'c');
    await world.restart('a', 'b', 'c');
    const client = world.client('a');
    const [last] = keys.slice(-1);
    // With a quorum of their own they begin at once, and not at the end of the turn.
    const reads = keys.map((key) => client.get(key, { quorum: 2 }));
    const written = client.set(last!, 'new');
    await world.until(Promise.all(reads));
    world.equal(brief(await world.until(written)), 'done', `${last} is written while it is read`);
    await cluster.run(100);
    world.equal(await world.get('a', last!), 'new', 'a read after that');
  },
};
