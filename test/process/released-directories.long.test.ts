/** This build on the directory of a real earlier release: neither takes it from the other, and a refused start converts nothing. */
import { join } from 'node:path';
import { Redis } from 'ioredis';
import t, { type Test } from 'tap';
import { RealCluster, type RealNode } from '../support/real-cluster.ts';
import { testWithRelease } from '../support/released-build.ts';

/** With it, a release refuses a directory that has been converted. */
const LEVEL = ['--storage', 'level'];

const kvdOf = (release: string) => join(release, 'dist/cli/kvd.js') as `/${string}`;

/** Through the Redis protocol, because the library refuses old releases. */
async function send({ address }: RealNode, name: string, ...args: string[]): Promise<void> {
  const redis = new Redis(address, { protocol: 2 });
  await redis.call(name, ...args).finally(() => redis.disconnect());
}

async function refuses(t: Test, node: RealNode, message: RegExp): Promise<void> {
  node.start();
  t.equal((await node.program.ended()).code, 1);
  t.matchStrict(node.program.stderr, message);
}

await testWithRelease(t, '0.8.0', 'the lock excludes 0.8.0, and the reverse', async (t, release) => {
  const cluster = await RealCluster.start(t, 1, [], kvdOf(release));
  const old = cluster.node('n1');
  const node = await cluster.make({ name: 'n1', data: old.data, options: ['--hold-feature-level'] });
  await refuses(t, node, /another process has it open/);
  await old.end('SIGKILL');
  await node.up();
  await refuses(t, old, /another process has it open/);
});

await testWithRelease(
  t,
  '0.2.0',
  'LevelDB converts only once the older members have stopped',
  async (t, release) => {
    const cluster = await RealCluster.start(t, 2, LEVEL, kvdOf(release));
    await send(cluster.node('n1'), 'SET', 'key', 'value');
    const { data, address } = cluster.node('n2');
    await refuses(t, await cluster.make({ name: 'n2', data }), /another process has it open/);
    await cluster.kill('n2');
    await refuses(t, await cluster.make({ name: 'n2', data, address }), /an older release still runs at/);
    await refuses(t, await cluster.make({ name: 'n3', data }), /belongs to node n2/);
    await cluster.restart('n2');

    await cluster.kill('n1', 'n2');
    for (const { name, data, address } of cluster.nodes) await cluster.add({ name, data, address });
    await cluster.restart('n1', 'n2');
    await cluster.agree();
    t.equal(await (await cluster.client()).get('key'), 'value');
  },
);

await testWithRelease(t, '0.8.0', 'LevelDB converts only once redis-behavior is 7.4', async (t, release) => {
  const cluster = await RealCluster.start(t, 1, LEVEL, kvdOf(release));
  const { data, address } = cluster.node('n1');
  const stopWith = async (behavior: string): Promise<void> => {
    await send(cluster.node('n1'), 'SET', 'key', behavior);
    await send(cluster.node('n1'), 'CONFIG', 'SET', 'redis-behavior', behavior);
    await cluster.node('n1').end('SIGTERM');
  };
  await stopWith('7.0');
  await refuses(t, await cluster.make({ name: 'n1', data, address }), /CONFIG SET redis-behavior 7\.4/);
  await cluster.restart('n1');
  await stopWith('7.4');
  await (await cluster.add({ name: 'n1', data, address })).up();
  t.equal(await (await cluster.client()).get('key'), '7.4');
});
