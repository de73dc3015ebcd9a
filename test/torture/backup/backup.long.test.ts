/** `--backup` passes on this build, and catches replicas that forget changes. */
// @runsAlone because it judges availability.
import { join } from 'node:path';
import t from 'tap';
import type { ProgramName } from '../../process/program.ts';
import { FAULTS_PER_ROUND } from '../faults.ts';
import { type Options, parseOptions } from '../options.ts';
import { reportOf } from '../report.ts';
import { Run } from '../run.ts';

const PLANTED = join(import.meta.dirname, 'planted-kvd.js') as ProgramName;

async function outputOf(faults: number, planted?: Pick<Options, 'kvd'>): Promise<string> {
  const options = { ...parseOptions(`--backup --seed 6 --faults ${faults}`.split(' '))!, ...planted };
  const run = new Run(options);
  await run.execute();
  return reportOf(run, options).lines.join('\n');
}

t.test('under every kind of fault, each moment is a point in time', async (t) => {
  t.matchStrict(await outputOf(FAULTS_PER_ROUND), /^ok {3}torture seed .* [1-9]\d* kills of kvcli$/);
});

t.test('planted: the end of an increment clears the notes from after its cut', async (t) => {
  const output = await outputOf(1, { kvd: PLANTED });
  t.matchStrict(output, /^FAIL torture seed 6: the moment \S+ lacks a write of ledger:/m);
});
