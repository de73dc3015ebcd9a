import type { Scenario } from '../scenario.ts';

export const hintOutlivesItsTombstone: Scenario = {
  name: 'hint-outlives-its-tombstone',
  story:
    'Node c misses a write and the following delete, and the tombstone is collected before the hint is replayed (scylla #23712). A hint stores no value, so the hint holder sends nothing and the key stays deleted.',
  async run(world) {
    const cluster = await world.formed();
    world.crash('c');
    await world.quiet();
    world.equal(await world.set('a', 'k', 'v'), 'done', 'a write that one replica misses');
    world.equal(await world.delete('a', 'k', { quorum: 2 }), 'done', 'its deletion');
    await world.quiet();
    world.equal(await hintsAt('a'), 1, 'hints for both');
    for (const name of ['a', 'b']) {
      await cluster.stop(name);
      cluster.disk(name).edit(cluster.engineKey('k'), undefined);
    }
    world.note('the tombstone is collected');
    await world.restart('a', 'b');
    world.equal(await hintsAt('a'), 1, 'the hint is still there');
    await world.restart('c');
    await cluster.eventually(async () => (await hintsAt('a')) === 0);
    world.equal(world.disks('k'), { a: '', b: '', c: '' }, 'nothing was sent');
    world.equal(await world.everywhere('k'), { a: 'absent', b: 'absent', c: 'absent' }, 'reads');

    async function hintsAt(name: string): Promise<number> {
      await cluster.eventually(
        async () => ((await cluster.status(name)).hints as { loaded: boolean }).loaded,
      );
      return ((await cluster.status(name)).hints as { hints: number }).hints;
    }
  },
};
