/** Rolling upgrades from the last release to this build, and back, under load. */

import { join } from 'node:path';
import t, { type Test } from 'tap';
import { SOFTWARE } from '../../src/base/software.ts';
import { versionOf } from '../../src/gateway/redis/redis-version.ts';
import { FEATURE_LEVEL_MAX, FLOOR_LEVEL } from '../../src/membership/config/feature-level.ts';
import { IS_LONG, inLong } from '../support/long.ts';
import { projectRoot } from '../support/project-root.ts';
import { type Launch, ProxiedCluster } from '../support/proxied-cluster.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { testWithRelease } from '../support/released-build.ts';
import { CounterLoad } from './counter-load.ts';
import { type ProgramName, run, until } from './program.ts';
import { stopAndCompare, untilInSync } from './replica-data.ts';
import { TransferLoad } from './transfer-load.ts';
import { Writers } from './writers.ts';

const NAMES = ['n1', 'n2', 'n3'];
const CURRENT: Launch = { program: 'kvd', options: [] };
const HOLDING: Launch = { program: 'kvd', options: ['--hold-feature-level'] };
const LAST_RELEASE = '0.8.0';

await testWithRelease(
  t,
  LAST_RELEASE,
  `a held upgrade from ${LAST_RELEASE}, its rollback and a final upgrade count every increment once`,
  async (t, release) => {
    const { cluster, load } = await startUnderLoad(t, release);
    const level = FLOOR_LEVEL;
    await untilLevel(cluster, level);
    await restartEach(cluster, load, HOLDING, NAMES);
    t.strictSame(await levelsOf(cluster, NAMES), [level, level, level], 'the level is held');
    await restartEach(cluster, load, launchOf(release), inLong(NAMES, ['n3']));
    await restartEach(cluster, load, CURRENT, ['n1', 'n2']);
    t.strictSame(
      await levelsOf(cluster, NAMES),
      [level, level, level],
      'the level stays while a released node runs',
    );
    const address = cluster.real.node('n1').address;
    const { stdout } = await run(t, 'kvcli', ['-h', address, '--timeout', '10s', 'status', '--all']);
    const current = versionOf(SOFTWARE);
    t.strictSame(`${stdout}`.match(/\d+\.\d+\.\d+$/gm), [current, current, LAST_RELEASE]);
    await restartEach(cluster, load, CURRENT, ['n3']);
    await untilLevel(cluster, FEATURE_LEVEL_MAX);
    await load.progress();
    await load.verify(t);
    await refusesDowngrade(t, cluster, release);
  },
);

if (IS_LONG)
  await testWithRelease(
    t,
    LAST_RELEASE,
    `an upgrade from ${LAST_RELEASE} under contended transfers keeps the total`,
    async (t, release) => {
      const cluster = await startCluster(t, release);
      await untilLevel(cluster, FLOOR_LEVEL);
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
    LAST_RELEASE,
    `a node of ${LAST_RELEASE} joins during an upgrade, and no plain write is lost`,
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
    // An INCR has no id to retry with.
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

async function levelsOf(cluster: ProxiedCluster, names: readonly string[]): Promise<number[]> {
  const views = await Promise.all(names.map((name) => cluster.real.status(name)));
  return views.map(({ featureLevel }) => (featureLevel as { current: number }).current);
}
