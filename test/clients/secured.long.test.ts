/** Redis clients and curl, with TLS and users, against real nodes. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import t from 'tap';
import { HOST } from '../process/ports.ts';
import { projectRoot } from '../support/project-root.ts';
import { hostAndPort, PASSWORD, startSecuredNodes } from './secured-nodes.ts';
import { runTool, testWith } from './tools.ts';

const { addresses, httpPorts, ca, caFile, admin } = await startSecuredNodes(t, 2, true);
await admin.call('ACL', 'SETUSER', 'app', 'on', '>app-password', '~app:*', '+@all', '-@admin');
const { host, port } = hostAndPort(addresses[1]!);
const url = `https://${HOST}:${httpPorts[1]}`;

await testWith(t, ['redis-cli'], 'redis-cli', async (t) => {
  const run = async (line: string) => {
    const args = ['-h', host, '-p', `${port}`, '--tls', '--cacert', caFile, '--no-auth-warning'];
    const { stdout, stderr } = await runTool(t, 'redis-cli', [...args, ...line.split(' ')]);
    return (stderr + stdout).trim();
  };
  t.equal(await run('--user app --pass app-password SET app:cli 1'), 'OK');
  t.equal(await run('-3 --user app --pass app-password ACL WHOAMI'), 'app');
  t.equal(await run(`-a ${PASSWORD} GET app:cli`), '1');
  t.matchStrict(await run('--user app --pass app-password GET other'), /^NOPERM/);
  t.matchStrict(await run('--user app --pass wrong GET app:cli'), /WRONGPASS/);
  t.matchStrict(await run('GET app:cli'), /^NOAUTH/);
});

await t.test('ioredis', async (t) => {
  const open = (password: string) => {
    const client = new Redis({
      host,
      port,
      tls: { ca },
      username: 'app',
      password,
      retryStrategy: () => null,
    });
    client.on('error', () => {});
    t.teardown(() => client.disconnect());
    return client;
  };
  const client = open('app-password');
  t.strictSame(await client.multi().set('app:io', 1).incr('app:io').exec(), [
    [null, 'OK'],
    [null, 2],
  ]);
  await t.rejects(client.get('other'), { message: /^NOPERM/ });
  await t.rejects(open('wrong').get('app:io'), { message: /^WRONGPASS/ });
});

for (const RESP of [2, 3] as const)
  await t.test(`node-redis, RESP${RESP}`, async (t) => {
    const open = (password: string) =>
      createClient({
        url: `rediss://app:${password}@${host}:${port}`,
        RESP,
        socket: { tls: true, ca, reconnectStrategy: false },
      })
        .on('error', () => {})
        .connect();
    const client = await open('app-password');
    t.teardown(() => client.destroy());
    t.equal(await client.set('app:node', 'x'), 'OK');
    t.equal(await client.get('app:node'), 'x');
    await t.rejects(client.get('other'), { message: /^NOPERM/ });
    await t.rejects(open('wrong'), { message: /^WRONGPASS/ });
  });

await t.test('@upstash/redis', async (t) => {
  // It uses `fetch`, which takes another authority only from the environment of a new process.
  const script = `
    import { Redis } from '@upstash/redis';
    const [url, password] = process.argv.slice(1);
    const open = (token) => new Redis({ url, token, enableTelemetry: false, enableAutoPipelining: false });
    const app = open('app:app-password');
    const calls = [
      () => app.set('app:up', 7),
      () => open(password).get('app:up'),
      () => app.get('other'),
      () => open('app:wrong').get('app:up'),
    ];
    for (const call of calls) console.log(await call().catch((error) => error.message));`;
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ['--input-type=module', '-e', script, `${url}/redis`, PASSWORD],
    { cwd: projectRoot(), env: { ...process.env, NODE_EXTRA_CA_CERTS: caFile } },
  );
  t.matchStrict(stdout.split('\n'), ['OK', '7', /^NOPERM/, /^AUTH_FAILED invalid username-password/]);
});

await testWith(t, ['curl'], 'curl', async (t) => {
  const curl = async (path: string, ...args: string[]) => {
    const common = ['-sS', '--noproxy', '*', '--cacert', caFile, '-w', ' %{http_code}'];
    return (await runTool(t, 'curl', [...common, ...args, `${url}${path}`])).stdout;
  };
  const app = ['-u', 'app:app-password'];
  t.matchStrict(await curl('/v1/kv/app:curl', ...app, '-X', 'PUT', '-d', 'hello'), / 20\d$/);
  t.equal(await curl('/v1/kv/app:curl', '-H', `Authorization: Bearer ${PASSWORD}`), 'hello 200');
  t.matchStrict(await curl('/redis/get/app:curl', ...app), /"result":"hello".* 200$/s);
  t.matchStrict(await curl('/v1/kv/other', ...app), / 403$/);
  t.matchStrict(await curl('/v1/kv/app:curl', '-u', 'app:wrong'), / 401$/);
  t.matchStrict(await curl('/v1/kv/app:curl'), / 401$/);
});
