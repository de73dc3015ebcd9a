/** How members agree on the next configuration, whatever is lost meanwhile: single stories, and many runs of chance. */
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.js';
import { IS_LONG } from '../support/long.js';
import { agree } from './keepers/agree.js';
import { KeeperWorld } from './keepers/keeper-world.js';
import type { Machine } from './keepers/machine.js';

const NAMES = ['a', 'b', 'c', 'd', 'e'] as const;
const RUNS = IS_LONG ? 1000 : 20;
const ALL = () => true;

function worldOf(memberCount: number): {
  world: KeeperWorld;
  machines: Record<(typeof NAMES)[number], Machine>;
} {
  const world = new KeeperWorld(new SeededRandom(1), NAMES, memberCount);
  const machines = Object.fromEntries(world.machines.map((machine) => [machine.name, machine]));
  return { world, machines: machines as Record<(typeof NAMES)[number], Machine> };
}

const DONE = { said: 'done', isRefused: false };

t.test('of one epoch there is one configuration, and in the end everybody can change it', async (t) => {
  for (let seed = 1; seed <= RUNS; seed++) t.strictSame(await agree(seed), [], `seed ${seed}`);
});

t.test('who is asked to leave leaves, also when the answer of a keeper is lost', async (t) => {
  const { world, machines } = worldOf(2);
  const { a, b } = machines;
  const leaving = a.change({ change: 'leave', name: 'b', force: true });
  // b has promised, and accepts; a does not hear of that.
  await world.pass((step) => step !== 'message b a');
  await world.take('message b a');
  await world.pass((step) => step !== 'message b a');
  world.lose(a, b);
  await world.pass(ALL);
  t.strictSame(await leaving, DONE);
});

t.test('a change that a keeper may have accepted is not said to be refused', async (t) => {
  for (const isOffered of [false, true]) {
    const { world, machines } = worldOf(2);
    const { a, b } = machines;
    const changing = a.change({ change: 'throttle', bytesPerSecond: 5000 });
    if (isOffered) {
      await world.pass((step) => step !== 'message b a');
      await world.take('message b a');
    }
    world.crash(b);
    await world.pass(ALL);
    const { said, isRefused } = await changing;
    t.equal(isRefused, !isOffered, said);
    b.start();
    t.strictSame((await Promise.all([a.change({ change: 'pause' }), world.pass(ALL)]))[0], DONE);
    t.equal(a.config?.copyRate, isOffered ? 5000 : undefined);
  }
});

t.test('what is decided takes effect though the one that proposed it cannot store it', async (t) => {
  const { world, machines } = worldOf(3);
  const { a, b, c } = machines;
  a.isFull = true;
  const changing = a.change({ change: 'throttle', bytesPerSecond: 5000 });
  await world.pass(ALL);
  const { said, isRefused } = await changing;
  t.notOk(isRefused, said);
  t.strictSame([b.config?.copyRate, c.config?.copyRate], [5000, 5000]);
});

t.test('when all keepers are gone for good, those that are left go on', async (t) => {
  const { world, machines } = worldOf(4);
  const gone = ['a', 'b', 'c'] as const;
  for (const name of gone) world.loseDisk(machines[name]);
  const removing = machines.d.change({ change: 'remove', names: gone, acceptLoss: true, force: true });
  await world.pass(ALL);
  t.strictSame(await removing, DONE);
});

t.test('who comes in the place of one that is gone is a keeper like that one', async (t) => {
  const { world, machines } = worldOf(2);
  const { a, b, c } = machines;
  const { members } = a.config!;
  world.loseDisk(b);
  for (const machine of [b, c]) {
    machine.start();
    void machine.join(a);
  }
  await world.pass(ALL);
  t.strictSame(
    a.config?.members.map(({ identity }) => identity),
    ['a0', 'b1', 'c0'],
  );
  t.matchStrict(a.program?.agreement.electorate(a.config!, [members[1]!]), {
    names: ['a', 'b', 'c'],
    needed: 2,
  });
});

t.test('a member that is removed as dead has come back meanwhile, as another node', async (t) => {
  const { world, machines } = worldOf(3);
  const { a, b, c } = machines;
  world.loseDisk(c);
  const removing = a.change({ change: 'remove', name: 'c', force: true });
  await world.settle();
  world.lose(a, b);
  c.start();
  void c.join(b);
  // Until a tries again.
  await world.pass((step) => step !== 'timer a');
  t.ok(c.isIn(a.config));
  await world.pass(ALL);
  t.strictSame(await removing, {
    said: 'another node has just taken the place of c, and is running',
    isRefused: true,
  });
  t.equal(a.config?.members[2]?.leaving, undefined);
});
