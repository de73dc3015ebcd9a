/** `--tools` catches an import whose first attempts take effect after its exit, and passes the real import under the same fault. */
import { join } from 'node:path';
import t from 'tap';
import { testWith } from '../../clients/tools.ts';
import { parseOptions } from '../options.ts';
import { reportOfTools } from '../report.ts';
import { ToolRun } from './run.ts';

const PLANTED = join(import.meta.dirname, 'planted-kvcli.js');
/** Each seed holds the requests to a node, and then pauses one. Timing is real, so one run may miss the bug. */
const SEEDS = [3, 7, 123, 124, 196];
const LATE_WRITES = /^import-follow .*: after healing, wrong keys in cluster/m;

async function outputOf(seed: number, faults: number, kvcli?: string): Promise<string> {
  const options = parseOptions(`--tools import-follow --seed ${seed} --faults ${faults}`.split(' '))!;
  const log: string[] = [];
  const run = new ToolRun(options, kvcli);
  await run.execute((text) => log.push(text));
  return [...log, ...reportOfTools(run, options).lines].join('\n');
}

await testWith(t, ['redis-server'], 'planted: an import repeats an indeterminate write', async (t) => {
  let output = '';
  for (const seed of SEEDS) {
    output = await outputOf(seed, 2, PLANTED);
    if (LATE_WRITES.test(output)) break;
  }
  t.matchStrict(output, LATE_WRITES);
  t.matchStrict(output, /^FAIL torture seed /m);
});

await testWith(t, ['redis-server'], 'without the bug, both sides agree', async (t) => {
  t.matchStrict(await outputOf(SEEDS[0]!, 3), /^ok {3}torture seed /m);
});
