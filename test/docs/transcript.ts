/** Runs a page's `console` blocks in a shell on a pseudo-terminal, and compares the output with the page's. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import type { Test } from 'tap';
import { codeBlocks } from './pages.ts';

const CURSOR_TO_LINE_START = '\x1b[1G';

export interface Step {
  readonly command: string;
  readonly expected: string;
}

export interface StepResult {
  readonly output: string;
  readonly exitCode: number;
}

/** The commands after a `$ ` prompt, each with the lines that follow it. */
export function stepsOf(page: string): Step[] {
  return codeBlocks(page, 'console').flatMap((block) =>
    block
      .split(/^\$ /m)
      .slice(1)
      .map((step) => {
        const end = step.indexOf('\n');
        return { command: step.slice(0, end), expected: step.slice(end + 1) };
      }),
  );
}

/** Runs the commands in one shell. `kvcli` prints differently on a terminal, and that is what a reader of the page sees. */
export async function runOnTerminal(
  t: Test,
  commands: readonly string[],
  options: { cwd: string; env: NodeJS.ProcessEnv },
): Promise<StepResult[]> {
  const script = commands.map((command) => `${command}\nstatus=$?; echo "<exit $status>"; (exit $status)`);
  writeFileSync(
    join(options.cwd, '.steps'),
    `shopt -s expand_aliases\nstty cols 160 rows 60\n${script.join('\n')}\n`,
  );
  const args =
    process.platform === 'linux'
      ? ['-qc', 'bash .steps', '/dev/null']
      : ['-q', '/dev/null', 'bash', '.steps'];
  const shell = spawn('script', args, { ...options, stdio: ['pipe', 'pipe', 'inherit'] });
  t.teardown(() => void shell.kill());
  const chunks: Buffer[] = [];
  shell.stdout.on('data', (chunk) => chunks.push(chunk));
  await once(shell, 'close');
  const lines = Buffer.concat(chunks)
    .toString()
    .split(/\r+\n?/);
  // A progress bar overwrites its line.
  const text = lines
    .map((line) => stripVTControlCharacters(line.split(CURSOR_TO_LINE_START).at(-1)!))
    .join('\n');
  return [...text.matchAll(/(.*?)<exit (\d+)>\n/gs)].map(([, output, code]) => ({
    output: output!,
    exitCode: Number(code),
  }));
}

/** Numbers, durations, hashes and column widths may differ from the page, and a line `...` stands for any lines. */
export function matchesPage(output: string, expected: string): boolean {
  const pattern = normalizedLines(expected)
    .map((line) => (line === '...' ? '(?:.*\n)*' : `${line.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')}\n`))
    .join('');
  return new RegExp(`^${pattern}$`).test(
    normalizedLines(output)
      .map((line) => `${line}\n`)
      .join(''),
  );
}

function normalizedLines(text: string): string[] {
  return text
    .replace(/\b[0-9a-f]{8,}\b/g, '0')
    .replace(/(?<![a-z\d])[-+]?\d+(?:[.,]\d+)*(?: ?(?:ms|s|m|h|d)\b)?/g, '0')
    .replace(/0(?: 0)+/g, '0')
    .split('\n')
    .map((line) => line.trim().replace(/ +/g, ' '))
    .filter((line) => line !== '');
}
