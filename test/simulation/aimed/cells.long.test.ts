/** The aimed faults: two cells that have found bugs, and in the long form more of those, and two for each step. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { IS_LONG } from '../../support/long.ts';
import { pick } from '../fault.ts';
import { type Cell, cellsMatching } from './cells.ts';
import { PROCEDURES } from './procedures.ts';
import { aimedRuns, runCells } from './report.ts';

const REGRESSIONS = {
  'a resync from a source with an unreadable name loses no write':
    'resync/before/name-killed/source/other-down',
  'a member with an unreadable name finishes its resync': 'resync/before/name-killed/member/all-up',
  ...(IS_LONG && {
    'a move from an owner with an unreadable name loses no write': 'move/copy/name-killed/holder/all-up',
    'a nameless entry is repaired although its record is still in memory':
      'excusal/exclusion/name-running/member/leader-down',
  }),
};

const failuresOf = (runs: Iterable<[Cell, number]>) => runCells(runs, (line) => t.comment(line));

for (const [title, name] of Object.entries(REGRESSIONS))
  t.test(title, async (t) => {
    const cells = cellsMatching(name);
    t.equal(cells.length, 1, 'the cell exists');
    t.strictSame(await failuresOf(aimedRuns([1], cells)), [], 'cells that failed');
  });

const random = new SeededRandom(1);
for (const [procedure, { steps }] of IS_LONG ? Object.entries(PROCEDURES) : [])
  for (const step of Object.keys(steps)) {
    const cells = cellsMatching(`${procedure}/${step}`);
    const [cold, cached] = [pick(cells, random), pick(cells, random)];
    t.test(`damage at the step ${procedure}/${step} loses no write, and heals`, async (t) => {
      const runs = [...aimedRuns([1], [cold]), ...aimedRuns([2], [cached])];
      t.strictSame(await failuresOf(runs), [], 'cells that failed');
    });
  }
