import { FIVE, keysOf, type Scenario } from '../scenario.ts';

export const cleanupLosesNothing: Scenario = {
  name: 'cleanup-loses-nothing',
  story:
    'Node e is leaving and has started to delete the data that it handed over when the operator aborts the change; later the operator has it leave again (scylla #12989). After each change, every key written in the meantime has three replicas. In the end, node e stores none of the keys.',
  async run(world) {
    const cluster = await world.formed({ nodes: FIVE });
    const keys = keysOf(300);
    const writeAll = (value: string) => world.tally(keys.map((key) => world.client('a').set(key, value)));
    const copiesOf = (key: string): number =>
      cluster.storedValues(key).filter((value) => value !== '').length;
    const areWhole = () => keys.every((key) => copiesOf(key) === 3);
    const held = () => keys.filter((key) => cluster.stored('e', key) !== undefined).length;
    world.equal(await writeAll('one'), { 'done, new': 300 }, 'writes');
    await world.quiet();
    const before = held();
    cluster.disk('e').writeMs = [20, 40];
    world.equal(await cluster.change('a', 'leave', { name: 'e' }), 'done', 'e is to leave');
    await cluster.eventually(() => held() < before);
    world.ok(held() > 0, 'e has begun to delete what it held, and still has some');
    const aborted = await cluster.change('b', 'abort');
    world.equal(aborted, 'done', 'it is to stay');
    world.equal(await writeAll('two'), { 'done, replaced': 300 }, 'writes meanwhile');
    await cluster.settled();
    await cluster.eventually(areWhole);
    world.equal(world.stored(keys), { two: 900 }, 'replicas');
    world.equal(await cluster.change('a', 'leave', { name: 'e' }), 'done', 'e is to leave again');
    world.equal(await writeAll('three'), { 'done, replaced': 300 }, 'writes meanwhile');
    await cluster.eventually(() => cluster.isRemoved('e'));
    await cluster.eventually(areWhole);
    world.equal(world.stored(keys), { three: 900 }, 'replicas');
    world.equal(held(), 0, 'keys on the disk of e');
  },
};
