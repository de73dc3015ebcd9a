/** `npm run bench -- backlog` */
import { messageOf } from '../../../src/base/errors.ts';
import { within } from '../../../src/ports/pause.ts';
import type { Host } from '../../harness/host.ts';
import { decimal, helpLine, integers, toggle, unsaved, type Values } from '../../harness/options.ts';
import { DATA, KVD, selection } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { type Column, duration, grouped, table } from '../../harness/table.ts';
import { REDIS, startRedis } from '../../servers/redis-group.ts';
import { programVersion } from '../../servers/server-process.ts';
import { type Measurement, measure, type Servers } from './measure.ts';
import { PROBE_INTERVAL_MS } from './probe.ts';
import { SITUATIONS, type SituationName } from './situations.ts';

const MAX_MEMORY_MIB = 512;
const P99_AIM_MS = 100;
const RATIO_AIM = 12;
/** Stands for Redis in `--nodes`. */
const NO_NODES = 0;

const OPTIONS = {
  Load: {
    names: selection('LIST', 'situation', Object.keys(SITUATIONS), 'run only these situations'),
    scale: decimal('scale FACTOR', 1, [0.001, 10], 'multiplies every size'),
    skipsRatio: toggle('no-ratio', 'skip the runs at a tenth of the size'),
    timeoutS: decimal('timeout SECONDS', 600, [0.001, 86_400], 'limit of each run, with its setup'),
  },
  Servers: {
    nodeCounts: integers('nodes LIST', '0,3,5', [NO_NODES, 20], 'cluster sizes; 0 is Redis'),
    kvd: unsaved(KVD),
    dataParent: DATA,
  },
};

type BacklogValues = Values<typeof OPTIONS>;

export interface BacklogRow {
  readonly name: SituationName;
  readonly size: number;
  readonly nodes: number;
  readonly measured?: Measurement;
  /** Of the CPU time, to that at a tenth of the size. */
  readonly ratio?: number;
  readonly problem?: string;
}

const figure =
  (format: (measured: Measurement) => string) =>
  ({ measured }: BacklogRow) =>
    measured === undefined ? '-' : format(measured);

const COLUMNS: readonly Column<BacklogRow>[] = [
  ['situation', ({ name }) => name],
  ['size', ({ size }) => grouped(size)],
  ['store', ({ nodes }) => (nodes === NO_NODES ? 'Redis' : `${nodes} nodes`)],
  ['time', figure(({ elapsedUs }) => duration(elapsedUs))],
  ['CPU', figure(({ cpuUs }) => `${(cpuUs / 1e6).toFixed(2)} s`)],
  ['ratio', ({ ratio }) => ratio?.toFixed(1) ?? '-'],
  ['RSS', figure(({ peakMib }) => `${grouped(peakMib)} MiB`)],
  ['p99', figure(({ latencyUs }) => duration(latencyUs.p99))],
  ['max', figure(({ latencyUs }) => duration(latencyUs.max))],
  ['outcome', outcomeOf],
];

export const backlogSuite = defineSuite({
  name: 'backlog',
  summary: 'recovery from large backlogs, beside Redis',
  about: `
Runs each situation on new servers: a Redis primary with two replicas, and clusters with --max-memory
${MAX_MEMORY_MIB}MiB. A cluster first runs it twice at a tenth of the size, once to warm up. Checks every result,
and prints it at once. A situation that fails does not stop the others. Linux only.
Requires redis-server on the PATH, unless --nodes omits 0.`,
  epilogue: [
    '',
    'Situations:',
    ...Object.entries(SITUATIONS).map(([name, { fullSize, summary }]) =>
      helpLine(name, `${grouped(fullSize)} ${summary}`),
    ),
  ],
  options: OPTIONS,

  async run(settings, host) {
    const redisVersion = settings.nodeCounts.includes(NO_NODES) ? programVersion(REDIS) : null;
    const rows: BacklogRow[] = [];
    for (const name of settings.names as readonly SituationName[]) {
      const size = Math.ceil(SITUATIONS[name].fullSize * settings.scale);
      for (const nodes of settings.nodeCounts) {
        const planned = { name, size, nodes };
        const row = await host
          .scoped(() => measureRow(planned, settings, host))
          .catch((error): BacklogRow => ({ ...planned, problem: messageOf(error) }));
        host.checkNotInterrupted();
        rows.push(row);
        const cells = COLUMNS.map(([heading, cell], i) => (i < 3 ? cell(row) : `${heading} ${cell(row)}`));
        host.shell.say([...cells, row.problem ?? []].flat().join(', '));
      }
    }
    return { redisVersion, rows };
  },

  isComplete: ({ rows }) => rows.every(({ problem }) => problem === undefined),

  report: ({ redisVersion, rows }) => [
    ...table(rows, COLUMNS),
    '',
    'CPU: of all servers, with their cleanup. ratio: to the CPU time at a tenth of the size. RSS: the peak of any server, without mapped files.',
    `p99, max: the delay of another client of the same server, which sends a SET, a GET or a script every ${PROBE_INTERVAL_MS} ms.`,
    `The aims are a ratio of at most ${RATIO_AIM}, an RSS within ${MAX_MEMORY_MIB} MiB, and a p99 under ${P99_AIM_MS} ms.`,
    ...(redisVersion === null
      ? []
      : [`Redis: version ${redisVersion}, two replicas, fsync always, no WAIT.`]),
    ...rows.flatMap((row) => (row.problem ? [`! ${row.name}, ${COLUMNS[2]![1](row)}: ${row.problem}`] : [])),
  ],
});

async function measureRow(row: BacklogRow, settings: BacklogValues, host: Host): Promise<BacklogRow> {
  const { name, size, nodes } = row;
  const servers = await startServers(nodes, settings, host);
  const run = (label: string, runSize: number) =>
    host.scoped(async () => {
      const measuring = measure(SITUATIONS[name], label, runSize, servers, host);
      const measured = await within(host.shell.clock, 1000 * settings.timeoutS, measuring).catch((error) => {
        throw new Error(`at ${grouped(runSize)}: ${messageOf(error)}`);
      });
      if (measured === undefined) throw new Error(`at ${grouped(runSize)}: over ${settings.timeoutS} s`);
      return measured;
    });
  let tenthCpuUs = 0;
  if (nodes !== NO_NODES && !settings.skipsRatio)
    for (const label of ['warm-up', 'tenth']) tenthCpuUs = (await run(label, Math.ceil(size / 10))).cpuUs;
  const measured = await run('full', size);
  return {
    ...row,
    measured,
    ...(tenthCpuUs > 0 && { ratio: measured.cpuUs / tenthCpuUs }),
    ...(measured.problem !== undefined && { problem: `the other client: ${measured.problem}` }),
  };
}

async function startServers(nodes: number, { kvd, dataParent }: BacklogValues, host: Host): Promise<Servers> {
  if (nodes === NO_NODES) {
    const group = await host.serverGroup(REDIS, dataParent);
    return { address: await startRedis(group), pids: group.pids };
  }
  const flags = ['--max-memory', `${MAX_MEMORY_MIB}MiB`];
  const { addresses, pids } = await host.startCluster({ nodes, kvd, dataParent, flags });
  return { address: addresses[0]!, pids };
}

/** A missed aim is a result, and does not fail the run. */
function outcomeOf({ nodes, measured, ratio = 0, problem }: BacklogRow): string {
  if (measured === undefined || problem !== undefined) return 'FAILED';
  const missed = Object.entries({
    ratio: ratio > RATIO_AIM,
    RSS: measured.peakMib > MAX_MEMORY_MIB,
    p99: measured.latencyUs.p99 >= 1000 * P99_AIM_MS,
  }).flatMap(([aim, isMissed]) => (isMissed ? [aim] : []));
  return nodes === NO_NODES || missed.length === 0 ? 'ok' : `misses ${missed.join('+')}`;
}
