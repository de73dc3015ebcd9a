import { FIVE, type Scenario } from '../scenario.ts';

export const forceRemovedMemberComesBack: Scenario = {
  name: 'force-removed-member-comes-back',
  story:
    'The operator force-removes nodes d and e; node d is removed first, which gives node e slots that it never copied. Node e restarts before its own removal completes. It does not vote on those slots, even for reads with R=1.',
  async run(world) {
    const cluster = await world.formed({ nodes: FIVE });
    const keys = Array.from({ length: 100 }, (_, i) => `key-${i}`);
    const before = new Map<string, string[]>();
    for (const key of keys) {
      before.set(key, await world.owners(key));
      await world.set('a', key, 'value', { quorum: 3 });
    }
    for (const name of ['d', 'e']) world.crash(name);
    await cluster.run(9000);
    const removal = { names: ['d', 'e'], acceptLoss: true };
    world.equal(await cluster.change('a', 'remove', removal), 'done', 'd and e are given up');
    const watched = keys.find((key) => before.get(key)!.includes('d'))!;
    while ((await world.owners(watched)).includes('d')) await cluster.run(1);
    world.equal(await cluster.change('a', 'pause'), 'done', 'd has gone; nothing moves any more');
    const gained: string[] = [];
    for (const key of keys)
      if (!before.get(key)!.includes('e') && (await world.owners(key)).includes('e')) gained.push(key);
    world.ok(gained.length > 0, `e has got ${gained.length} of 100 keys`);
    await world.until(cluster.start('e'));
    await cluster.linked();
    const reads = async (): Promise<Record<string, number>> =>
      world.tally(gained.map((key) => world.client('e').get(key, { quorum: 1 })));
    world.equal(await reads(), { value: gained.length }, 'reads of one replica at e');
    cluster.isolate('e');
    world.equal(await reads(), { 'QUORUM_TIMEOUT!': gained.length }, 'the same when it hears no peer');
  },
};
