/** Runs beyond the tolerated faults, with the seeds of `beyond.txt`. */
import t from 'tap';
import { coveringSeeds } from '../support/covering-seeds.ts';
import { IS_LONG } from '../support/long.ts';
import { sampledSeeds } from '../support/seeds.ts';
import { type BeyondTotals, checkedShare, runBeyondSeeds } from './beyond/report.ts';

const FAULTS = [
  'corrupt-record',
  'damaged-file',
  'down',
  'early-kill',
  'early-reboot',
  'failed-writes',
  'missing-file',
  'partition',
  'power',
  'rollback-declared',
  'rollback-one-member',
  'rollback-rebooted',
  'rollback-running',
  'rollback-same-boot',
  'rollback-stopped',
  'wipe',
  'witness-restart',
];
const CHECKED_SHARE_MIN = 2 / 3;
const CHECKED_PER_RUN_MIN = 10;

function isCovered({ faults, reads }: BeyondTotals): boolean {
  return !IS_LONG || (reads.stale > 0 && FAULTS.every((fault) => faults.has(fault)));
}

t.test('fixed seeds return the right value or an error, apart from the stated exceptions', async (t) => {
  const seeds = sampledSeeds('beyond');
  const { failed, reads, faults } = await runBeyondSeeds(
    (totals) => coveringSeeds(seeds, () => isCovered(totals)),
    (line) => t.comment(line),
  );
  t.strictSame(failed, [], 'seeds that failed');
  t.ok(reads.checked >= CHECKED_PER_RUN_MIN * seeds.length, `${reads.checked} values were checked`);
  t.ok(checkedShare(reads) >= CHECKED_SHARE_MIN, 'most values were checked rather than excused');
  if (!IS_LONG) return;
  t.strictSame([...faults.keys()].sort(), FAULTS, 'every kind of fault strikes');
  t.ok(reads.stale > 0, 'some losses destroy a write, and the run continues');
});
