/** `npm run torture` passes on this build, and catches a cluster whose quorums do not overlap. */
// @runsAlone because it judges availability.
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { type ProgramName, run } from '../process/program.ts';
import { inFull, inLong } from '../support/long.ts';
import { longTest } from '../support/long-test.ts';
import { FAULTS_PER_ROUND } from './faults.ts';

const MAIN = join(import.meta.dirname, 'main.js') as ProgramName;
const RUN_MS_MAX = 400_000;

async function torture(t: Test, args: string) {
  const { code, stdout, stderr } = await run(t, MAIN, args.split(' '), { boundMs: RUN_MS_MAX });
  const output = stdout.toString();
  return { code, output, stderr, lastLine: output.trimEnd().split('\n').at(-1)! };
}

const RUNS = [
  // This seed draws mostly short faults.
  `--seed 6 --faults ${FAULTS_PER_ROUND}`,
  // A node joins, and a node leaves.
  ...inLong(['--seed 8 --faults 2 --latency 300ms'], []),
  ...inFull(['--seed 1 --seconds 60', '--seed 1 --seconds 10 --latency 300ms'], []),
];

for (const args of RUNS)
  t.test(`${args} passes`, async (t) => {
    const { code, output, stderr, lastLine } = await torture(t, args);
    if (code !== 0) process.stderr.write(`${output}${stderr}`);
    t.equal(code, 0);
    t.matchStrict(lastLine, /^ok {3}torture seed \d+: /, lastLine);
  });

longTest('R=W=1 is caught', async (t) => {
  // Delayed replication makes reads stale for a second. Under other faults they are stale only if they win a race.
  const args = '--seed 170 --faults 2 --read-quorum 1 --write-quorum 1';
  const { code, output, lastLine } = await torture(t, args);
  t.matchStrict(output, / delay all peer traffic by 1100 ms$/m, 'the seed draws that delay');
  t.equal(code, 1, lastLine);
  t.matchStrict(lastLine, /^FAIL torture seed 170: \S+: not linearizable/);
  t.matchStrict(output, /^History of \S+:$/m, 'the history of the key is printed');
  t.ok(output.includes(`To repeat the schedule: npm run torture -- ${args}\n`), 'and the command');
});
