/** `npm run bench -- http` */
import { pause } from '../../src/ports/pause.ts';
import type { Settings } from '../harness/options.ts';
import { decimal, integer } from '../harness/options.ts';
import { DATA, keyCount, nodeCount, SEED, TURN_TIMES, VALUE_SIZE } from '../harness/shared-options.ts';
import type { Shell } from '../harness/shell.ts';
import { errorCount, growthPer, median } from '../harness/statistics.ts';
import { defineSuite } from '../harness/suite.ts';
import type { Column } from '../harness/table.ts';
import { duration, grouped, shown, table } from '../harness/table.ts';
import { loadKeys } from '../load/preload.ts';
import type { Turn } from '../load/turn.ts';
import { isTurnComplete, measureTurn } from '../load/turn.ts';
import { Workload } from '../load/workload.ts';
import { connectionSettings, openEach } from '../protocols/connection.ts';
import { HttpConnection } from '../protocols/http-connection.ts';
import { openConnections } from '../protocols/native-connection.ts';
import type { Cluster } from '../servers/cluster.ts';
import { freeAddresses } from '../servers/free-ports.ts';
import { processCpuUs, processGroupCpuUs } from '../servers/process-cpu.ts';
import { SERVER_METRICS } from './compare/report.ts';

/** Background work that the load caused has ended by then. */
const COOL_DOWN_MS = 10_000;
/** In the saved result, the native protocol is called `frames`. */
const PROTOCOLS = ['http', 'frames'] as const;

const OPTIONS = {
  Cluster: { nodes: nodeCount(5), dataParent: DATA },
  Load: {
    rounds: integer('rounds', 5, [1, 1000], 'measured turns per load and protocol'),
    connections: integer(
      'connections',
      50,
      [1, 10_000],
      'client connections, each with one request in flight',
    ),
    ...TURN_TIMES,
    keys: keyCount(10_000),
    valueBytes: VALUE_SIZE,
    seed: SEED,
  },
  'Other measurements': {
    scrapes: integer('scrapes', 500, [1, 1_000_000], 'requests for /metrics, sent to one node'),
    idleS: decimal('idle SECONDS', 30, [0.1], 'length of the idle measurement'),
  },
};

const COLUMNS: readonly Column<{ name: string; turns: readonly Turn[] }>[] = [
  ['', ({ name }) => name],
  ...SERVER_METRICS.map(
    ([heading, metric, format]): Column<{ turns: readonly Turn[] }> => [
      heading,
      ({ turns }) => shown(median(turns.map((turn) => turn[metric])), format),
    ],
  ),
  ['errors', ({ turns }) => grouped(turns.reduce((sum, turn) => sum + errorCount(turn.errors), 0))],
];

export const httpSuite = defineSuite({
  name: 'http',
  summary: 'HTTP compared with the native protocol',
  about: `
Runs the same load over HTTP and over the native protocol, in alternating turns. Also measures the
size and CPU cost of a /metrics scrape, and the CPU use of an idle cluster.`,
  options: OPTIONS,

  async run(settings, host) {
    const { shell } = host;
    shell.say(`starting ${settings.nodes} nodes`);
    const cluster = await host.startCluster({ ...settings, http: await freeAddresses(settings.nodes) });
    await loadKeys(cluster.addresses, settings, shell);
    return {
      loads: await measureLoads(cluster, settings, shell),
      scrapes: await measureScrapes(cluster, settings.scrapes, shell),
      // Last, so that JIT compilation and startup work have ended.
      idleMsPerSecond: await measureIdle(cluster, settings.idleS, shell),
    };
  },

  isComplete: ({ loads }) => loads.every(({ turns }) => Object.values(turns).flat().every(isTurnComplete)),

  report({ loads, scrapes, idleMsPerSecond }, { nodes, connections, rounds, durationS, valueBytes }) {
    const rows = loads.flatMap(({ workload, turns }) => [
      { name: `${workload}, http`, turns: turns.http },
      { name: `${workload}, native`, turns: turns.frames },
    ]);
    const scrapeCpu = shown(scrapes.cpuUs, duration);
    const idle = shown(idleMsPerSecond, (ms) => `${ms.toFixed(1)} ms per second`);
    return [
      `${nodes} nodes, values of ${valueBytes} B, ${connections} connections with one request at a time`,
      `${rounds} × ${durationS} s per load and protocol, alternating, after one warm-up round; medians`,
      '',
      ...table(rows, COLUMNS),
      '',
      `/metrics: ${grouped(scrapes.bytes)} bytes, ${scrapeCpu} of CPU for each of ${grouped(scrapes.count)} scrapes`,
      `idle: ${idle} of CPU time, all nodes together`,
    ];
  },
});

async function measureLoads(cluster: Cluster, settings: Settings<typeof OPTIONS>, shell: Shell) {
  const { keys, rounds, seed, connections: count } = settings;
  const shared = connectionSettings(settings, shell);
  const open = {
    http: () => openEach(cluster.options.http!, count, (address) => new HttpConnection(address, shared)),
    frames: () => openConnections(cluster.addresses, count, shared),
  };
  const results = (['get', 'set'] as const).map((workload) => ({
    workload,
    turns: { http: [] as Turn[], frames: [] as Turn[] },
  }));
  for (let round = 0; round <= rounds; round++) {
    shell.say(round === 0 ? 'warm-up round' : `round ${round} of ${rounds}`);
    for (const { workload, turns } of results) {
      for (const protocol of round % 2 === 0 ? PROTOCOLS : PROTOCOLS.toReversed()) {
        const connections = await open[protocol]();
        const source = new Workload({ workload, keys, seed: seed + round });
        const turn = await measureTurn({ connections, source, times: settings }, cluster.pids, shell);
        if (round > 0) turns[protocol].push(turn);
      }
    }
  }
  return results;
}

async function measureScrapes({ options, pids }: Cluster, count: number, shell: Shell) {
  shell.say(`${count} scrapes of /metrics`);
  const scrape = async () => (await fetch(`http://${options.http![0]}/metrics`)).arrayBuffer();
  const bytes = (await scrape()).byteLength;
  const before = processCpuUs(pids[0]!);
  for (let i = 0; i < count; i++) await scrape();
  return { count, bytes, cpuUs: growthPer(before, processCpuUs(pids[0]!), count) };
}

/** The CPU time of all nodes, in milliseconds per second. */
async function measureIdle({ pids }: Cluster, seconds: number, shell: Shell): Promise<number | null> {
  shell.say(`${seconds} s without requests`);
  await pause(shell.clock, COOL_DOWN_MS);
  const before = processGroupCpuUs(pids);
  await pause(shell.clock, seconds * 1000);
  return growthPer(before, processGroupCpuUs(pids), seconds * 1000);
}
