/** `npm run torture`: see README.md. Exits with 0 if the run passes, 1 if it fails, and 2 for an invalid command line. */

import { constants } from 'node:os';
import { messageOf } from '../../src/base/errors.ts';
import { measureErrorRates } from './error-rates.ts';
import { type Options, parseOptions, USAGE } from './options.ts';
import { reportOf, reportOfTools } from './report.ts';
import { Run } from './run.ts';
import { ToolRun } from './tools/run.ts';

const options = optionsOrExit();
const run = options.tools.length > 0 ? new ToolRun(options) : new Run(options);
for (const signal of ['SIGINT', 'SIGTERM'] as const)
  process.once(signal, () => void run.close().finally(() => process.exit(128 + constants.signals[signal])));
console.log(options.repeatCommand);
await run.execute();
const { isOk, lines } = run instanceof Run ? reportOf(run, options) : reportOfTools(run, options);
// The error rates are measured without a proxy, so a run with latency or a backup would only repeat them.
const isPlain = run instanceof Run && options.latencyMs === 0 && !options.hasBackup;
const problems = isOk && isPlain ? await checkErrorRates() : [];
console.log([...lines, ...problems].join('\n'));
if (problems.length > 0) console.log(`FAIL torture seed ${options.seed}: ${problems[0]!.split('\n')[0]}`);
process.exitCode = isOk && problems.length === 0 ? 0 : 1;

async function checkErrorRates(): Promise<readonly string[]> {
  const rates = await measureErrorRates(options.kvd, options.nodeOptions);
  console.log(rates.lines.join('\n'));
  return rates.problems;
}

function optionsOrExit(): Options {
  try {
    const parsed = parseOptions(process.argv.slice(2));
    if (parsed !== undefined) return parsed;
    console.log(USAGE);
    return process.exit(0);
  } catch (error) {
    console.error(`${messageOf(error)}\n\n${USAGE}`);
    return process.exit(2);
  }
}
