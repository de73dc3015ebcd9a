/** `npm run bench -- backup` */
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Host } from '../../harness/host.ts';
import { integer, type Values } from '../../harness/options.ts';
import {
  DATA,
  FSYNC,
  keyCount,
  nodeCount,
  SEED,
  selection,
  VALUE_SIZE,
} from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { grouped } from '../../harness/table.ts';
import { loadKeys } from '../../load/preload.ts';
import { RunningLoad } from '../../load/running-load.ts';
import { Workload } from '../../load/workload.ts';
import { connectionSettings } from '../../protocols/connection.ts';
import { connectIoredis } from '../../protocols/ioredis.ts';
import { openConnections } from '../../protocols/native-connection.ts';
import type { Cluster } from '../../servers/cluster.ts';
import { runKvcli } from '../../servers/kvcli.ts';
import { fillHash, writeHash } from './busy-hash.ts';
import { Follower } from './follower.ts';
import { type LoadRow, report, type StoreRow } from './report.ts';
import { measureRounds, NO_WRITES, type Writes } from './rounds.ts';

const CONNECTIONS = 12;
const PIPELINE = 64;
const COMMAND_TIMEOUT_MS = 60_000;

const OPTIONS = {
  Cluster: { nodes: nodeCount(3), fsync: FSYNC, dataParent: DATA },
  Load: {
    only: selection('LOADS', 'load', ['sets', 'idle', 'hash'], 'some of sets, idle and hash'),
    keys: keyCount(1_000_000),
    rate: integer('rate', 2000, [1, 100_000], 'sets per second'),
    fields: integer('fields', 1_000_000, [1, 10_000_000], 'fields of the hash'),
    hashRate: integer('hash-rate', 200, [1, 100_000], 'HSETs per second'),
    valueBytes: VALUE_SIZE,
    seed: SEED,
  },
  Measurement: {
    everyS: integer('every SECONDS', 10, [1, 600], 'time between increments'),
    intervals: integer('intervals', 2, [1, 100], 'increments in each window'),
    rounds: integer('rounds', 5, [1, 100], 'pairs of windows for each load'),
  },
};

type Settings = Values<typeof OPTIONS>;

/** The data of one cluster, and the loads that run on it. */
interface Store {
  readonly name: string;
  readonly keys: number;
  fill(cluster: Cluster): Promise<void>;
  readonly loads: readonly { readonly name: string; start(cluster: Cluster): Promise<Writes> }[];
}

export const backupSuite = defineSuite({
  name: 'backup',
  summary: 'the cost of a continuous backup and its restore',
  about: `
Runs "kvcli backup --follow" against a temporary cluster under sets of random keys, and then without load.
A second cluster has one large hash, whose fields are overwritten at random. Each round has a window
with kvcli paused and one with kvcli following. The nodes note the changed keys in both.
At the end, the latest moment is restored into a new cluster.
The run fails if a write fails, kvcli needs a second full backup, or the restore lacks a key.`,
  options: OPTIONS,

  async run(settings, host) {
    const loads: LoadRow[] = [];
    const stores: StoreRow[] = [];
    for (const store of [keysStore(settings, host), hashStore(settings, host)]) {
      const chosen = store.loads.filter(({ name }) => settings.only.includes(name));
      if (chosen.length === 0) continue;
      const measured = await host.scoped(() => measureStore({ ...store, loads: chosen }, settings, host));
      loads.push(...measured.loads);
      stores.push(measured.row);
    }
    return { loads, stores };
  },

  isComplete: ({ loads, stores }) =>
    loads.every(({ rounds }) =>
      rounds.every(({ paused, following }) => paused.errors + following.errors === 0),
    ) && stores.every(({ fulls, keys, restoredKeys }) => fulls === 1 && restoredKeys === keys),
  report,
});

function keysStore(settings: Settings, { shell }: Host): Store {
  const { keys, seed, rate } = settings;
  // Backup files are compressed, so repeated values would hide their size.
  const load = { ...settings, valuesMax: keys };
  async function startSets({ addresses }: Cluster): Promise<Writes> {
    const how = connectionSettings({ ...load, pipeline: PIPELINE }, shell);
    const connections = await openConnections(addresses, CONNECTIONS, how);
    return new RunningLoad(shell.clock, connections, new Workload({ workload: 'set', keys, seed }), rate);
  }
  return {
    name: `${grouped(keys)} keys`,
    keys,
    fill: ({ addresses }) => loadKeys(addresses, load, shell),
    loads: [
      { name: 'sets', start: startSets },
      { name: 'idle', start: async () => NO_WRITES },
    ],
  };
}

function hashStore(settings: Settings, host: Host): Store {
  const connect = ({ addresses }: Cluster) => connectIoredis(addresses[0]!, COMMAND_TIMEOUT_MS, host);
  const start = async (cluster: Cluster) =>
    writeHash(await connect(cluster), settings, settings.hashRate, host.shell.clock);
  return {
    name: `a hash of ${grouped(settings.fields)} fields`,
    keys: 1,
    fill: async (cluster) => fillHash(await connect(cluster), settings),
    loads: [{ name: 'hash', start }],
  };
}

async function measureStore(store: Store, settings: Settings, host: Host) {
  const { clock, say } = host.shell;
  const directory = await mkdtemp(join(settings.dataParent, 'quoral-backup-'));
  host.track({ stop: () => rm(directory, { recursive: true, force: true }) });
  const { loads, ...backup } = await host.scoped(() => follow(store, directory, settings, host));
  const { addresses } = await host.startCluster(settings);
  say('restoring');
  const startMs = clock.monotonicMs();
  const { stored } = await runKvcli(addresses, ['restore', directory]);
  const restoreS = (clock.monotonicMs() - startMs) / 1000;
  return { loads, row: { store: store.name, keys: store.keys, ...backup, restoreS, restoredKeys: stored! } };
}

async function follow(store: Store, directory: string, settings: Settings, host: Host) {
  const { shell } = host;
  const { clock, say } = shell;
  say(`starting ${settings.nodes} nodes for ${store.name}`);
  const cluster = await host.startCluster(settings);
  await store.fill(cluster);
  say('taking the full backup');
  const startMs = clock.monotonicMs();
  const follower = host.track(new Follower(cluster.addresses, directory, settings.everyS));
  const { bytes: fullBytes } = await follower.untilNext('fulls', shell);
  const fullS = (clock.monotonicMs() - startMs) / 1000;
  const loads: LoadRow[] = [];
  for (const { name, start } of store.loads) {
    say(`load: ${name}`);
    const writes = host.track(await start(cluster));
    const rounds = await measureRounds({ pids: cluster.pids, follower, writes, shell }, settings);
    loads.push({ load: name, rounds });
    await writes.stop();
  }
  const { fulls, increments } = await follower.written();
  return { loads, fullS, fullBytes, fulls, increments };
}
