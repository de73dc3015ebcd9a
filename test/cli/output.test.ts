/** What becomes of an output that cannot be written. */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { StreamOutput } from '../../cli/output/output.ts';
import { projectRoot } from '../support/project-root.ts';
import { skip } from '../support/skip.ts';

const KVCLI = join(projectRoot(), 'dist/cli/kvcli.js');

t.test('output to a full disk fails with one message', async (t) => {
  if (!existsSync('/dev/full')) {
    skip(t, 'needs /dev/full');
    return;
  }
  const full = openSync('/dev/full', 'w');
  const { status, stderr } = spawnSync(process.execPath, [KVCLI, '--help'], {
    stdio: ['ignore', full, 'pipe'],
  });
  t.equal(status, 2);
  t.equal(String(stderr), 'kvcli: cannot write standard output: no space left on device\n');
});

t.test('output to a file fails if the last write is cut short', async (t) => {
  const script = 'ulimit -f 1; "$0" "$1" get --help > "$2"';
  const { status, stderr } = spawnSync('sh', [
    '-c',
    script,
    process.execPath,
    KVCLI,
    join(t.testdir(), 'out'),
  ]);
  t.equal(status, 2);
  t.matchStrict(String(stderr), /^kvcli: cannot write standard output: /);
});

t.test('kvcli exits quietly if the reader has closed the pipe', async (t) => {
  const kvcli = spawn(process.execPath, [KVCLI, '--help']);
  kvcli.stdout.destroy();
  const [stderr, [code]] = await Promise.all([text(kvcli.stderr), once(kvcli, 'close')]);
  t.strictSame([code, stderr], [0, '']);
});

t.test('a terminal of unknown size has room for a table', async (t) => {
  const cases: [columns: number, expected: number][] = [
    [0, 80],
    [120, 120],
  ];
  for (const [columns, expected] of cases) {
    const terminal = Object.assign(new PassThrough(), { isTTY: true, columns });
    t.equal(new StreamOutput(terminal, terminal, {}).columns, expected);
  }
});

t.test('redirected standard error has no raw control characters', async (t) => {
  const errors = new PassThrough();
  new StreamOutput(new PassThrough(), errors, {}).note(JSON.stringify('\u009b2J'));
  t.equal(String(await once(errors, 'data')), '"\\u009b2J"\n');
});

t.test('unread lines on standard error are dropped beyond a limit', async (t) => {
  const unread = new PassThrough();
  const output = new StreamOutput(new PassThrough(), unread, {});
  for (let i = 0; i < 5000; i++) output.note('x'.repeat(999));
  t.ok(unread.writableLength < 2_000_000, `${unread.writableLength} bytes`);
  let notes = '';
  unread.on('data', (chunk) => (notes += chunk));
  while (unread.writableLength > 0) await new Promise((resolve) => setImmediate(resolve));
  output.note('the last one');
  await new Promise((resolve) => setImmediate(resolve));
  const [said, last] = notes.trim().split('\n').slice(-2);
  t.matchStrict(said, /^\d+ lines were dropped because standard error was not being read$/);
  t.equal(Number.parseInt(said!, 10) + notes.split('\n').length - 3, 5000);
  t.equal(last, 'the last one');
});
