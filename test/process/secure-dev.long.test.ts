/** `kvd dev --secure`, and the library, kvcli and the benchmark as its clients. */
import { spawnSync } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { connect } from '../../src/client/index.ts';
import { freeBasePort, freePorts, HOST } from './ports.ts';
import { type Program, run, startProgram, until } from './program.ts';

const BENCH = join(import.meta.dirname, '../../bench/main.js') as `/${string}`;
const PATIENT = { timeoutMs: 10_000, connectTimeoutMs: 10_000 };

// The space checks the quoting of the printed commands.
const data = await mkdtemp(join(tmpdir(), 'quoral secure-'));
const basePort = await freeBasePort(4);
const host = `${HOST}:${basePort}`;
const fileOf = (name: string) => join(data, 'secure', name);
const TLS = ['-h', host, '--timeout', '10s', '--tls-ca', fileOf('ca.pem')];
const ADMIN = [...TLS, '--password-file', fileOf('password')];

async function startDev(t: Test): Promise<Program> {
  const dev = startProgram(t, 'kvd', [
    'dev',
    '--secure',
    '--nodes',
    '3',
    '--base-port',
    `${basePort}`,
    '--data',
    data,
  ]);
  await dev.says(/^Ctrl-C stops all nodes/m);
  return dev;
}

async function kvcli(t: Test, args: readonly string[], input = '') {
  const { code, stdout, stderr } = await run(t, 'kvcli', args, { input });
  return { code, stdout: stdout.toString(), stderr };
}

t.teardown(() => rm(data, { recursive: true, force: true, maxRetries: 10 }));
const dev = await startDev(t);
const banner = dev.stdout.toString();
const password = (await readFile(fileOf('password'), 'utf8')).trim();
const tls = { ca: await readFile(fileOf('ca.pem')) };

/** The code with which a login fails, or OK. */
async function login(username: string, secret: string): Promise<string> {
  try {
    await (await connect(host, { ...PATIENT, tls, username, password: secret })).close();
    return 'OK';
  } catch (error) {
    return String((error as { code?: string }).code);
  }
}

await t.test('the files are private, and the printed commands work', async (t) => {
  const names = await readdir(join(data, 'secure'));
  const modes = await Promise.all(names.map(async (name) => (await stat(fileOf(name))).mode & 0o777));
  t.strictSame(modes, [0o600, 0o600, 0o600, 0o600, 0o600]);
  t.notOk(`${banner}${dev.stderr}`.includes(password));
  const shell = (pattern: string) => {
    const lines = banner.match(new RegExp(`^  (alias |${pattern}).*$`, 'gm'))!;
    return spawnSync('sh', { cwd: tmpdir(), input: lines.join('\n'), encoding: 'utf8' });
  };
  t.matchStrict(shell('kvcli ').stdout, /^hello\n?n1 at /);
  const has = (program: string) => spawnSync(program, ['--version']).status === 0;
  if (has('curl') && banner.includes('curl')) t.equal(shell('curl').stdout, 'hello');
  if (has('redis-cli')) t.equal(shell('REDISCLI_AUTH').stdout, 'hello\n');
  const entry = JSON.stringify(new URL('../../src/client/index.js', import.meta.url).href);
  const input = /^ {2}import .*kv\.close\(\);$/ms.exec(banner)![0].replace('"quoral"', entry);
  t.equal(
    spawnSync(process.execPath, ['--input-type=module'], { input, encoding: 'utf8' }).stdout,
    'hello\n',
  );
});

await t.test("kvcli's errors say what to pass", async (t) => {
  const wrong = ['--password-file', fileOf('cluster.secret')];
  for (const command of [
    ['get', 'k'],
    ['redis', 'GET', 'k'],
  ]) {
    const said = async (...args: string[]) => (await kvcli(t, [...args, ...command])).stderr;
    t.matchStrict(await said('-h', host), /pass --tls-ca FILE/);
    t.matchStrict(await said('-h', host, '--tls'), /with --tls-ca FILE/);
    t.matchStrict(await said(...TLS), /(AUTH_REQUIRED|NOAUTH).*pass --password-file FILE/s);
    t.matchStrict(await said(...TLS, ...wrong), /AUTH_FAILED.*check --user/);
  }
});

await t.test(
  'a URL and the environment work for piped commands, including those that ask each member',
  async (t) => {
    const input = 'get greeting\nredis ACL WHOAMI\nhealth --wait 60s\n';
    const expected = { code: 0, stdout: 'hello\ndefault\n3 of 3 members serving\n', stderr: '' };
    const ca = `--tls-ca=${fileOf('ca.pem')}`;
    t.strictSame(await kvcli(t, ['-h', `quorals://:${password}@${host}`, ca, '--tls'], input), expected);
    const env = { QUORAL_HOSTS: `quorals://${host}`, QUORAL_USER: 'default', QUORAL_PASSWORD: password };
    const program = startProgram(t, 'kvcli', [ca, 'get', 'greeting'], { env });
    await program.ended();
    t.equal(program.stdout.toString(), 'hello');
  },
);

await t.test('users: roles, rotation and removal', async (t) => {
  const user = (args: string, input?: string) => kvcli(t, [...ADMIN, 'user', ...args.split(' ')], input);
  const first = (await user('add app --role read-write --keys app:* --keys é')).stdout.trim();
  t.matchStrict(first, /^[0-9a-f]{64}$/);
  const given = await user('add viewer --keys app:* --new-password-file - --json', 'p@ss wörd\r\n');
  t.strictSame(JSON.parse(given.stdout), { user: 'viewer', role: 'read-only' });
  t.matchStrict(await user('add app --role admin'), { code: 2, stderr: /already exists/ });
  t.matchStrict(await user('passwd nobody'), { code: 2, stderr: /there is no user nobody/ });
  t.matchStrict(
    (await user('list')).stdout,
    /^app +read-write +on +1 +~app:\* ~é +none\ndefault +admin +on +in file +~\* +&\*\nviewer +read-only +on +1 +%R~app:\* +none\n/m,
  );

  const app = await connect(`quorals://app:${first}@${host}`, { ...PATIENT, tls });
  const viewerUrl = `quorals://viewer:${encodeURIComponent('p@ss wörd')}@${host}`;
  const viewer = await connect(viewerUrl, { ...PATIENT, tls });
  t.teardown(() => Promise.all([app.close(), viewer.close()]));
  const denied = { code: 'PERMISSION_DENIED', definite: true };
  await app.set('app:1', 'one');
  await app.set('é', 'two');
  await t.rejects(app.get('greeting'), denied);
  t.equal(await viewer.get('app:1'), 'one');
  await t.rejects(viewer.set('app:1', 'x'), denied);
  const asViewer = await kvcli(t, [...TLS, '-h', viewerUrl, 'user', 'list']);
  t.matchStrict(asViewer, { code: 2, stderr: /PERMISSION_DENIED/ });

  const second = JSON.parse((await user('passwd app --keep-old --json')).stdout).password;
  t.strictSame([await login('app', first), await login('app', second)], ['OK', 'OK']);
  t.strictSame(JSON.parse((await user('passwd app --drop-old --json')).stdout), { user: 'app', dropped: 1 });
  t.strictSame([await login('app', first), await login('app', second)], ['AUTH_FAILED', 'OK']);
  const third = (await user('passwd app')).stdout.trim();
  t.strictSame([await login('app', second), await login('app', third)], ['AUTH_FAILED', 'OK']);

  t.strictSame([(await user('remove viewer')).code, (await user('remove viewer')).code], [0, 1]);
  const error = await until('the user is refused', () =>
    viewer.get('app:1').then(
      () => undefined,
      (reason: unknown) => reason,
    ),
  );
  t.matchStrict(error, { code: /^AUTH_(FAILED|REQUIRED)$/, definite: true });
});

await t.test('a user who may only get can connect and get', async (t) => {
  await kvcli(t, [...ADMIN, 'redis', 'ACL', 'SETUSER', 'tiny', 'on', '>pw', '%R~app:*', '+get']);
  const kv = await connect(`quorals://tiny:pw@${host}`, { ...PATIENT, tls });
  t.teardown(() => kv.close());
  t.equal(await kv.get('app:1'), 'one');
  const input = 'get app:1\nredis GET app:1\n';
  t.equal((await kvcli(t, [...TLS, '-h', `quorals://tiny:pw@${host}`], input)).stdout, 'one\none\n');
});

await t.test('the benchmark logs in, and saves no password', async (t) => {
  const secret = (await kvcli(t, [...ADMIN, 'user', 'add', 'load', '--role', 'read-write'])).stdout.trim();
  const load = '--workload get --keys 20 --connections 2 --rate 50 --duration 0.5 --warmup 0 --json -'.split(
    ' ',
  );
  const bench = (nodes: string) => run(t, BENCH, ['--nodes', nodes, '--tls-ca', fileOf('ca.pem'), ...load]);
  const { code, stdout, stderr } = await bench(`quorals://load:${secret}@${host}`);
  t.equal(code, 0, stderr);
  t.strictSame(JSON.parse(stdout.toString()).runs[0].errors, {});
  t.notOk(`${stdout}${stderr}`.includes(secret));
  t.matchStrict((await bench(host)).stderr, /pass --password-file FILE/);
});

await t.test('kvcli presents a client certificate', async (t) => {
  const address = `${HOST}:${(await freePorts(1))[0]}`;
  const certificate = ['--tls-cert', fileOf('node.pem'), '--tls-key', fileOf('node-key.pem')];
  const ca = ['--tls-ca', fileOf('ca.pem')];
  const own = ['--name', 'solo', '--listen', address, '--data', join(data, 'solo'), '--tls-client-auth'];
  const env = { QUORAL_FOUNDER_WAIT: '0' };
  await startProgram(t, 'kvd', [...own, ...certificate, ...ca], { env }).says(/serves on/);
  for (const command of [['status'], ['redis', 'PING']]) {
    const args = ['-h', address, '--timeout', '10s', ...ca];
    t.matchStrict((await kvcli(t, [...args, ...command])).stderr, /pass --tls-cert FILE and --tls-key FILE/);
    t.equal((await kvcli(t, [...args, ...certificate, ...command])).code, 0);
  }
});

await t.test('dev add works, and the next start reuses the files', async (t) => {
  t.equal((await kvcli(t, [...ADMIN, 'dev', 'add', '--wait'])).code, 0);
  t.equal((await kvcli(t, [...ADMIN, 'dev', 'remove', '--wait'])).code, 0);
  dev.kill('SIGINT');
  await dev.exited;
  const again = await startDev(t);
  t.equal(await login('default', password), 'OK');
  t.equal(await login('tiny', 'pw'), 'OK');
  again.kill('SIGINT');
  t.strictSame(await again.exited, { code: 0, signal: null });
});
