import type { Scenario } from '../scenario.ts';

const YEAR_MS = 366 * 86_400_000;

export const clockOfAnotherYear: Scenario = {
  name: 'clock-of-another-year',
  story:
    'Node c restarts with its clock 60 years ahead, while the other two nodes agree on the time. Node c uses their time: it does not expire keys early, and the keys that it writes expire on schedule.',
  async run(world) {
    const cluster = await world.formed();
    world.equal(await world.set('a', 'k', 'v', { ttlMs: 3_600_000 }), 'done', 'a write for an hour');
    world.crash('c');
    cluster.skew('c', 60 * YEAR_MS);
    await world.restart('c');
    world.equal(await world.get('c', 'k'), 'v', 'a read at c');
    world.equal(await world.set('c', 'other', 'v', { ttlMs: 60_000 }), 'done', 'a write at c for a minute');
    world.equal(await world.everywhere('other'), { a: 'v', b: 'v', c: 'v' }, 'reads of it');
    await cluster.run(60_000);
    world.equal(await world.everywhere('other'), { a: 'absent', b: 'absent', c: 'absent' }, 'a minute later');
  },
};
