/** Which nodes need a password, and what their refusal advises. No test here opens a port. */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { defaultOptions, type ServerOptions } from '../../src/options/table.ts';
import { requirePassword } from '../../src/server/require-password.ts';

const root = t.testdir();
const LOOPBACK = ['127.0.0.1:1', '127.8.9.1:1', 'localhost:1', '[::1]:1', '[::ffff:127.0.0.1]:1'];
const BEYOND = ['0.0.0.0:1', '[::]:1', '10.0.0.5:1', '[::ffff:10.0.0.5]:1', 'n1:1', '127.example:1'];

function refusalOf(options: Partial<ServerOptions>): Promise<string | undefined> {
  return requirePassword({ ...defaultOptions('n1'), data: join(root, 'missing'), ...options }).then(
    () => undefined,
    ({ code, message }) => `${code}: ${message}`,
  );
}

t.test('an address beyond loopback needs a password, on any port', async (t) => {
  for (const port of ['listen', 'http', 'sentinelListen', 'redisClusterListen']) {
    for (const address of LOOPBACK) t.equal(await refusalOf({ [port]: address }), undefined, address);
    for (const address of BEYOND) {
      const start = `BAD_REQUEST: without a password, anyone who reaches ${address} could`;
      t.ok((await refusalOf({ [port]: address }))?.startsWith(start), `${port} ${address}`);
    }
  }
});

t.test('only a password, --allow-no-password or --auth-optional lifts the refusal', async (t) => {
  const cases: [Partial<ServerOptions>, starts: boolean][] = [
    [{ clusterSecretFile: 's', passwordFile: 'p' }, true],
    [{ allowNoPassword: true }, true],
    [{ authOptional: true }, true],
    [{ clusterSecretFile: 's' }, false],
    [{ tlsCert: 'c', tlsKey: 'k', tlsCa: 'a', tlsOptional: true }, false],
    [{ bootstrap: true, publicMetrics: true, advertise: '127.0.0.1:1' }, false],
  ];
  for (const [options, starts] of cases)
    t.equal(
      (await refusalOf({ listen: 'db1:1', ...options })) === undefined,
      starts,
      JSON.stringify(options),
    );
});

t.test('the advice starts with the flag only for a directory with data, which stays as it is', async (t) => {
  for (const folder of ['empty', 'mounted/lost+found', 'log/log-engine', 'level'])
    mkdirSync(join(root, folder), { recursive: true });
  writeFileSync(join(root, 'level/CURRENT'), 'MANIFEST-000001\n');
  const files = () => readdirSync(root, { recursive: true }).sort();
  const before = files();
  const [FLAG, SECRET, PASSWORD] = ['--allow-no-password', '--cluster-secret-file', '--password-file'];
  const rolling = ['--auth-optional', '--auth-optional'];
  const cases: [folder: string, Partial<ServerOptions>, flags: string[]][] = [
    ['missing', {}, [SECRET, PASSWORD, FLAG]],
    ['empty', {}, [SECRET, PASSWORD, FLAG]],
    ['mounted', {}, [SECRET, PASSWORD, FLAG]],
    ['empty', { clusterSecretFile: 's' }, [PASSWORD, FLAG]],
    ['log', { storage: 'memory' }, [SECRET, PASSWORD, FLAG]],
    ['log', {}, [FLAG, SECRET, PASSWORD, ...rolling]],
    ['level', { storage: 'log' }, [FLAG, SECRET, PASSWORD, ...rolling]],
    ['log', { clusterSecretFile: 's' }, [FLAG, PASSWORD, ...rolling]],
  ];
  for (const [folder, options, flags] of cases) {
    const refusal = await refusalOf({ listen: 'db1:1', data: join(root, folder), ...options });
    t.strictSame(refusal?.match(/--[a-z-]+/g), flags, `${folder} ${JSON.stringify(options)}`);
  }
  t.strictSame(files(), before);
});
