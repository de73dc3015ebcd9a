/** Scripts for the rules on pages that random runs rarely depend on. Each starts with one tree on three replicas, and a proxy. */
import type { NodeOptions } from '../../../src/node/options.ts';
import { pause } from '../../../src/ports/pause.ts';
import { PageFetcher } from '../../../src/replication/pages/fetcher.ts';
import { Replica } from '../../../src/replication/replica/replica.ts';
import { isProvisional } from '../../../src/version/record.ts';
import { BackupClient } from '../../support/backup-client.ts';
import { Cluster } from '../../support/cluster.ts';
import { PageAudit } from '../../support/page-audit.ts';
import { elementsOf } from '../../support/spelled-values.ts';
import { numberOf, RedisPort } from '../redis-port.ts';
import { type Finder, finder } from './finders.ts';
import { patch, undoAll } from './planted-bug.ts';

const KEY = 'tree';
const LENGTH = 40;
const SWEPT_MS = 15_000;

interface Rig {
  readonly cluster: Cluster;
  /** Of replica `b`. */
  readonly audit: PageAudit;
  readonly port: RedisPort;
}

function scripted(
  script: (rig: Rig) => Promise<readonly string[]>,
  options: Partial<NodeOptions> = {},
): Finder {
  return finder('script', async (seed) => {
    const cluster = new Cluster({ seed, options: { pageBytes: 64, cacheBytes: 0, ...options } });
    cluster.add('proxy', { weight: 0 });
    const problems: string[] = [];
    const audit = new PageAudit('b', cluster.disk('b'), (problem) => problems.push(problem));
    for (const name of cluster.names) await cluster.until(cluster.start(name));
    await cluster.linked();
    await cluster.settled();
    const port = new RedisPort(cluster, cluster.random, 'client', 'proxy');
    await cluster.until(port.command(['RPUSH', KEY, ...elementsOf('list', 'x'.repeat(LENGTH))]));
    await cluster.run(SWEPT_MS);
    if (audit.levelsMax === 0) return ['the list has no pages'];
    return [...(await script({ cluster, audit, port })), ...problems];
  });
}

/** No replica takes the pages of a push, which fails when its proposer loses its links. The fetches end after that. */
export const refusedEverywhere = scripted(
  async ({ cluster, port }) => {
    const { fetchBatch } = PageFetcher.prototype;
    const restore = undoAll(
      patch(Replica.prototype, { storePages: () => false }),
      patch(PageFetcher.prototype, {
        async fetchBatch(...args) {
          await pause(cluster.clock, 6000);
          return fetchBatch.apply(this, args);
        },
      }),
    );
    const pushing = port.command(['RPUSH', KEY, 'late']);
    await cluster.run(300);
    cluster.isolate('proxy');
    for (const name of ['a', 'b', 'c']) cluster.network.reset('proxy', name);
    const pushed = await cluster.until(pushing).finally(restore);
    cluster.heal();
    if (!('code' in pushed && pushed.definite))
      return [`the push did not fail definitely: ${JSON.stringify(pushed)}`];
    await cluster.run(SWEPT_MS);
    const length = await cluster.until(port.command(['LLEN', KEY]));
    if ('code' in length) return [length.message];
    return numberOf(length) === LENGTH ? [] : ['a push that failed definitely has taken effect'];
  },
  { cacheBytes: 1024 * 1024 },
);

export const deletedDuringBackup = scripted(async ({ cluster, port }) => {
  const backup = await new BackupClient(cluster, 'a').begin();
  await cluster.until(port.command(['DEL', KEY]));
  await cluster.run(SWEPT_MS);
  return backup.read().then(
    (content) => (content.has(KEY) ? [] : ['the backup lacks the list']),
    (error: Error) => [`the backup failed: ${error.message}`],
  );
});

/** The record is restored in the end, which shows whether its pages were kept. */
export const sweptWhileCorrupt = scripted(async ({ cluster }) => {
  cluster.isolate('b');
  const intact = cluster.storedBytes('b', KEY)!;
  for (const record of [intact.with(0, intact[0]! ^ 1), intact]) {
    cluster.crash('b');
    cluster.putStored('b', KEY, record);
    await cluster.restart('b');
    await cluster.run(SWEPT_MS);
  }
  return [];
});

export const crashedBeforeSweep = scripted(async ({ cluster, port, audit }) => {
  await cluster.until(port.command(['DEL', KEY]));
  await cluster.run(100);
  await cluster.restart('b');
  await cluster.run(SWEPT_MS);
  return audit.findLeaks();
});

export const pageLostWithPower = scripted(
  async ({ cluster, audit }) => {
    cluster.losePower('b');
    audit.harm(KEY, -1, 'lose');
    await cluster.restart('b');
    await cluster.eventually(() => !cluster.losses.has('b'));
    return audit.findIncomplete();
  },
  { fsync: 'everysec' },
);

/** A replica is cut off while it holds an intent. */
export const sweptWhileLocked = scripted(async ({ cluster, port }) => {
  for (const words of [['MULTI'], ['RPUSH', KEY, 'x'], ['SET', 'other', 'x'], ['EXEC']])
    void port.command(words);
  const isLocked = () => isProvisional(cluster.storedBytes('b', KEY)!);
  await cluster.clock.runUntil(cluster.clock.monotonicMs() + 1000, isLocked);
  cluster.isolate('b');
  await cluster.run(SWEPT_MS);
  return isLocked() ? [] : ['b holds no intent'];
});
