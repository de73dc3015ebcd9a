import { codeOf } from '../../support/code-of.ts';
import type { Scenario } from '../scenario.ts';

export const twoActorsOneId: Scenario = {
  name: 'two-actors-one-id',
  story:
    'An operator starts a duplicate of node b: with an empty disk and the same name, with a copy of its disk and the same name, and with a copy of its disk and a new name. The cluster rejects all three, and node b is unaffected.',
  async run(world) {
    const cluster = await world.formed();
    world.equal(await world.set('b', 'k', 'one'), 'done', 'a write');
    await world.quiet();
    const impostors = [
      ['an empty disk and the name b', 'x', { name: 'b' }, undefined, 'JOIN_REFUSED'],
      ['a copy of b’s disk and the name b', 'y', { name: 'b' }, 'b', 'NOT_A_MEMBER'],
      ['a copy of b’s disk and a name of its own', 'z', {}, 'b', 'NOT_A_MEMBER'],
    ] as const;
    for (const [what, machine, options, copied, code] of impostors) {
      cluster.add(machine, options);
      if (copied !== undefined) cluster.disk(machine).copyFrom(cluster.disk(copied));
      world.equal(await world.until(codeOf(cluster.start(machine))), code, what);
      cluster.crash(machine);
    }
    const { members } = await cluster.status('a');
    world.equal(
      (members as { name: string }[]).map(({ name }) => name),
      ['a', 'b', 'c'],
      'members',
    );
    world.equal(await world.unreachable(), {}, 'who misses whom');
    world.equal(await world.set('b', 'k', 'two', { quorum: 3 }), 'done', 'a write at b with W=3');
    world.equal(await world.everywhere('k'), { a: 'two', b: 'two', c: 'two' }, 'read');
  },
};
