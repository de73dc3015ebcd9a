/** `npm run bench -- slow-disk` */
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import type { Host } from '../../harness/host.ts';
import { decimal, integer, type Values } from '../../harness/options.ts';
import { DATA, KVD, keyCount, SEED, selection } from '../../harness/shared-options.ts';
import { median } from '../../harness/statistics.ts';
import { defineSuite } from '../../harness/suite.ts';
import { duration, grouped, shown, table } from '../../harness/table.ts';
import { textOf } from '../../protocols/batch-connection.ts';
import type { Cluster } from '../../servers/cluster.ts';
import type { NodeProcess } from '../../servers/node-process.ts';
import { cacheFiles } from '../../servers/page-cache.ts';
import { Monitor } from '../healing/monitor.ts';
import { GETS, Store, type StoreSettings } from '../scale/store.ts';
import { COLD_LOADS, type ColdLoad, fieldWrite, HASH_FIELDS, HASHES } from './cold-loads.ts';
import type { DiskCounts } from './disk-counts.ts';

const HOT_KEYS = 100;
const HOT_LOAD = { connections: 3, pipeline: 64, rate: 1000 };
const CACHE_MB = 4;
const POLL_S = 0.02;

const NAMES = COLD_LOADS.map(({ name }) => name);
const OPTIONS = {
  Load: {
    names: selection('LIST', 'load', NAMES, `run only these loads: ${NAMES.join(',')}`),
    keys: keyCount(300_000),
    rate: integer('rate', 3000, [30, 1_000_000], 'cold gets per second; other loads run at a share of it'),
    rounds: integer('rounds', 3, [1, 100], 'measured turns per load and state of the disk'),
    durationS: decimal('duration SECONDS', 3, [0.1], 'length of a turn'),
    seed: SEED,
  },
  Servers: { kvd: KVD, dataParent: DATA },
};
type Settings = Values<typeof OPTIONS>;

interface Row extends DiskCounts {
  readonly name: string;
  /** The hot client's, per round. */
  readonly cachedP99Us: number[];
  readonly slowP99Us: number[];
}

export const slowDiskSuite = defineSuite({
  name: 'slow-disk',
  summary: 'hot keys beside reads from a slow disk',
  about: `
One client reads hot keys, while others send one kind of request for keys beyond the record cache.
Turns with all files in the page cache alternate with turns on an emulated disk, on which a sixth of the
pages take 1 ms to read. Reports the hot client's p99, and how many disk reads blocked a main thread.`,
  options: OPTIONS,

  async run(settings, host) {
    const { cluster, store } = await startStore(settings, host);
    const random = new SeededRandom(settings.seed);
    const rows: Row[] = [];
    for (const load of COLD_LOADS.filter(({ name }) => settings.names.includes(name))) {
      host.shell.say(load.name);
      const turn = () => hotP99Us(store, load, settings, random);
      const row: Row = {
        name: load.name,
        cachedP99Us: [],
        slowP99Us: [],
        reads: 0,
        blocking: 0,
        concurrentMax: 0,
      };
      // In the first seconds after a restart, a contended write can end without a known outcome.
      await turn().catch(() => turn());
      for (let round = 0; round < settings.rounds; round++) {
        await cacheFiles(cluster.nodes.map(({ data }) => data));
        row.cachedP99Us.push(await turn());
        for (const node of cluster.nodes) node.signal('SIGUSR2');
        row.slowP99Us.push(await turn());
        for (const node of cluster.nodes) {
          const { reads, blocking, concurrentMax } = await endSlowDisk(node, store);
          row.reads += reads;
          row.blocking += blocking;
          row.concurrentMax = Math.max(row.concurrentMax, concurrentMax);
        }
      }
      rows.push(row);
    }
    return { rows };
  },

  report: ({ rows }) => [
    ...table(rows, [
      ['cold load', (row) => row.name],
      ['hot p99, cached', (row) => shown(median(row.cachedP99Us), duration)],
      ['slow disk', (row) => shown(median(row.slowP99Us), duration)],
      [
        'ratio',
        (row) =>
          shown(median(row.slowP99Us.map((us, i) => us / row.cachedP99Us[i]!)), (ratio) => ratio.toFixed(2)),
      ],
      ['disk reads', (row) => grouped(row.reads)],
      ['blocking', (row) => grouped(row.blocking)],
      ['%', (row) => (row.reads === 0 ? '-' : ((100 * row.blocking) / row.reads).toFixed(1))],
      ['at once', (row) => grouped(row.concurrentMax)],
    ]),
    '',
    'Latencies are medians of the rounds. at once: the most concurrent disk reads of one node.',
  ],
});

async function startStore(
  settings: Settings,
  host: Host,
): Promise<{ cluster: Cluster; store: Store<StoreSettings> }> {
  const { shell } = host;
  const cluster = await host.startCluster({ ...settings, flags: ['--cache-mb', `${CACHE_MB}`] });
  const servers = { addresses: () => cluster.addresses, pids: () => cluster.pids, replicasAwaited: 0 };
  const store = new Store(
    servers,
    settings.keys,
    { ...settings, valueBytes: 100, connections: 16, waitS: 45 },
    shell,
  );
  shell.say(`writing ${grouped(settings.keys)} keys and ${HASHES} large hashes`);
  await store.load();
  const field = (i: number) => fieldWrite(Math.floor(i / HASH_FIELDS), i % HASH_FIELDS);
  await store.sendEach(0, HASHES * HASH_FIELDS, field, '1');
  for (const node of cluster.nodes) {
    const query = new URLSearchParams({ files: join(node.data, 'log-engine'), counts: countsFile(node) });
    node.preload = new URL(`./read-delay-preload.js?${query}`, import.meta.url);
    await node.stop(shell);
    cluster.restart(node);
  }
  await new Monitor(cluster, shell).untilIdle();
  return { cluster, store };
}

function countsFile({ data }: NodeProcess): string {
  return `${data}-disk-counts.json`;
}

async function endSlowDisk(node: NodeProcess, store: Store<StoreSettings>): Promise<DiskCounts> {
  await rm(countsFile(node), { force: true });
  node.signal('SIGUSR2');
  while (!node.hasExited) {
    await store.sleep(POLL_S);
    const text = await readFile(countsFile(node), 'utf8').catch(() => '');
    if (text.endsWith('\n')) return JSON.parse(text);
  }
  throw new Error(node.exitReport);
}

/** Runs one turn. Each connection sends its share of the cold load, at random intervals. */
function hotP99Us(
  store: Store<StoreSettings>,
  load: ColdLoad,
  { rate, durationS, keys }: Settings,
  random: SeededRandom,
): Promise<number> {
  const pick = {
    key: () => store.keyText(HOT_KEYS + random.below(keys - HOT_KEYS)),
    below: (limit: number) => random.below(limit),
  };
  return store.during(store.randomKeys(GETS, HOT_KEYS), HOT_LOAD, async (hot) => {
    await store.sleep(durationS / 10);
    await store.withConnections(store.settings.connections, async (connections) => {
      const gapS = connections.length / (rate * load.share);
      const startS = store.nowS();
      hot.takeWindow();
      await Promise.all(
        connections.map(async (connection) => {
          for (
            let dueS = startS + gapS * random.next();
            Math.max(dueS, store.nowS()) < startS + durationS;
            dueS += 2 * gapS * random.next()
          ) {
            if (dueS > store.nowS()) await store.sleep(dueS - store.nowS());
            const failed = (await connection.send(load.commands(pick))).find(({ type }) => type === 'error');
            if (failed !== undefined) throw new Error(`${load.name} failed: ${textOf(failed)}`);
          }
        }),
      );
    });
    const { p99Us, errors } = hot.takeWindow();
    if (errors > 0) throw new Error(`${errors} hot gets failed, the last with ${hot.lastError}`);
    return p99Us;
  });
}
