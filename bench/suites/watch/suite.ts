/** `npm run bench -- watch` */
import type { KvClient } from '../../../src/client/index.ts';
import { decimal, integer } from '../../harness/options.ts';
import { DATA, FSYNC, nodeCount, VALUE_SIZE } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import type { Column } from '../../harness/table.ts';
import { duration, grouped, table } from '../../harness/table.ts';
import { openLibrary } from '../../protocols/library.ts';
import type { ScenarioResult } from './scenario.ts';
import { runScenario } from './scenario.ts';

const COLUMNS: readonly Column<ScenarioResult>[] = [
  ['watchers', (row) => grouped(row.watchers)],
  ['keys', (row) => grouped(row.keys)],
  ['writes/s', (row) => `${row.rate}`],
  ['opened in', (row) => duration(row.openedMs * 1000)],
  ['write p50', (row) => duration(row.writeUs.p50)],
  ['event p50', (row) => duration(row.eventUs.p50)],
  ['event p99', (row) => duration(row.eventUs.p99)],
  ['event max', (row) => duration(row.eventUs.max)],
  ['events', (row) => grouped(row.eventUs.count)],
  ['skipped', (row) => grouped(row.skipped)],
  ['failures', (row) => grouped(row.failures)],
  ['stale', (row) => grouped(row.stale)],
];

export const watchSuite = defineSuite({
  name: 'watch',
  summary: 'latency from a write to 10,000 watchers',
  about: `
Measures the time from the start of a write to its event in the client library, on a temporary cluster:
first with all watchers on one key, then with one key per watcher.`,
  options: {
    Cluster: { nodes: nodeCount(3), fsync: FSYNC, dataParent: DATA },
    Load: {
      watchers: integer('watchers', 10_000, [1, 1_000_000], 'number of watchers'),
      clients: integer('clients', 99, [1, 3000], 'clients that share the watchers, spread over the nodes'),
      sharedRate: decimal('shared-rate', 2, [0.1, 10_000], 'writes per second to the one shared key'),
      rate: decimal('rate', 500, [0.1, 100_000], 'writes per second with one key per watcher'),
      valueBytes: VALUE_SIZE,
      durationS: decimal('duration SECONDS', 10, [1, 600], 'measured time of each scenario'),
    },
  },

  async run(settings, host) {
    const { nodes, fsync, watchers, clients: count, sharedRate, rate, durationS, valueBytes } = settings;
    const { clock, say } = host.shell;
    say(`starting ${nodes} nodes, fsync ${fsync}`);
    const { addresses } = await host.startCluster(settings);
    const opened: KvClient[] = [];
    // A client watches through the node to which it is already connected.
    for (let i = 0; i <= count; i++) opened.push(await openLibrary(addresses[i % nodes]!, 10_000, host));
    const common = { watchers, durationMs: durationS * 1000, valueBytes };
    const scenarios: ScenarioResult[] = [];
    for (const scenario of [
      { ...common, name: 'shared', keys: 1, rate: sharedRate },
      { ...common, name: 'own', keys: watchers, rate },
    ]) {
      say(`watchers ${watchers}, keys ${scenario.keys}, writes per second ${scenario.rate}`);
      scenarios.push(await runScenario(scenario, { clock, writer: opened[0]!, clients: opened.slice(1) }));
    }
    return { scenarios };
  },

  isComplete: ({ scenarios }) => scenarios.every(({ failures, stale }) => failures + stale === 0),
  report: ({ scenarios }) => ['', ...table(scenarios, COLUMNS)],
});
