import { keysOf, type Scenario } from '../scenario.ts';

export const tombstonesWaitForAStaleReplica: Scenario = {
  name: 'tombstones-wait-for-a-stale-replica',
  story:
    'Keys are deleted while node c is down, and no hints are kept. Node c returns with the old values after the grace period. The other replicas keep their tombstones until anti-entropy has repaired node c.',
  async run(world) {
    const cluster = await world.formed({ options: { tombstoneGraceMs: 500, hintsMax: 0 } });
    const keys = keysOf(30);
    const writing = keys.map((key) => world.client('a').set(key, 'v', { quorum: 3 }));
    world.equal(await world.tally(writing), { 'done, new': 30 }, 'writes');
    world.crash('c');
    await world.quiet();
    const deleting = keys.map((key) => world.client('a').delete(key));
    world.equal(await world.tally(deleting), { 'done, replaced': 30 }, 'deletes');
    await cluster.run(15_000);
    await world.restart('c');
    const revived = () => keys.filter((key) => cluster.storedValues(key).join() === ',,v');
    await cluster.eventually(() => revived().length > 0 || Object.keys(world.stored(keys)).length === 0);
    world.equal(revived(), [], 'deleted values that have outlived their tombstones');
  },
};
