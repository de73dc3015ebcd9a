/** A search that skips parts of its cells replies like one that tests every member in them, as a search with ANY does. */
import assert from 'node:assert/strict';
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { CommandRunner } from '../collections/command-runner.ts';

const MEMBERS = 1000;
const SEARCHES = 12;
const LATITUDE_MAX = 85.05112878;

for (const [name, longitude, latitude, degrees] of [
  ['a room', 0, 0, 0.0001],
  ['a city', 13.4, 52.5, 0.2],
  ['the date line', 180, -40, 3],
  ['the Arctic', 170, 80, 20],
  ['the world', 0, 0, 180],
] as const)
  t.test(name, async () => {
    const random = new SeededRandom(1);
    // Few distinct positions make many ties.
    const offset = () => (degrees * (random.below(41) - 20)) / 20;
    const position = (): string[] => {
      const [east, north] = [longitude + offset(), latitude + offset() / 2];
      return [east > 180 ? east - 360 : east, Math.max(-LATITUDE_MAX, Math.min(LATITUDE_MAX, north))].map(
        String,
      );
    };
    const length = () => String(degrees * (20 + random.below(100)));
    const runner = new CommandRunner(2048);
    runner.run([
      'geoadd',
      'g',
      ...Array.from({ length: MEMBERS }, (_, i) => [...position(), `m${i}`]).flat(),
    ]);
    assert.equal(runner.run(['zcard', 'g']), `:${MEMBERS}\r\n`);
    for (let i = 0; i < SEARCHES; i++) {
      const shape = i % 3 === 0 ? ['bybox', length(), length()] : ['byradius', length()];
      const words = ['geosearch', 'g', 'fromlonlat', ...position(), ...shape, 'km'];
      const found = (options: string) => runner.strings([...words, ...options.split(' ')]);
      const [order, count] = [i % 4 === 0 ? 'desc' : 'asc', 1 + random.below(30)];
      assert.deepEqual(
        [runner.strings(words), found(`${order} count ${count}`)],
        [found(`count ${MEMBERS} any`), found(`${order} count ${MEMBERS} any`).slice(0, count)],
        words.join(' '),
      );
    }
  });
