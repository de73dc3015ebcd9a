/**
 * Rolling upgrades from earlier releases to this build, and back, under load: in the short form from the last release.
 * The long form adds the one before it and the oldest protocol, and the full form the releases between them.
 */

import { join } from 'node:path';
import { Redis } from 'ioredis';
import t, { type Test } from 'tap';
import { SOFTWARE } from '../../src/base/software.js';
import { versionOf } from '../../src/gateway/redis/redis-version.js';
import { FEATURE_LEVEL_MAX } from '../../src/membership/config/feature-level.js';
import { IS_FULL, IS_LONG, inFull, inLong } from '../support/long.js';
import { projectRoot } from '../support/project-root.js';
import { type Launch, ProxiedCluster } from '../support/proxied-cluster.js';
import { PATIENT, RealCluster } from '../support/real-cluster.js';
import { testWithRelease } from '../support/released-build.js';
import { CounterLoad } from './counter-load.js';
import { type ProgramName, run, until } from './program.js';
import { stopAndCompare, untilInSync } from './replica-data.js';
import { TransferLoad } from './transfer-load.js';
import { Writers } from './writers.js';

const NAMES = ['n1', 'n2', 'n3'];
const CURRENT: Launch = { program: 'kvd', options: [] };
const HOLDING: Launch = { program: 'kvd', options: ['--hold-feature-level'] };
/** The releases with transactions, each with its highest feature level. */
const LEVELS = { '0.8.0': 11, '0.7.0': 10, '0.6.0': 9, '0.5.0': 8, '0.4.0': 7, '0.3.0': 6 };
const NEWEST_FIRST = Object.keys(LEVELS) as (keyof typeof LEVELS)[];
const HELD_RELEASES = NEWEST_FIRST.slice(0, inLong(2, 1));
const RECENT_RELEASES = NEWEST_FIRST.slice(0, inFull(undefined, inLong(2, 0)));
const LEVEL_6_COMMANDS = [
  'HSET hash f v',
  'SADD set m',
  'ZADD zset 1 m',
  'RPUSH list e',
  'SELECT 1',
  'PUBLISH channel m',
].map((line) => line.split(' '));

for (const version of HELD_RELEASES)
  await testWithRelease(
    t,
    version,
    `a held upgrade from ${version}, its rollback and a final upgrade count every increment once`,
    async (t, release) => {
      const { cluster, load } = await startUnderLoad(t, release);
      const level = LEVELS[version];
      await untilLevel(cluster, level);
      await restartEach(cluster, load, HOLDING, NAMES);
      t.strictSame(await levelsOf(cluster, NAMES), [level, level, level], 'the level is held');
      await restartEach(cluster, load, launchOf(release), inFull(NAMES, ['n3']));
      await restartEach(cluster, load, CURRENT, ['n1', 'n2']);
      t.strictSame(
        await levelsOf(cluster, NAMES),
        [level, level, level],
        'the level stays while a released node runs',
      );
      const address = cluster.real.node('n1').address;
      const { stdout } = await run(t, 'kvcli', ['-h', address, '--timeout', '10s', 'status', '--all']);
      const current = versionOf(SOFTWARE);
      t.strictSame(`${stdout}`.match(/\d+\.\d+\.\d+$/gm), [current, current, version]);
      await restartEach(cluster, load, CURRENT, ['n3']);
      await untilLevel(cluster, FEATURE_LEVEL_MAX);
      await load.progress();
      await load.verify(t);
      if (level < FEATURE_LEVEL_MAX) await refusesDowngrade(t, cluster, release);
    },
  );

if (IS_FULL)
  await testWithRelease(
    t,
    '0.3.0',
    'an upgrade from 0.3.0 counts every increment once and raises the feature level',
    async (t, release) => {
      const { cluster, load } = await startUnderLoad(t, release);
      await untilLevel(cluster, 6);
      for (const name of NAMES) {
        t.strictSame(await levelsOf(cluster, NAMES), [6, 6, 6], 'the level stays while a released node runs');
        await restartEach(cluster, load, CURRENT, [name]);
        await setBoth(cluster, name);
        await send(cluster, ['RPUSH', 'upgraded', name]);
      }
      await untilLevel(cluster, FEATURE_LEVEL_MAX);
      await load.progress();
      t.strictSame(await send(cluster, ['LRANGE', 'upgraded', '0', '-1']), NAMES);
      t.equal(await send(cluster, ['EXISTS', ...NAMES.flatMap((name) => [`${name}:1`, `${name}:2`])]), 6);
      await load.verify(t);
      await refusesDowngrade(t, cluster, release);
    },
  );

for (const version of RECENT_RELEASES)
  await testWithRelease(
    t,
    version,
    `an upgrade from ${version} under contended transfers keeps the total`,
    async (t, release) => {
      const cluster = await startCluster(t, release);
      await untilLevel(cluster, LEVELS[version]);
      const transfers = new TransferLoad(
        t,
        NAMES.map((name) => cluster.real.node(name).address),
      );
      await transfers.progress();
      // The arbiter is n1, so a new node meets an old arbiter, and then an old node a new one.
      await restartEach(cluster, transfers, CURRENT, ['n2', 'n1', 'n3']);
      await untilLevel(cluster, FEATURE_LEVEL_MAX);
      await transfers.progress();
      await transfers.progress();
      await transfers.verify(t);
    },
  );

if (IS_LONG)
  await testWithRelease(
    t,
    '0.2.0',
    'an upgrade from 0.2.0 counts every increment once and raises the feature level',
    async (t, release) => {
      const { cluster, load } = await startUnderLoad(t, release);
      await restartEach(cluster, load, CURRENT, ['n1', 'n2']);
      t.strictSame(
        await levelsOf(cluster, ['n1', 'n2']),
        [1, 1],
        'the level stays while a released node runs',
      );
      await t.rejects(setBoth(cluster, 'early'), { message: /needs cluster feature level 5/ });
      for (const command of LEVEL_6_COMMANDS)
        await t.rejects(
          send(cluster, command),
          { message: /cluster feature level 6/ },
          `${command[0]} is refused`,
        );
      await restartEach(cluster, load, CURRENT, ['n3']);
      await untilLevel(cluster, FEATURE_LEVEL_MAX);
      await until('a transaction commits', () => setBoth(cluster, 'late'));
      const client = await cluster.real.client(PATIENT);
      const values = await until('its keys are read', () =>
        client.getMany(['early:1', 'early:2', 'late:1', 'late:2']),
      );
      t.strictSame(values, [null, null, 'v', 'v'], 'only the transaction after the upgrade took effect');
      const replies = [];
      for (const command of LEVEL_6_COMMANDS)
        replies.push(await until(`${command[0]} works`, async () => [await send(cluster, command)]));
      t.strictSame(replies.flat(), [1, 1, 1, 1, 'OK', 0], 'the refused commands had no effect, and work now');
      await load.progress();
      await load.progress();
      await load.verify(t);
      await refusesDowngrade(t, cluster, release);
    },
  );

if (IS_FULL)
  await testWithRelease(
    t,
    '0.3.0',
    'a rollback to 0.3.0 under --hold-feature-level counts every increment once',
    async (t, release) => {
      const { cluster, load } = await startUnderLoad(t, release);
      await untilLevel(cluster, 6);
      await restartEach(cluster, load, HOLDING, NAMES);
      await load.progress();
      t.strictSame(await levelsOf(cluster, NAMES), [6, 6, 6], 'the level is held');
      await restartEach(cluster, load, launchOf(release), NAMES);
      await load.verify(t);
    },
  );

for (const version of RECENT_RELEASES)
  await testWithRelease(
    t,
    version,
    `a node of ${version} joins during an upgrade, and no plain write is lost`,
    async (t, release) => {
      const { program } = launchOf(release);
      const cluster = await RealCluster.start(t, 3, [], program);
      const client = await cluster.client();
      const writers = new Writers({
        client,
        writers: 8,
        keysEach: 30,
        deleteEvery: 7,
        prefix: 'load',
        pauseMs: 10,
      });
      await writers.progress(10);
      for (const name of NAMES) {
        const { address, data } = cluster.node(name);
        await cluster.node(name).end('SIGTERM');
        await (await cluster.add({ name, address, data })).up();
        await cluster.agree();
        await writers.progress(10);
        if (name !== 'n1') continue;
        await (await cluster.add({ name: 'n4', join: [address], program })).up();
        await cluster.agree();
      }
      await writers.stop();
      t.strictSame(
        [writers.wrong, writers.failedReads, writers.failures],
        [[], [], []],
        `${writers.rounds} rounds`,
      );
      await untilInSync(cluster);
      const data = await stopAndCompare(cluster, await client.ring());
      t.strictSame([data.problems, data.hints], [[], 0], `all replicas agree on ${data.keys} keys`);
    },
  );

function launchOf(release: string): Launch {
  return { program: join(release, 'dist/cli/kvd.js') as ProgramName, options: [] };
}

async function startCluster(t: Test, release: string): Promise<ProxiedCluster> {
  const cluster = await ProxiedCluster.create(launchOf(release));
  t.teardown(async () => {
    if (!t.passing()) process.stderr.write(`${cluster.real.logs()}\n`);
    await cluster.close();
  });
  await cluster.form(NAMES.length);
  return cluster;
}

async function startUnderLoad(
  t: Test,
  release: string,
): Promise<{ cluster: ProxiedCluster; load: CounterLoad }> {
  const cluster = await startCluster(t, release);
  const load = await CounterLoad.start(t, cluster, [
    { name: 'this library', protocol: 'library', build: projectRoot(), errorRateMax: 0.001 },
    { name: 'the released library', protocol: 'library', build: release, errorRateMax: 0.001 },
    // Nodes of 0.2.0 cannot always tell the outcome of a conflict while a replica is down, and an INCR has no id to retry with.
    { name: 'contended Redis INCR', protocol: 'redis', build: projectRoot(), errorRateMax: 0.01 },
  ]);
  await load.progress();
  return { cluster, load };
}

async function restartEach(
  cluster: ProxiedCluster,
  load: CounterLoad | TransferLoad,
  launch: Launch,
  names: readonly string[],
): Promise<void> {
  for (const name of names) {
    await cluster.stop(name, 'SIGTERM');
    await cluster.start(name, launch);
    await cluster.healthy();
    await load.progress();
  }
}

async function refusesDowngrade(t: Test, cluster: ProxiedCluster, release: string): Promise<void> {
  await cluster.stop('n1', 'SIGTERM');
  const downgraded = await cluster.prepare('n1', launchOf(release));
  downgraded.start();
  t.equal((await downgraded.program.ended()).code, 1, 'the release refuses the data directory');
  t.matchStrict(downgraded.program.stderr, /feature level/, 'and its message names the feature level');
  await cluster.start('n1', CURRENT);
  t.strictSame(await levelsOf(cluster, ['n1']), [FEATURE_LEVEL_MAX], 'this build still opens the directory');
}

async function untilLevel(cluster: ProxiedCluster, wanted: number): Promise<void> {
  await until(`the level is ${wanted}`, async () =>
    (await levelsOf(cluster, NAMES)).every((level) => level === wanted),
  );
}

/** Writes two keys in one transaction. */
function setBoth(cluster: ProxiedCluster, prefix: string): Promise<unknown> {
  return withRedis(cluster, (redis) => redis.multi().set(`${prefix}:1`, 'v').set(`${prefix}:2`, 'v').exec());
}

function send(cluster: ProxiedCluster, [name, ...args]: readonly string[]): Promise<unknown> {
  return withRedis(cluster, (redis) => redis.call(name!, ...args));
}

/** Connects to the first node to be upgraded. */
async function withRedis(cluster: ProxiedCluster, use: (redis: Redis) => Promise<unknown>): Promise<unknown> {
  const redis = new Redis(`redis://${cluster.real.node('n1').address}`, { enableReadyCheck: false });
  try {
    return await use(redis);
  } finally {
    redis.disconnect();
  }
}

async function levelsOf(cluster: ProxiedCluster, names: readonly string[]): Promise<number[]> {
  const views = await Promise.all(names.map((name) => cluster.real.status(name)));
  return views.map(({ featureLevel }) => (featureLevel as { current: number }).current);
}
