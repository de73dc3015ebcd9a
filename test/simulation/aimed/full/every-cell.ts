/** The whole matrix takes longer than one test file may, so each procedure has its own file. */
import t from 'tap';
import { cellsMatching } from '../cells.ts';
import { PROCEDURES } from '../procedures.ts';
import { aimedRuns, runCells } from '../report.ts';

export function testEveryCell(procedure: string): void {
  for (const step of Object.keys(PROCEDURES[procedure]!.steps))
    t.test(`any damage at the step ${procedure}/${step} loses no write, and heals`, async (t) => {
      const runs = aimedRuns([1], cellsMatching(`${procedure}/${step}`));
      t.strictSame(await runCells(runs, (line) => t.comment(line)), [], 'cells that failed');
    });
}
