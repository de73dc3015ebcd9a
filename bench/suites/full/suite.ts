/** `npm run bench -- full`: checks that a node holds its stated capacity, and stays within its memory limit when it is full. Linux only. */
import { integer, integers, toggle, unsaved } from '../../harness/options.ts';
import { DATA, KVD, selection } from '../../harness/shared-options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { grouped, table } from '../../harness/table.ts';
import { FullNode, PIPELINE } from './full-node.ts';

const STEPS = ['flush', 'churn', 'script', 'delete'];
/** The churn runs at this share of the capacity that its tombstones leave. */
const CHURN_FILL = 0.9;
/** A tombstone stays for the grace period, and then waits for the collector. */
const COLLECTION_SECONDS = 30;

interface Plan {
  readonly steps: readonly string[];
  readonly churnRate: number;
  readonly churnSeconds: number;
  readonly graceSeconds: number;
}

type Row = Awaited<ReturnType<typeof measure>> & { limitMib: number; keyBytes: number; ttlSeconds: number };

export const fullSuite = defineSuite({
  name: 'full',
  summary: "a node's capacity, and its memory when it is full",
  about: `
For each limit, key size and TTL, writes values of 200 to 1,000 bytes to a new node until it refuses a key. Then:

  flush   sends FLUSHALL, and waits until the tombstones are collected
  churn   replaces keys at 90 % of the capacity that their tombstones leave
  script  runs a long script at that size
  delete  fills the node again, deletes each key, and waits until the tombstones are collected

Reports the stated capacity, the keys at the first refusal, and for each step the peak memory use and the refusals.`,
  options: {
    Node: {
      limitsMib: integers('max-memory LIST', '256', [128, 65_536], 'memory limits in MiB'),
      graceSeconds: integer('tombstone-grace SECONDS', 60, [15, 3600], 'how long tombstones stay'),
      kvd: unsaved(KVD),
      dataParent: DATA,
    },
    Load: {
      keySizes: integers('key-sizes LIST', '50', [24, 8000], 'key sizes in bytes'),
      ttls: integers('ttls LIST', '86400', [0, 31_536_000], 'TTLs in seconds; 0 for none'),
      isScattered: toggle('scattered', 'write the keys in random order, instead of counting up'),
      steps: selection('STEPS', 'step', STEPS, 'the steps to run'),
    },
    Churn: {
      churnRate: integer('churn-rate N', 1000, [PIPELINE, 1_000_000], 'keys to replace per second'),
      churnSeconds: integer('churn-seconds N', 600, [1, 86_400], 'duration'),
    },
  },

  async run(settings, host) {
    const { limitsMib, keySizes, ttls, graceSeconds } = settings;
    const cases = limitsMib.flatMap((limitMib) =>
      keySizes.flatMap((keyBytes) => ttls.map((ttlSeconds) => ({ limitMib, keyBytes, ttlSeconds }))),
    );
    const rows: Row[] = [];
    for (const load of cases) {
      host.shell.say(`${load.limitMib} MiB, keys of ${load.keyBytes} bytes, TTL ${load.ttlSeconds}`);
      const limits = ['--max-memory', `${load.limitMib}MiB`, '--tombstone-grace', `${graceSeconds}`];
      await host.scoped(async () => {
        const cluster = await host.startCluster({
          ...settings,
          nodes: 1,
          flags: ['--replicas', '1', ...limits],
        });
        const node = new FullNode(cluster, { ...settings, ...load }, host.shell);
        rows.push({ ...load, ...(await measure(node, settings).finally(() => node.close())) });
      });
    }
    return { rows };
  },

  report: ({ rows }) => [
    '',
    ...table(rows, [
      ...CASE,
      ['capacity', (row) => grouped(row.capacity)],
      ['refused at', (row) => grouped(row.fill.keys)],
      ['fill, peak MiB', (row) => figure(row.fill.peakMib)],
      ['flush', (row) => figure(row.flush?.peakMib)],
      ['churn', (row) => figure(row.churn?.peakMib)],
      ['script', (row) => figure(row.script?.peakMib)],
      ['delete', (row) => figure(row.deletion?.peakMib)],
    ]),
    '',
    ...table(rows, [
      ...CASE,
      ['fill, CPU s', (row) => figure(row.fill.cpuSeconds)],
      ['flush', (row) => figure(row.flush?.cpuSeconds)],
      ['delete', (row) => figure(row.deletion?.cpuSeconds)],
      ['flush, refusing s', (row) => figure(row.flush?.refusedSeconds)],
      ['delete', (row) => figure(row.deletion?.refusedSeconds)],
      ['script', (row) => figure(row.script?.refusedSeconds, 1)],
      ['churn, refused %', (row) => figure(row.churn?.refusedPercent, 1)],
      ['tombstones', (row) => figure(row.churn?.tombstones)],
    ]),
  ],
});

const CASE: [string, (row: Row) => string][] = [
  ['MiB', (row) => grouped(row.limitMib)],
  ['key', (row) => grouped(row.keyBytes)],
  ['TTL', (row) => (row.ttlSeconds > 0 ? 'yes' : 'no')],
];

function figure(value: number | undefined, decimals = 0): string {
  if (value === undefined) return '-';
  return decimals > 0 ? value.toFixed(decimals) : grouped(value);
}

async function measure(node: FullNode, { steps, churnRate, churnSeconds, graceSeconds }: Plan) {
  const step = <T extends object>(name: string, work: () => Promise<T>) =>
    steps.includes(name) ? node.measured(name, work) : undefined;
  const fill = await node.measured('fill', () => node.fill());
  // Releases up to 0.6.0 state no capacity.
  const capacity = (await node.state()).capacityKeys || fill.keys;
  const flush = await step('flush', () => node.flush());
  const keys = CHURN_FILL * (capacity - churnRate * (graceSeconds + COLLECTION_SECONDS));
  if (steps.includes('churn') || steps.includes('script')) await node.resize(keys);
  const churn = await step('churn', () => node.churn(churnRate, churnSeconds));
  const script = await step('script', () => node.runLongScript());
  const deletion = await step('delete', () => node.fill().then(() => node.deleteAll()));
  return { capacity, fill, flush, churn, script, deletion };
}
