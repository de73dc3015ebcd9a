/** Defines a suite that runs other suites one after another. */
import { spawn, spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import type { Host } from '../harness/host.ts';
import { helpLine, optionalText, unsaved } from '../harness/options.ts';
import { DATA, JSON_FILE, selection } from '../harness/shared-options.ts';
import { defineSuite } from '../harness/suite.ts';
import { grouped, table } from '../harness/table.ts';

const MAIN = join(import.meta.dirname, '../main.js');

interface Sequence {
  readonly name: string;
  readonly summary: string;
  /** How long the run takes, as a sentence. */
  readonly length: string;
  /** Command lines by name. */
  readonly commands: Readonly<Record<string, string>>;
  /** The name of the command that draws the charts. */
  readonly charted: string;
}

export function defineSequence({ name, summary, length, commands: lines, charted }: Sequence) {
  return defineSuite({
    name,
    summary,
    about: `
Runs the commands below one after another, and prints each report as soon as it is ready. A command that
fails does not stop the others. ${length}
Requires redis-server and etcd on the PATH.`,
    epilogue: ['', 'Commands:', ...Object.entries(lines).map(([name, line]) => helpLine(name, line))],
    options: {
      Run: {
        names: selection('LIST', 'command', Object.keys(lines), 'run only these commands'),
        dataParent: DATA,
      },
      Report: {
        json: { ...JSON_FILE, help: "save each command's outcome as JSON; - for standard output" },
        charts: unsaved(optionalText('charts DIR', 'write the charts to this directory')),
      },
    },

    async run({ names, dataParent, charts, json }, host) {
      const { clock } = host.shell;
      const output = json === '-' ? process.stderr : process.stdout;
      const build = currentCommit();
      const commands = [];
      for (const name of names) {
        host.checkNotInterrupted();
        const line = lines[name]!;
        const args = [...line.split(' '), '--data', dataParent];
        if (name === charted && charts !== undefined) args.push('--charts', charts);
        output.write(`== build ${build}: ${line}\n`);
        const startMs = clock.monotonicMs();
        const hasPassed = await host.scoped(() => runCommand(args, output, host));
        commands.push({ name, hasPassed, seconds: (clock.monotonicMs() - startMs) / 1000 });
        output.write('\n');
      }
      return { build, commands };
    },

    isComplete: ({ commands }) => commands.every(({ hasPassed }) => hasPassed),

    report: ({ build, commands }) =>
      table(commands, [
        [`build ${build}`, ({ name }) => name],
        ['seconds', ({ seconds }) => grouped(seconds)],
        ['outcome', ({ hasPassed }) => (hasPassed ? 'ok' : 'FAILED')],
      ]),
  });
}

/** Each command gets a new process, so that neither its crash nor its heap and compiled code affect the next. */
function runCommand(args: readonly string[], output: NodeJS.WriteStream, host: Host): Promise<boolean> {
  const child = spawn(process.execPath, [MAIN, ...args], { stdio: ['ignore', output, 'inherit'] });
  child.on('error', (error) => host.shell.say(error.message));
  const hasPassed = new Promise<boolean>((resolve) => child.once('close', (code) => resolve(code === 0)));
  host.track({
    async stop() {
      if (!child.killed) child.kill('SIGTERM');
      await hasPassed;
    },
  });
  return hasPassed;
}

function currentCommit(): string {
  const git = spawnSync('git', ['describe', '--always', '--dirty'], { cwd: dirname(MAIN), encoding: 'utf8' });
  return git.status === 0 ? git.stdout.trim() : 'unknown';
}
