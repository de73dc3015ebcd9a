/** `npm run torture`: see README.md. Exits with 0 if the run passes, 1 if it fails, and 2 for an invalid command line. */
import { constants } from 'node:os';
import { messageOf } from '../../src/base/errors.js';
import { type Options, parseOptions, USAGE } from './options.js';
import { reportOf } from './report.js';
import { Run } from './run.js';

const options = optionsOrExit();
const run = new Run(options);
for (const signal of ['SIGINT', 'SIGTERM'] as const)
  process.once(signal, () => void run.close().finally(() => process.exit(128 + constants.signals[signal])));
console.log(options.repeatCommand);
await run.execute();
const { isOk, lines } = reportOf(run, options);
console.log(lines.join('\n'));
process.exitCode = isOk ? 0 : 1;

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
