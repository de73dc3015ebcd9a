/** When a run with `--tools` passes, and which trials it makes. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { parseOptions } from '../options.ts';
import { reportOfTools } from '../report.ts';
import { trialSchedule, trialsPerRound } from './schedule.ts';
import type { TrialResult } from './trial.ts';

const OPTIONS = parseOptions(['--tools', 'import,flush', '--seed', '1'])!;
const GOOD: TrialResult = { tool: 'import', outcome: 'succeeded', problems: [] };
const FAILED: TrialResult = { tool: 'flush', outcome: 'failed', problems: [] };

const CASES: [name: string, trials: TrialResult[], lastLine: RegExp, abortReason?: string][] = [
  ['a tool may fail', [GOOD, FAILED], /^ok .*import 1 of 1, flush 0 of 1$/],
  ['all tools fail', [FAILED], /^FAIL .*no tool succeeded/],
  ['no fault began', [{ ...GOOD, outcome: 'ended before the fault' }], /^FAIL .*no tool succeeded/],
  [
    'one tool fails for a round',
    [GOOD, ...Array(trialsPerRound(['flush'])).fill(FAILED)],
    /^FAIL .*flush succeeded under no/,
  ],
  ['keys differ', [{ ...GOOD, problems: ['wrong keys'] }], /^FAIL .*wrong keys$/],
  ['the run is aborted', [GOOD], /^FAIL .*n1 crashed$/, 'n1 crashed'],
];

for (const [name, trials, lastLine, abortReason] of CASES)
  t.matchStrict(reportOfTools({ trials, abortReason }, OPTIONS).lines.at(-1), lastLine, name);

t.test('by default, each tool meets each fault once', async (t) => {
  const schedule = trialSchedule(OPTIONS.tools, new SeededRandom(1));
  const kinds = Array.from({ length: OPTIONS.faults + 1 }, () => {
    const { tool, fault } = schedule.next().value;
    return `${tool} ${fault.description.replace(/n\d/, 'node')} ${fault.msMax}`;
  });
  t.equal(new Set(kinds.slice(0, -1)).size, OPTIONS.faults);
  t.equal(new Set(kinds).size, OPTIONS.faults, 'the next trial begins another round');
});

t.throws(() => parseOptions(['--tools', 'import,purge']), /no tool named "purge"/);
