/** The README's walkthrough and the manual's shell examples work as printed, against the cluster of `npm start`. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { freeBasePort, HOST } from '../process/ports.ts';
import { startProgram } from '../process/program.ts';
import { inLong } from '../support/long.ts';
import { projectRoot } from '../support/project-root.ts';
import { codeBlocks, pagesIn, readPage } from './pages.ts';
import { matchesPage, runOnTerminal, stepsOf } from './transcript.ts';

/** The tests of the gateways run the examples of these pages. */
const TESTED_ELSEWHERE = [
  'cli/docs/http.md',
  'cli/docs/redis.md',
  'cli/docs/metrics.md',
  'cli/docs/monitor.md',
];
const PAGES = pagesIn().filter(
  (page) => !TESTED_ELSEWHERE.includes(page) && stepsOf(readPage(page)).length > 0,
);
const WAIT_FOR_BALANCE = { command: 'kvcli cluster moves --wait', expected: '...\n' };
const NODE_ROW = /^(n\d+) +127\.0\.0\.1:\d+ +(\d+) /gm;

t.test('output matches a page if only numbers and column widths differ', async (t) => {
  const rows: [output: string, page: string, matches: boolean][] = [
    ['n1   alive  0.7 ms\n', 'n1 alive 1m 3s\n', true],
    ['a\nb\nc\n', 'a\n...\n', true],
    ['n1 alive\n', 'n2 alive\n', false],
    ['n1 alive\n', 'n1 faulty\n', false],
    ['a\nb\n', 'a\n', false],
    ['a\n', '', false],
    ['a\nb\n', '...\nc\n', false],
  ];
  for (const [output, page, matches] of rows)
    t.equal(matchesPage(output, page), matches, `${output}|${page}`);
});

for (const page of inLong(PAGES, ['README.md'])) {
  t.test(`the commands of ${page} print what the page shows`, async (t) => {
    const text = readPage(page);
    const { cwd, env, basePort, pids } = await startDevCluster(t);
    const localize = (command: string) =>
      command
        .replace(/\b[78]40\d\b/g, (port) => `${Number(port) - 7400 + basePort}`)
        .replace(/\bPID +#.* (n\d+)$/, (_, name) => pids.get(name) ?? 'no-such-node');
    // Only the README starts with a brand-new cluster, and it shows how to wait for the initial rebalance.
    const steps = [...(page === 'README.md' ? [] : [WAIT_FOR_BALANCE]), ...stepsOf(text)];
    const commands = steps.map(({ command }) => localize(command));
    const results = await runOnTerminal(t, commands, { cwd, env });
    t.equal(results.length, steps.length, 'every command ran');
    for (const [i, { output, exitCode }] of results.entries()) {
      const { command, expected } = steps[i]!;
      // An example may fail on purpose, but then the page must show its whole output.
      const hidesFailure = exitCode !== 0 && /^\.\.\.$/m.test(expected);
      t.ok(matchesPage(output, expected) && !hidesFailure, command, { output, expected, exitCode });
    }
    for (const code of page === 'README.md' ? codeBlocks(text, 'ts') : []) {
      writeFileSync(join(cwd, 'example.mjs'), localize(code));
      const printed = [...code.matchAll(/console\.log\(.*\/\/ (.*)$/gm)]
        .map(([, line]) => `${line}\n`)
        .join('');
      t.equal(execFileSync(process.execPath, ['example.mjs'], { cwd, encoding: 'utf8' }), printed);
    }
  });
}

/** Starts five nodes, and prepares an empty project with `kvcli` on the PATH and the library installed. */
async function startDevCluster(t: Test) {
  const directory = mkdtempSync(join(tmpdir(), 'quoral-docs-'));
  const basePort = await freeBasePort(6);
  const dev = startProgram(t, 'kvd', [
    'dev',
    '--base-port',
    `${basePort}`,
    '--data',
    join(directory, 'data'),
  ]);
  t.teardown(async () => {
    dev.kill('SIGINT');
    await dev.exited;
    rmSync(directory, { recursive: true, force: true });
  });
  const [cwd, bin] = [join(directory, 'project'), join(directory, 'node_modules')];
  for (const folder of [cwd, bin]) mkdirSync(folder);
  symlinkSync(projectRoot(), join(bin, 'quoral'));
  // The README's alias for kvcli is relative to a clone.
  symlinkSync(join(projectRoot(), 'dist'), join(cwd, 'dist'));
  for (const name of ['kvcli', 'kvd']) {
    const program = join(projectRoot(), `dist/cli/${name}.js`);
    writeFileSync(join(bin, name), `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`, {
      mode: 0o755,
    });
  }
  await dev.says(/^Ctrl-C /m);
  const pids = new Map([...dev.stdout.toString().matchAll(NODE_ROW)].map(([, name, pid]) => [name!, pid!]));
  const env = {
    // In a container with a memory limit, the status would have one more line.
    QUORAL_MAX_MEMORY: 'off',
    PATH: `${bin}:${process.env.PATH}`,
    HOME: cwd,
    LANG: 'C.UTF-8',
    TERM: 'xterm',
    QUORAL_HOSTS: `${HOST}:${basePort}`,
  };
  return { cwd, env, basePort, pids };
}
