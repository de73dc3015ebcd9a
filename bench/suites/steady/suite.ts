/** `npm run bench -- steady` */
import { pause } from '../../../src/ports/pause.ts';
import { decimal, integer, option } from '../../harness/options.ts';
import { DATA, KVD, nodeCount } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { type Column, grouped, shown, table } from '../../harness/table.ts';
import { ControlConnection } from '../../protocols/control-connection.ts';
import { SteadyLoads } from './loads.ts';
import { lateGrowth, type Sample, sampleOf, summarize } from './samples.ts';

const SAMPLE_MS = 2000;

interface Row extends Sample {
  readonly minute: number;
  readonly jobs: number;
  readonly streamEntries: number;
}

const FIGURES: readonly (readonly [heading: string, field: keyof Sample])[] = [
  ['RSS, MiB', 'rssMib'],
  ['heap, MiB', 'heapMib'],
  ['keys', 'entries'],
  ['tombstones', 'tombstones'],
  ['pages', 'pages'],
  ['cached records', 'cachedRecords'],
  ['page cache, MiB', 'pageCacheMib'],
  ['disk, MiB', 'diskMib'],
];

const COLUMNS: readonly Column<Row>[] = [
  ['minute', ({ minute }) => `${Number(minute.toFixed(1))}`],
  ['jobs', ({ jobs }) => grouped(jobs)],
  ['entries', ({ streamEntries }) => grouped(streamEntries)],
  ...FIGURES.map(([heading, field]): Column<Row> => [heading, (row) => grouped(row[field])]),
];

const percentChange = (ratio: number) => `${ratio < 1 ? '' : '+'}${Math.round(100 * (ratio - 1))} %`;

export const steadySuite = defineSuite({
  name: 'steady',
  summary: 'memory and disk over an hour of queue load',
  about: `
Adds BullMQ jobs and stream entries at fixed rates. A worker and a consumer group take them on another
node. The queue and the stream are trimmed, so memory and disk should level off.`,
  options: {
    Load: {
      minutes: decimal('minutes MINUTES', 60, [0.01], 'duration'),
      jobsPerS: integer('jobs', 100, [1, 100_000], 'jobs per second'),
      entriesPerS: integer('entries', 200, [1, 100_000], 'stream entries per second'),
    },
    Servers: {
      nodes: nodeCount(3),
      maxMemory: option('max-memory SIZE', '512MiB', "each node's memory limit", String),
      kvd: KVD,
      dataParent: DATA,
    },
    Report: { periods: integer('rows', 12, [1, 1000], 'rows of the report') },
  },

  async run({ minutes, jobsPerS, entriesPerS, nodes, maxMemory, kvd, dataParent, periods }, host) {
    const { shell } = host;
    const { addresses } = await host.startCluster({
      nodes,
      kvd,
      dataParent,
      flags: ['--max-memory', maxMemory],
    });
    const controls: ControlConnection[] = [];
    for (const address of addresses)
      controls.push(host.closing(await ControlConnection.open(address, shell)));
    const [first, last] = [addresses[0]!, addresses.at(-1)!];
    const loads = new SteadyLoads(host);
    const rows: Row[] = [];
    try {
      await loads.startQueue(first, last, jobsPerS);
      await loads.startStream(last, first, entriesPerS);
      const startMs = shell.clock.monotonicMs();
      for (let period = 1; period <= periods; period++) {
        const minute = (minutes * period) / periods;
        const leftMs = () => startMs + minute * 60_000 - shell.clock.monotonicMs();
        const samples = controls.map((): Sample[] => []);
        do {
          await pause(shell.clock, Math.max(0, Math.min(SAMPLE_MS, leftMs())));
          for (const [i, control] of controls.entries()) samples[i]!.push(await sampleOf(control));
        } while (leftMs() > 0);
        const row = { minute, jobs: loads.jobs, streamEntries: loads.entries, ...summarize(samples) };
        rows.push(row);
        shell.say(COLUMNS.map(([heading, cell]) => `${heading} ${cell(row)}`).join('; '));
      }
    } finally {
      await loads.stop();
    }
    return { rows, errors: loads.errors };
  },

  isComplete: ({ errors }) => errors === 0,

  report: ({ rows, errors }) => [
    ...table(rows, COLUMNS, [
      'growth',
      '',
      '',
      ...FIGURES.map(([, field]) => shown(lateGrowth(rows, field), percentChange)),
    ]),
    '',
    `Each figure is the period's peak on any node. ${grouped(errors)} requests failed.`,
    "heap: the period's lowest, which follows a garbage collection.",
    'keys: stored entries, including tombstones and pages.',
    'growth: from the middle third of the run to the last.',
  ],
});
