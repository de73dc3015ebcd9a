/** Loading and reloading credentials from real files. The test runs each poll itself. */
import { execFileSync } from 'node:child_process';
import { renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { CredentialFiles } from '../../src/os/credential-files.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { LogFields } from '../../src/ports/log.ts';
import { until } from '../process/program.ts';
import { OTHER_SECRET, SECRET } from '../support/peer-login.ts';

async function setUp(t: Test) {
  const directory = await mkdtemp(join(tmpdir(), 'quoral-'));
  t.teardown(() => rm(directory, { recursive: true }));
  const timers = new Set<() => void>();
  const clock: Clock = {
    wallMs: () => 0,
    monotonicMs: () => 0,
    defer() {},
    setTimer(_, callback) {
      timers.add(callback);
      return { timer: callback };
    },
    clearTimer: ({ timer }) => void timers.delete(timer as () => void),
  };
  const lines: string[] = [];
  const write = (message: string, fields?: LogFields) =>
    void lines.push(`${message} ${JSON.stringify(fields)}`);
  const log = { level: 'info' as const, debug: write, info: write, warn: write, audit: write, error: write };
  return {
    directory,
    path: join(directory, 'secret'),
    lines,
    timers,
    async open(clusterSecretFile: string, passwordFile = '') {
      const files = new CredentialFiles({ clusterSecretFile, passwordFile }, clock, log);
      await files.open();
      return files;
    },
    async poll(times: number) {
      for (let i = 0; i < times; i++) {
        const due = [...timers];
        timers.clear();
        for (const callback of due) callback();
        await until('the poll is done', () => timers.size === due.length);
      }
    },
  };
}

const texts = (entries: readonly Uint8Array[]) => entries.map((entry) => Buffer.from(entry).toString());

t.test('an unusable file fails the start with its path and the cause', async (t) => {
  const { directory, path, open } = await setUp(t);
  await t.rejects(open(path), { message: `cannot use the cluster secret file ${path}: it does not exist` });
  await t.rejects(open('the-secret+itself/by-mistake'), {
    message: /^the cluster secret file does not exist: pass the path/,
  });
  await t.rejects(open(directory), { message: /it is a directory/ });
  writeFileSync(path, 'x'.repeat(100_000));
  await t.rejects(open(path), { message: /more than 4096 bytes/ });
  writeFileSync(path, SECRET);
  writeFileSync(`${path}.pw`, '\n');
  await t.rejects(open(path, `${path}.pw`), { message: /password file .*: it is empty/ });
  await t.rejects(open('', path), { message: /--password-file needs --cluster-secret-file/ });
});

t.test('a file is reloaded after a write, a rename and a swapped link', async (t) => {
  const { path, open, poll, lines, timers } = await setUp(t);
  writeFileSync(path, SECRET);
  const files = await open(path);
  await poll(2);
  t.strictSame(lines, []);
  writeFileSync(path, `${SECRET}\n${OTHER_SECRET}\n`);
  await poll(2);
  t.strictSame(texts(files.clusterSecrets), [SECRET, OTHER_SECRET]);
  for (const [i, secret] of [OTHER_SECRET, SECRET].entries()) {
    writeFileSync(`${path}.${i}`, secret);
    symlinkSync(`${path}.${i}`, `${path}.new`);
    renameSync(`${path}.new`, path);
    await poll(2);
    t.strictSame(texts(files.clusterSecrets), [secret]);
  }
  t.equal(lines.length, 3);
  t.notOk(lines.some((line) => line.includes(SECRET) || line.includes(OTHER_SECRET)));
  files.close();
  t.equal(timers.size, 0);
});

t.test('a broken or half-written file keeps the old entries', async (t) => {
  const { path, open, poll, lines } = await setUp(t);
  const passwordFile = `${path}.pw`;
  writeFileSync(path, SECRET);
  writeFileSync(passwordFile, 'old');
  const files = await open(path, passwordFile);
  writeFileSync(passwordFile, '');
  await poll(4);
  rmSync(passwordFile);
  await poll(4);
  t.equal(lines.length, 2, 'each problem is logged once');
  t.matchStrict(lines, [/keeping the previous password.*is empty/, /does not exist/]);
  writeFileSync(passwordFile, 'n');
  await poll(1);
  t.strictSame(texts(files.passwords), ['old']);
  writeFileSync(passwordFile, 'new');
  await poll(2);
  t.strictSame(texts(files.passwords), ['new']);
});

t.test('a pipe is read once', async (t) => {
  const { path, open, timers } = await setUp(t);
  execFileSync('mkfifo', [path]);
  const [files] = await Promise.all([open(path), writeFile(path, SECRET)]);
  t.strictSame(texts(files.clusterSecrets), [SECRET]);
  t.equal(timers.size, 0);
});
