/** A cluster of a release below the floor refuses a rolling upgrade, and upgrades with all nodes stopped. */
import { join } from 'node:path';
import { Redis } from 'ioredis';
import t from 'tap';
import { readStatus } from '../../src/base/node-status.ts';
import { FEATURE_LEVEL_MAX } from '../../src/membership/config/feature-level.ts';
import { inFull, inLong } from '../support/long.ts';
import { RealCluster, type RealNode } from '../support/real-cluster.ts';
import { testWithRelease } from '../support/released-build.ts';
import { type ProgramName, until } from './program.ts';
import { TransferLoad } from './transfer-load.ts';

/** Each release with its feature level. */
const RELEASES = [
  ['0.3.0', 6],
  ['0.7.0', 10],
  ['0.2.0', undefined],
] as const;
const NAMES = ['n1', 'n2', 'n3'];
const KEYS = Array.from({ length: 50 }, (_, i) => `key:${100 + i}`);

/** @returns what the node has printed before it exited with 1. */
async function refusal(node: RealNode): Promise<string> {
  node.start();
  const { code } = await node.program.ended();
  return code === 1 ? node.program.stderr : `it exited with ${code}`;
}

for (const [version, level] of RELEASES.slice(0, inFull(undefined, inLong(2, 1))))
  await testWithRelease(
    t,
    version,
    `a cluster of ${version} upgrades with a full stop`,
    async (t, release) => {
      const released = join(release, 'dist/cli/kvd.js') as ProgramName;
      const cluster = await RealCluster.start(t, 3, [], released);
      const nodeOf = (name: string, program: ProgramName) => {
        const { address, data } = cluster.node(name);
        return cluster.add({ name, address, data, program });
      };
      const untilLevel = (wanted: number | undefined) =>
        until(`the level is ${wanted}`, async () => {
          const statuses = await Promise.all(NAMES.map((name) => cluster.status(name)));
          return statuses.every((status) => readStatus(status).featureLevel?.current === wanted);
        });
      await untilLevel(level);
      const redis = new Redis(`redis://${cluster.addresses[0]}`, { enableReadyCheck: false });
      t.teardown(() => redis.disconnect());
      await Promise.all(KEYS.map((key) => redis.set(key, 'old')));

      const newcomer = await cluster.make({ name: 'n4', join: cluster.addresses });
      t.matchStrict(await refusal(newcomer), /runs an older release.*upgrade its nodes to 0.8.0/);
      await cluster.node('n3').end('SIGTERM');
      t.matchStrict(await refusal(await nodeOf('n3', 'kvd')), /older release still runs at .*stop all nodes/);
      await (await nodeOf('n3', released)).up();
      await cluster.agree();
      t.equal(readStatus(await cluster.status('n1')).members?.length, 3, 'the refusals have changed nothing');

      // A release without feature levels has no transactions.
      const transfers = level === undefined ? undefined : new TransferLoad(t, cluster.addresses);
      await transfers?.progress();
      await cluster.kill('n3');
      await Promise.all(KEYS.slice(25).map((key) => redis.del(key)));
      redis.disconnect();
      await cluster.kill('n1', 'n2');

      await Promise.all(['n2', 'n3'].map(async (name) => (await nodeOf(name, 'kvd')).up()));
      const kv = await cluster.client();
      const expected = KEYS.map((_, i) => (i < 25 ? 'old' : null));
      t.strictSame(await until('two nodes serve', () => kv.getMany(KEYS)), expected);
      await (await nodeOf('n1', 'kvd')).up();
      await untilLevel(FEATURE_LEVEL_MAX);
      await transfers?.progress();
      await transfers?.verify(t);
      t.equal(await until('the keys are indexed', () => kv.count({ prefix: 'key:' })), 25);

      await cluster.node('n1').end('SIGTERM');
      t.matchStrict(await refusal(await nodeOf('n1', released)), /feature level/, 'there is no way back');
      await (await nodeOf('n1', 'kvd')).up();
      await cluster.agree();
    },
  );
