import { encodeU64 } from '../../../src/base/bytes.ts';
import { CLOCK_KEY } from '../../../src/storage/keyspace.ts';
import { packTime, timeToWallMs } from '../../../src/version/version.ts';
import type { Scenario } from '../scenario.ts';

const YEAR_MS = 366 * 86_400_000;

export const versionsOfAnotherYear: Scenario = {
  name: 'versions-of-another-year',
  story:
    'Node c once used a clock that was 30 years ahead, and its versions can never decrease. The other nodes do not adopt that time from its messages. They can still overwrite its records, with a higher version.',
  async run(world) {
    const cluster = await world.formed();
    world.crash('c');
    const bound = encodeU64(packTime(cluster.clock.wallMs() + 30 * YEAR_MS));
    cluster.disk('c').edit(CLOCK_KEY, bound);
    await world.restart('c');
    await world.quiet(2000);
    const yearsAhead = (key: string): number => {
      const { time } = cluster.stored('a', key)!.version;
      return Math.floor((timeToWallMs(time) - cluster.clock.wallMs()) / YEAR_MS + 0.5);
    };
    for (const node of ['a', 'b'])
      world.equal(await world.set(node, node, 'v'), 'done', `a write at ${node}`);
    await world.quiet();
    world.equal(['a', 'b'].map(yearsAhead), [0, 0], 'years that these are ahead');
    world.equal(await world.set('c', 'k', 'far'), 'done', 'a write at c');
    await world.quiet();
    world.equal(yearsAhead('k'), 30, 'years that it is ahead');
    await world.set('a', 'k', 'near');
    world.equal(await world.set('a', 'k', 'near'), 'done', 'an update at a, as soon as its clock is stored');
    world.equal(await world.everywhere('k'), { a: 'near', b: 'near', c: 'near' }, 'reads');
  },
};
