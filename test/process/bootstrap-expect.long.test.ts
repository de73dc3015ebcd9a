/** `--bootstrap-expect` on real processes: the same options on every node, from the first start to a lost disk and a fourth node. */
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { SECRET } from '../support/peer-login.ts';
import { RealCluster, type RealNode } from '../support/real-cluster.ts';
import { testWithRelease } from '../support/released-build.ts';
import { newAuthority, tlsFlags, writePem } from '../support/tls.ts';
import { freePorts, HOST } from './ports.ts';
import { type ProgramName, until } from './program.ts';

const EXPECT_THREE = ['--bootstrap-expect', '3'];

function waitsFor(node: RealNode, other: RealNode): Promise<unknown> {
  const lines = () => node.program.stderr.split('\n');
  return until(`${node.name} waits for ${other.name}`, () =>
    lines().some(
      (line) => line.includes('waiting to form or join a cluster') && line.includes(other.address),
    ),
  );
}

t.test('identical options form one cluster, which a lost disk and a fourth node join', async (t) => {
  const cluster = await RealCluster.empty(t);
  const [http, ...addresses] = (await freePorts(4)).map((port) => `${HOST}:${port}`);
  const add = (name: string, address: string, ...more: string[]) =>
    cluster.add({ name, address, join: addresses, options: [...EXPECT_THREE, ...more] });
  const n1 = await add('n1', addresses[0]!, '--http', http!);
  const n2 = await add('n2', addresses[1]!);
  const n3 = await add('n3', addresses[2]!);

  n2.start();
  n1.start();
  await waitsFor(n1, n3);
  t.equal((await fetch(`http://${http}/livez`)).status, 200);
  t.equal((await fetch(`http://${http}/readyz`)).status, 503);
  t.equal((await fetch(`http://${http}/v1/kv/early`, { method: 'PUT', body: 'v' })).status, 503);
  await waitsFor(n2, n3);
  await n2.end('SIGTERM');
  t.equal(n2.program.exit?.code, 143, 'SIGTERM ends a waiting node');

  await Promise.all([n1.serves(), n2.up(), n3.up()]);
  await cluster.agree();
  const { clusterId, epoch } = await cluster.status('n1');
  t.equal(epoch, 1, 'the first configuration has all three');
  const client = await cluster.client();
  await until('the write is acknowledged', () => client.set('key', 'value', { w: 3 }).then(() => true));

  await cluster.kill('n1', 'n2', 'n3');
  await rm(n1.data, { recursive: true });
  n1.start();
  await Promise.all([waitsFor(n1, n2), waitsFor(n1, n3)]);
  t.equal((await cluster.status('n1')).state, 'joining');
  const n4 = await cluster.add({ name: 'n4', join: addresses, options: EXPECT_THREE });
  await Promise.all([n1.serves(), n2.up(), n3.up(), n4.up()]);
  await cluster.agree();
  for (const { name } of cluster.nodes) t.equal((await cluster.status(name)).clusterId, clusterId, name);
  await until('the key is read', async () => (await client.get('key')) === 'value');
});

t.test(
  'nodes with a cluster secret and TLS form a cluster, listed under other addresses than they advertise',
  async (t) => {
    const cluster = await RealCluster.empty(t);
    const secret = join(cluster.directory, 'secret');
    await writeFile(secret, SECRET);
    const pem = await writePem(
      join(cluster.directory, 'tls'),
      await (await newAuthority())({ hosts: [HOST, 'localhost'] }),
    );
    const options = ['--bootstrap-expect', '2', '--cluster-secret-file', secret, ...tlsFlags(pem)];
    const ports = await freePorts(2);
    const list = ports.map((port) => `localhost:${port}`);
    for (const [i, port] of ports.entries())
      await cluster.add({ name: `n${i + 1}`, address: `${HOST}:${port}`, join: list, options });
    await cluster.restart('n1', 'n2');
    const formed = /"the cluster was formed by n1, n2"/;
    for (const { name, program } of cluster.nodes) {
      await until(`${name} logs its configuration`, () => program.stderr.includes('was formed'));
      t.matchStrict(program.stderr, formed, name);
    }
  },
);

await testWithRelease(
  t,
  '0.8.0',
  'a node with --bootstrap-expect joins through a member of the release',
  async (t, release) => {
    const cluster = await RealCluster.start(t, 1, [], join(release, 'dist/cli/kvd.js') as ProgramName);
    const address = `${HOST}:${(await freePorts(1))[0]}`;
    const list = [address, ...cluster.addresses];
    await (await cluster.add({ name: 'n2', address, join: list, options: ['--bootstrap-expect', '2'] })).up();
    t.equal((await cluster.status('n2')).clusterId, (await cluster.status('n1')).clusterId);
  },
);
