import { brief } from '../../support/frame-client.ts';

import { FOUR, type Scenario } from '../scenario.ts';

const HOUR_MS = 3_600_000;
/** A read that has to ask a replica a second time, over links that take 10 ms. */
const READ_MS_MAX = 100;

export const readsWhileCollecting: Scenario = {
  name: 'reads-while-collecting',
  story:
    'A coordinator that is not a replica reads a deleted key continuously while its tombstone is collected. One replica has no record; another reports the tombstone’s version, but has collected it before the coordinator fetches it. Every read reports the key as absent within 100 ms instead of retrying.',
  async run(world) {
    const cluster = await world.formed({ nodes: FOUR });
    const owners = await world.owners('k');
    const [outside] = await world.others('k');
    world.equal(await world.set(owners[0]!, 'k', 'old', { quorum: 3 }), 'done', 'a write everywhere');
    world.equal(await world.delete(owners[0]!, 'k', { quorum: 3 }), 'done', 'its deletion, everywhere');
    for (const name of owners) cluster.skew(name, HOUR_MS);
    // The first one is asked for the record, because it is near, and another one for the version that it has.
    for (const [i, name] of owners.entries())
      cluster.network.setDelay(outside!, name, i === 0 ? [1, 1] : [8, 10]);
    // They collect one after the other.
    cluster.network.setDelay(owners[0]!, owners[1]!, [20, 20]);
    cluster.network.setDelay(owners[0]!, owners[2]!, [40, 40]);
    const client = world.client(outside!);
    const answers = new Set<string>();
    let longestMs = 0;
    const reads: Promise<void>[] = [];
    const isCollected = (): boolean => cluster.log.some((line) => line.includes('collected tombstones'));
    for (let left = 1000; left > 0; isCollected() && left--) {
      const beganMs = world.nowMs;
      const read = client.get('k').then((answer) => {
        answers.add(brief(answer));
        longestMs = Math.max(longestMs, world.nowMs - beganMs);
      });
      reads.push(read);
      await cluster.run(0.1);
    }
    await world.until(Promise.all(reads));
    world.equal([...answers], ['absent'], 'all reads');
    world.ok(longestMs < READ_MS_MAX, `none of them took longer than ${READ_MS_MAX} ms`);
  },
};
