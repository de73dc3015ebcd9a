/**
 * `npm run bench`. The report goes to standard output, and progress and errors to standard error. The exit code is 1 if a run
 * failed or is incomplete, and 2 for an invalid command line.
 */
import { writeFile } from 'node:fs/promises';
import { adviceOnAccess } from '../cli/output/access-advice.ts';
import { mayHoldSecret, redactedMessage } from '../cli/secret-words.ts';
import { KvError, messageOf } from '../src/base/errors.ts';
import { currentEnvironment } from './harness/environment.ts';
import { Host } from './harness/host.ts';
import { systemShell } from './harness/shell.ts';
import type { CommandOutput } from './harness/suite.ts';
import { dispatch } from './suites/commands.ts';

const EXIT_FAILED = 1;
const EXIT_USAGE = 2;
const EXIT_INTERRUPTED = 130;

async function publish({ lines, result, json }: CommandOutput): Promise<void> {
  // Standard output must stay valid JSON.
  (json === '-' ? process.stderr : process.stdout).write(`${lines.join('\n')}\n`);
  if (json === undefined || result === undefined) return;
  const saved = `${JSON.stringify(result, undefined, 2)}\n`;
  if (json === '-') process.stdout.write(saved);
  else await writeFile(json, saved);
}

const commandLine = process.argv.slice(2);
if (mayHoldSecret(commandLine)) process.title = 'quoral-bench';
const shell = systemShell();
const host = new Host(shell, currentEnvironment(commandLine, shell));
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.once(signal, () => {
    shell.say(`${signal}: stopping`);
    host.interrupt().finally(() => process.exit(EXIT_INTERRUPTED));
  });
}
try {
  const output = await dispatch(commandLine, host);
  await publish(output);
  process.exitCode = output.isComplete ? 0 : EXIT_FAILED;
} catch (error) {
  const advice = error instanceof KvError ? adviceOnAccess(error) : undefined;
  const message = redactedMessage(messageOf(error), commandLine);
  process.stderr.write(`bench: ${message}${advice === undefined ? '' : `; ${advice}`}\n`);
  const isUsage = error instanceof KvError && error.code === 'BAD_REQUEST';
  if (isUsage) process.stderr.write('see npm run bench -- --help\n');
  process.exitCode = isUsage ? EXIT_USAGE : EXIT_FAILED;
}
