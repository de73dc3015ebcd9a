import type { Scenario, World } from '../scenario.ts';

/** How far the clock of the proxy is ahead: no other clock reaches its timestamps. */
const AHEAD_MS = 3_600_000;

/** A clock that stalls gives the same times again when it is started again. */
function stopClock({ cluster }: World, name: string, atMs: number): void {
  cluster.skew(name, atMs - cluster.clock.wallMs());
  cluster.drift(name, -1);
}

function write(world: World, at: string, value: string): Promise<string> {
  return world.set(at, 'k', value, { budgetMs: 300 });
}

const HEIRS = [
  ['p', 'p comes back with an empty disk'],
  ['q', 'p is removed, and q joins in its place'],
] as const;

export const lostNodeIssuesNewVersions: Scenario = {
  name: 'lost-node-issues-new-versions',
  story:
    'A proxy node writes a value that reaches only one replica, then loses its disk and with it the record of the versions that it issued. Its replacement starts at the same clock time but gets a new node number, so its versions differ. Otherwise two values would share a version, and replicas could not order them.',
  async run(world) {
    for (const [heir, how] of HEIRS) {
      const cluster = await world.formed({ delayMs: [0.2, 0.2] });
      const aheadMs = cluster.clock.wallMs() + AHEAD_MS;
      cluster.add('p', { weight: 0 });
      await world.until(cluster.start('p'));
      await cluster.linked();
      await cluster.settled();
      for (const one of ['a', 'p']) for (const other of ['b', 'c']) cluster.cut(one, other);
      stopClock(world, 'p', aheadMs);
      world.equal(await write(world, 'p', 'first'), 'QUORUM_TIMEOUT?', 'a write at p, which reaches a only');
      world.equal(world.disks('k'), { a: 'first', b: '', c: '', p: '' }, 'on the disks');
      cluster.loseDisk('p');
      await cluster.run(9000);
      if (heir === 'q') {
        world.equal(await cluster.change('b', 'remove', { name: 'p' }), 'done', 'the removal of p');
        cluster.add('q', { weight: 0, join: ['b:7400'] });
      }
      cluster.heal();
      cluster.isolate('a');
      stopClock(world, heir, aheadMs);
      await world.until(cluster.start(heir));
      world.note(how);
      await cluster.run(1000);
      world.equal(await write(world, heir, 'second'), 'done', `a write at ${heir}`);
      cluster.heal();
      await cluster.linked();
      world.equal(await world.get('a', 'k'), 'second', 'a read at a');
      world.equal(await world.get('b', 'k', { quorum: 3 }), 'second', 'a read from all');
    }
  },
};
