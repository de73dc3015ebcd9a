/** `--tools` catches an import whose first attempts take effect after its exit, and passes the real import under the same fault. */
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { testWith } from '../../clients/tools.js';
import { parseOptions } from '../options.js';
import { reportOfTools } from '../report.js';
import { ToolRun } from './run.js';

const PLANTED = fileURLToPath(new URL('planted-kvcli.js', import.meta.url));
/** This seed holds the requests to a node, and then pauses one. */
const OPTIONS = parseOptions('--tools import-follow --seed 3 --faults 2'.split(' '))!;

async function outputOf(kvcli?: string): Promise<string> {
  const log: string[] = [];
  const run = new ToolRun(OPTIONS, kvcli);
  await run.execute((text) => log.push(text));
  return [...log, ...reportOfTools(run, OPTIONS).lines].join('\n');
}

await testWith(t, ['redis-server'], 'planted: an import repeats an indeterminate write', async (t) => {
  const output = await outputOf(PLANTED);
  t.matchStrict(output, /^import-follow .*: after healing, wrong keys in cluster/m);
  t.matchStrict(output, /^FAIL torture seed 3: /m);
});

await testWith(t, ['redis-server'], 'without the bug, both sides agree', async (t) => {
  t.matchStrict(await outputOf(), /^ok {3}torture seed 3: /m);
});
