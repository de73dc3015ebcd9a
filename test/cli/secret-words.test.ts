/** Passwords stay out of kvcli's history and its error messages. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'tap';
import { History } from '../../cli/prompt/history.ts';
import { kvcli } from './kvcli-run.ts';

test('the history file omits lines that may hold a password', async (t) => {
  const secret = [
    'AUTH hunter2',
    'redis --resp3 "auth" app hunter2',
    'hello 3 AUTH app hunter2',
    '--json acl setuser app on >hunter2',
    'acl setusr app >hunter2',
    'CONFIG SET requirepass hunter2',
    'user add app hunter2',
    '-r 2 user add app hunter2',
    'user passwd app hunter2',
    '-h quorals://app:hunter2@a get k',
    'set url redis://:hunter2@a',
    'get k --password=hunter2',
    'export x --target-password hunter2',
    'import x --source-pass=hunter2',
    `redis 'auth hunter2`,
  ];
  const harmless = [
    'get auth:7',
    'user list',
    'export x --target-password-file pw',
    'set user ada@example.com',
    'acl whoami',
    'set url https://a/b',
  ];
  const path = join(t.testdir(), 'history');
  const history = new History(path, (problem) => t.fail(problem));
  for (const line of [...secret, ...harmless]) await history.add(line);
  t.equal(await readFile(path, 'utf8'), `${harmless.join('\n')}\n`);
});

test('usage errors do not repeat a password', async (t) => {
  const cases = [
    ['-h', 'quorals://app:hunter2', 'get', 'k'],
    ['-h', 'app:hunter2@a', 'get', 'k'],
    ['quorals://app:hunter2@a', 'get', 'k'],
    ['quorals://app:hunter2'],
    ['--url=quorals://app:hunter2@a', 'get', 'k'],
    ['--password=hunter2', 'get', 'k'],
    ['export', 'redis://a', '--target-password=hunter2'],
    ['import', 'redis://a', "--source-pasword=a'\nhunter2"],
    ['--timeout', '--target-password=hunter2', 'get', 'k'],
    ['-ahunter2', 'get', 'k'],
    ['--user', 'app:hunter2', 'get', 'k'],
    ['user', 'add', 'app', 'hunter2'],
    ['redis', 'AUTH', 'hunter2\ufffd'],
  ];
  for (const args of cases) {
    const { exitCode, output } = await kvcli(args);
    t.strictSame([exitCode, output.notes.length], [2, 1], args.join(' '));
    t.notOk(output.notes.join().includes('hunter2'), output.notes.join());
  }
});

test('incomplete credentials are usage errors, but only for commands that connect', async (t) => {
  const env = { QUORAL_USER: 'app' };
  const said = async (...args: string[]) => (await kvcli(args)).output.notes.join();
  t.matchStrict(
    (await kvcli(['get', 'k'], { env })).output.notes.join(),
    /--password-file FILE, or set \$QUORAL_PASSWORD/,
  );
  t.equal((await kvcli(['secret', 'new'], { env })).exitCode, 0);
  const empty = join(t.testdir({ empty: '' }), 'empty');
  t.matchStrict(await said('--password-file', empty, 'get', 'k'), /it is empty/);
  t.matchStrict(await said('--tls-ca', empty, 'get', 'k'), /contains no certificate/);
  t.matchStrict(await said('--tls-cert', empty, 'get', 'k'), /must be given together/);
  t.matchStrict(
    await said('user', 'add', 'a', '--role', 'admin', '--keys', 'a*'),
    /cannot restrict an admin/,
  );
});
