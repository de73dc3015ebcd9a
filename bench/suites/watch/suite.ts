/** `npm run bench -- watch`: the time from a write to its events. See {@link watchHelp}. */
import { type KvClient, openClient } from '../../../src/client/kv-client.js';
import { systemRandom } from '../../../src/os/system-random.js';
import { loadKeyHasher } from '../../../src/ring/hash.js';
import type { Shell } from '../../harness/shell.js';
import { type CommandHost, type CommandReport, withCluster } from '../../harness/suite.js';
import { duration, grouped, textTable } from '../../harness/table.js';
import { environmentLine } from '../throughput/report.js';
import { parseWatchOptions, type WatchSettings, watchHelp } from './options.js';
import { runScenario, type ScenarioResult } from './scenario.js';

/** The version of the saved result. */
const WATCH_FORMAT = 1;

export async function watch(args: readonly string[], host: CommandHost): Promise<CommandReport> {
  const { help, settings, dataParent, json } = parseWatchOptions(args);
  if (help) return { text: watchHelp(), isComplete: true };
  const { nodes: size, fsync } = settings;
  host.shell.say(`starting ${size} nodes, fsync ${fsync}`);
  return withCluster({ size, fsync, storage: 'log', dataParent }, host, async (cluster) => {
    const scenarios = await measure(settings, cluster.addresses, host.shell);
    const environment = host.environment();
    const result = { format: WATCH_FORMAT, command: 'watch', environment, settings, scenarios };
    const isComplete =
      cluster.problem === undefined && scenarios.every(({ failures, stale }) => failures + stale === 0);
    const text = `${[environmentLine(environment), '', ...tableOf(scenarios)].join('\n')}\n`;
    return { text, result, json, isComplete };
  });
}

async function measure(
  { watchers, clients: count, sharedRate, rate, durationS, valueBytes }: WatchSettings,
  addresses: readonly string[],
  { clock, network, say }: Shell,
): Promise<ScenarioResult[]> {
  const opened: KvClient[] = [];
  try {
    // A client watches through the node to which it is already connected.
    for (let i = 0; i <= count; i++) {
      const ports = { clock, network, random: systemRandom(), hasher: await loadKeyHasher() };
      opened.push(await openClient(ports, addresses[i % addresses.length]!, { timeoutMs: 10_000 }));
    }
    const common = { watchers, durationMs: durationS * 1000, valueBytes };
    const results: ScenarioResult[] = [];
    for (const scenario of [
      { ...common, name: 'shared', keys: 1, rate: sharedRate },
      { ...common, name: 'own', keys: watchers, rate },
    ]) {
      say(`watchers ${watchers}, keys ${scenario.keys}, writes per second ${scenario.rate}`);
      results.push(await runScenario(scenario, { clock, writer: opened[0]!, clients: opened.slice(1) }));
    }
    return results;
  } finally {
    await Promise.all(opened.map((client) => client.close()));
  }
}

function tableOf(scenarios: readonly ScenarioResult[]): string[] {
  const head =
    'watchers,keys,writes/s,opened in,write p50,event p50,event p99,event max,events,skipped,failures,stale';
  const rows = scenarios.map(
    ({ watchers, keys, rate, openedMs, writeUs, eventUs, skipped, failures, stale }) => [
      grouped(watchers),
      grouped(keys),
      String(rate),
      ...[openedMs * 1000, writeUs.p50, eventUs.p50, eventUs.p99, eventUs.max].map((us) => duration(us)),
      ...[eventUs.count, skipped, failures, stale].map(grouped),
    ],
  );
  return textTable([head.split(','), ...rows]);
}
