import t from 'tap';
import { majorityTime } from '../../../src/membership/time/majority-time.ts';

const HOUR = 3_600_000;
const YEAR = 8766 * HOUR;

const TABLE: readonly [what: string, clocks: number[], members: number, common: number | undefined][] = [
  ['alone', [5], 1, 5],
  ['two that agree', [0, HOUR], 2, HOUR],
  ['two that do not', [0, YEAR], 2, undefined],
  ['two of three, the third is in another year', [YEAR, 0, HOUR], 3, HOUR],
  ['two of three, the third is in the past', [YEAR, 0, YEAR + HOUR], 3, YEAR + HOUR],
  ['one of three', [0], 3, undefined],
  ['three in three years', [0, YEAR, 2 * YEAR], 3, undefined],
  ['three of five, hours apart', [9 * HOUR, -9 * HOUR, 0, YEAR, 2 * YEAR], 5, 0],
];

for (const [what, clocks, members, common] of TABLE) {
  t.test(what, async (t) => {
    t.equal(majorityTime(clocks, members), common);
  });
}
