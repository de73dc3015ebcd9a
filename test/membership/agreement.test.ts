/** The configuration agreement under lost messages, crashes and lost disks: fixed scenarios and seeded random runs. */
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { inFull, inLong } from '../support/long.ts';
import { AcceptorWorld } from './acceptors/acceptor-world.ts';
import { agree, agreeDuringUpgrade } from './acceptors/agree.ts';
import type { Machine } from './acceptors/machine.ts';

const NAMES = ['a', 'b', 'c', 'd', 'e'] as const;
const RUNS = inFull(1000, inLong(250, 10));
const ALL = () => true;

function worldOf(memberCount: number): {
  world: AcceptorWorld;
  machines: Record<(typeof NAMES)[number], Machine>;
} {
  const world = new AcceptorWorld(new SeededRandom(1), NAMES, memberCount);
  const machines = Object.fromEntries(world.machines.map((machine) => [machine.name, machine]));
  return { world, machines: machines as Record<(typeof NAMES)[number], Machine> };
}

const DONE = { said: 'done', isRefused: false };

t.test('random faults leave one configuration per epoch, and every member can still change it', async (t) => {
  for (let seed = 1; seed <= RUNS; seed++) t.strictSame(await agree(seed), [], `seed ${seed}`);
});

t.test('old and new versions choose one configuration per epoch, before and after level 4', async (t) => {
  for (let seed = 1; seed <= RUNS / 5; seed++)
    t.strictSame(await agreeDuringUpgrade(seed), [], `seed ${seed}`);
});

t.test('a leave succeeds when the reply of an acceptor is lost', async (t) => {
  const { world, machines } = worldOf(2);
  const { a, b } = machines;
  const leaving = a.change({ change: 'leave', name: 'b', force: true });
  // b has promised and accepts, but its reply does not reach a.
  await world.pass((step) => step !== 'message b a');
  await world.take('message b a');
  await world.pass((step) => step !== 'message b a');
  world.lose(a, b);
  await world.pass(ALL);
  t.strictSame(await leaving, DONE);
});

t.test('a change that an acceptor may have accepted fails with an indefinite error', async (t) => {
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

t.test('a chosen configuration takes effect even if its proposer cannot store it', async (t) => {
  const { world, machines } = worldOf(3);
  const { a, b, c } = machines;
  a.isFull = true;
  const changing = a.change({ change: 'throttle', bytesPerSecond: 5000 });
  await world.pass(ALL);
  const { said, isRefused } = await changing;
  t.notOk(isRefused, said);
  t.strictSame([b.config?.copyRate, c.config?.copyRate], [5000, 5000]);
});

/** b has set a copy rate, of which a knows nothing. */
async function outdated() {
  const { world, machines } = worldOf(3);
  const { a, b } = machines;
  world.crash(a);
  await Promise.all([b.change({ change: 'throttle', bytesPerSecond: 5000 }), world.pass(ALL)]);
  a.start();
  return { world, ...machines };
}

t.test('a member that is behind applies a change that its own configuration already has', async (t) => {
  const { world, a, b } = await outdated();
  t.strictSame((await Promise.all([a.change({ change: 'throttle' }), world.pass(ALL)]))[0], DONE);
  t.equal(b.config?.copyRate, undefined);
});

t.test('a member that cannot catch up refuses a change that its own configuration already has', async (t) => {
  const { world, a } = await outdated();
  a.isFull = true;
  const [{ said, isRefused }] = await Promise.all([a.change({ change: 'throttle' }), world.pass(ALL)]);
  t.ok(isRefused, said);
});

t.test('a change that the latest configuration already has takes no epoch', async (t) => {
  const { world, machines } = worldOf(3);
  const { a, c } = machines;
  const { epoch } = a.config!;
  world.crash(c);
  t.strictSame((await Promise.all([a.change({ change: 'throttle' }), world.pass(ALL)]))[0], DONE);
  t.equal(a.config?.epoch, epoch);
});

t.test('the remaining members decide when all acceptors are lost', async (t) => {
  const { world, machines } = worldOf(4);
  const gone = ['a', 'b', 'c'] as const;
  for (const name of gone) world.loseDisk(machines[name]);
  const removing = machines.d.change({ change: 'remove', names: gone, acceptLoss: true, force: true });
  await world.pass(ALL);
  t.strictSame(await removing, DONE);
});

t.test('the replacement of a lost acceptor is an acceptor', async (t) => {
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

t.test('a force-removal is rejected if a new node has replaced the member meanwhile', async (t) => {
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
    said: 'a new node has just replaced c and is running',
    isRefused: true,
  });
  t.equal(a.config?.members[2]?.leaving, undefined);
});
