/** The log of a process whose standard error is unread or unwritable. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { jsonLog } from '../../src/os/console-log.ts';
import { until } from '../process/program.ts';
import { skip } from '../support/skip.ts';

const MODULE = new URL('../../src/os/console-log.js', import.meta.url).href;
const PROGRAM = `
  import { consoleLog } from ${JSON.stringify(MODULE)};
  const log = consoleLog('n1', 'info');
  for (let i = 0; i < 5000; i++) log.info('x'.repeat(1000));
  console.log('goes on');
  process.stdin.on('data', () => {
    log.info('after that');
    setTimeout(() => process.exit(0), 100);
  });
`;

function start() {
  const child = spawn(process.execPath, ['--input-type=module', '-e', PROGRAM], { stdio: 'pipe' });
  child.stderr.pause();
  return child;
}

t.test('a log that is not a terminal has no raw control characters either', async (t) => {
  const lines: string[] = [];
  jsonLog('n1', 'info', { write: (line) => lines.push(line) }).info('denied', { key: '\u009b2J' });
  t.matchStrict(lines, [/"key":"\\u009b2J"/]);
});

t.test('an unread log does not block the process, and reports the dropped lines', async (t) => {
  const child = start();
  t.equal(String((await once(child.stdout, 'data'))[0]), 'goes on\n');
  let log = '';
  child.stderr.on('data', (chunk) => (log += chunk)).resume();
  while (log.length < 1_000_000) await new Promise((resolve) => setTimeout(resolve, 10));
  child.stdin.write('go on');
  await once(child, 'close');
  const lines = log.trim().split('\n');
  const { msg, count } = JSON.parse(lines.at(-2)!);
  t.matchStrict(msg, /log lines were dropped/);
  t.equal(count + lines.length - 2, 5000);
  t.matchStrict(JSON.parse(lines.at(-1)!), {
    level: 'info',
    time: /^\d{4}-\d\d-\d\dT[\d:.]+Z$/,
    msg: 'after that',
  });
});

t.test('a closed log reader does not end the process', async (t) => {
  const child = start();
  child.stderr.destroy();
  t.equal(String((await once(child.stdout, 'data'))[0]), 'goes on\n');
  child.stdin.write('go on');
  t.strictSame(await once(child, 'close'), [0, null]);
});

t.test('a log on a full disk does not end the process', async (t) => {
  if (!existsSync('/dev/full')) {
    skip(t, 'needs /dev/full');
    return;
  }
  const child = spawn(process.execPath, ['--input-type=module', '-e', PROGRAM], {
    stdio: ['pipe', 'pipe', openSync('/dev/full', 'w')],
  });
  t.equal(String((await once(child.stdout!, 'data'))[0]), 'goes on\n');
  child.stdin!.write('go on');
  t.strictSame(await once(child, 'close'), [0, null]);
});

t.test('a terminal that was stopped with Ctrl-S stops no program', async (t) => {
  if (process.platform !== 'linux') {
    skip(t, 'needs the "script" of Linux');
    return;
  }
  const directory = t.testdir({});
  const [program, output] = [join(directory, 'program.mjs'), join(directory, 'output')];
  writeFileSync(program, PROGRAM);
  // It gives the command a terminal, and passes on what comes there as long as it is read.
  const command = `"${process.execPath}" "${program}" > "${output}"`;
  const child = spawn('script', ['-qfc', command, '/dev/null'], { stdio: ['pipe', 'pipe', 'inherit'] });
  t.teardown(() => child.kill('SIGKILL'));
  child.stdout.pause();
  await until('the program goes on', () => readFileSync(output, 'utf8') === 'goes on\n', 20_000);
  child.stdout.resume();
  child.stdin.write('go on\n');
  t.strictSame(await once(child, 'close'), [0, null]);
});
