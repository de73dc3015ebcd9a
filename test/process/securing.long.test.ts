/** The procedures of `cli/docs/security.md` on a cluster under load: securing it node by node, and rotating every credential. */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { makeTrialCertificates } from '../../cli/tls/certificates.ts';
import { type ConnectOptions, connect } from '../../src/client/index.ts';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { HOST } from './ports.ts';
import { run, until } from './program.ts';
import { Writers } from './writers.ts';

t.test('a cluster is secured and its credentials are rotated, and no request fails', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const path = (name: string) => join(cluster.directory, name);
  const save = async (name: string, ...lines: string[]) => {
    await writeFile(path('next'), lines.map((line) => `${line.trimEnd()}\n`).join(''));
    await rename(path('next'), path(name));
  };
  let login: string[] = [];
  const kvcli = async (...args: string[]) => {
    const { code, stdout, stderr } = await run(t, 'kvcli', [
      '--host',
      cluster.addresses.join(','),
      ...login,
      ...args,
    ]);
    if (code !== 0) throw new Error(`kvcli ${args.join(' ')} failed: ${stdout}${stderr}`);
    return String(stdout);
  };
  const restartEach = async (options: string[]) => {
    for (const { name, address, data } of cluster.nodes) {
      await cluster.node(name).end('SIGTERM');
      await (await cluster.add({ name, address, data, options })).up();
      await kvcli('health', '--wait');
      await loads.at(-1)!.progress(10);
    }
  };
  const loads: Writers[] = [];
  /** A new deployment of the application: it starts before the previous one stops. */
  const deploy = async (options: ConnectOptions) => {
    const client = await cluster.client(options);
    loads.push(
      new Writers({
        client,
        writers: 8,
        keysEach: 20,
        deleteEvery: 7,
        prefix: `app:${loads.length}`,
        pauseMs: 20,
      }),
    );
    await loads.at(-1)!.progress(10);
    await loads.at(-2)?.stop();
  };
  /** Changes a file, and waits until every node has logged that it reloaded. */
  const change = async (edit: () => Promise<unknown>) => {
    const reloads = () => cluster.nodes.map(({ program }) => program.stderr.match(/reloaded/g)?.length ?? 0);
    const before = reloads();
    await edit();
    await until('all nodes have reloaded', () => reloads().every((count, i) => count > before[i]!));
    await loads.at(-1)!.progress(10);
  };
  const outcome = (options: ConnectOptions) =>
    connect(cluster.addresses, { ...PATIENT, connectTimeoutMs: 10_000, ...options }).then(
      (client) => client.close().then(() => 'connected'),
      (error) => error.code,
    );

  await deploy({});
  const [secret, nextSecret, password, nextPassword] = await Promise.all(
    [1, 2, 3, 4].map(async () => (await kvcli('secret', 'new')).trim()),
  );
  await Promise.all([
    kvcli('tls', 'init', cluster.directory, '--hosts', HOST),
    save('secret', secret!).then(() => save('password', password!)),
  ]);
  const secured = [
    ...['--cluster-secret-file', path('secret'), '--password-file', path('password')],
    ...['--tls-cert', path('node.pem'), '--tls-key', path('node-key.pem'), '--tls-ca', path('ca.pem')],
  ];
  await restartEach([...secured, '--auth-optional', '--tls-optional']);
  t.matchStrict(await kvcli('status'), /--auth-optional/);

  login = ['--password-file', path('password'), '--tls-ca', path('ca.pem')];
  const ca = await readFile(path('ca.pem'), 'utf8');
  const next = await makeTrialCertificates([HOST]);
  let appPassword = JSON.parse(
    await kvcli('--json', 'user', 'add', 'app', '--role', 'read-write', '--keys', 'app:*'),
  ).password;
  const app = { username: 'app', password: () => appPassword };
  await deploy({ ...app, tls: { ca } });
  await restartEach(secured);
  t.strictSame(
    [await outcome({ tls: { ca } }), await outcome({ password: password!, tls: { ca } })],
    ['AUTH_REQUIRED', 'connected'],
  );
  t.not(await outcome({ password: password! }), 'connected', 'plaintext is refused');

  await change(() => save('secret', secret!, nextSecret!));
  await change(() => save('secret', nextSecret!));

  await change(() => save('password', password!, nextPassword!));
  await change(() => save('password', nextPassword!));

  const oldAppPassword = appPassword;
  appPassword = JSON.parse(await kvcli('--json', 'user', 'passwd', 'app', '--keep-old')).password;
  await kvcli('user', 'passwd', 'app', '--drop-old');

  await change(() => save('ca.pem', ca, next.ca));
  await deploy({ ...app, tls: { ca: ca + next.ca } });
  await change(() => save('node-key.pem', next.key).then(() => save('node.pem', next.cert)));
  await change(() => save('ca.pem', next.ca));

  // Every connection is now made anew, with the new credentials only.
  await restartEach(secured);
  await loads.at(-1)!.stop();
  for (const load of loads)
    t.strictSame([load.wrong, load.failedReads, load.failures], [[], [], []], `${load.rounds} rounds`);

  const tls = { ca: next.ca };
  t.equal(await outcome({ password: nextPassword!, tls }), 'connected');
  t.equal(await outcome({ password: password!, tls }), 'AUTH_FAILED');
  t.equal(await outcome({ username: 'app', password: oldAppPassword, tls }), 'AUTH_FAILED');
  t.equal(await outcome({ password: nextPassword!, tls: { ca } }), 'CONNECT_FAILED');
  const logs = cluster.nodes.map(({ program }) => program.stderr).join('');
  const secrets = [secret, nextSecret, password, nextPassword, appPassword, oldAppPassword];
  t.strictSame(
    secrets.filter((each) => logs.includes(each)),
    [],
    'no secret is logged',
  );
});
