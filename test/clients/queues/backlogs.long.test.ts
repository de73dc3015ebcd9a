/**
 * The situations of `npm run bench -- backlog`, with real clients, at about a hundredth of their size and of the nodes' thresholds.
 * The nodes run in this process, because `kvd` has no flags for the thresholds.
 */
import t, { type Test } from 'tap';
import { currentEnvironment } from '../../../bench/harness/environment.ts';
import { Host } from '../../../bench/harness/host.ts';
import { systemShell } from '../../../bench/harness/shell.ts';
import { openScene } from '../../../bench/suites/backlog/situation.ts';
import { SITUATIONS, type SituationName } from '../../../bench/suites/backlog/situations.ts';
import { launchCluster } from '../../../cli/embed/cluster.ts';
import { planCluster } from '../../../cli/embed/options.ts';
import { Startup } from '../../../cli/embed/startup.ts';
import type { Thresholds } from '../../../src/server/serve.ts';
import { closedWith } from '../../support/embedded.ts';

const COUNTERS = {
  large: 'quoral_transaction_large_total',
  long: 'quoral_transaction_long_runs_total',
  streamed: 'quoral_streamed_replies_total',
};
type Path = keyof typeof COUNTERS;

const KIB = 1024;
const THRESHOLDS: Thresholds = {
  transactionLimits: {
    small: { keysMax: 40, writtenBytesMax: 120 * KIB },
    large: { heldBytesMax: 160 * KIB },
    flatRecordBytesMax: 5 * KIB,
  },
  workLimits: { loopSteps: 40_000 },
  pieceBytes: 8 * KIB,
};

/** The paths that each must take. It may take others too. */
const CASES: Record<Exclude<SituationName, 'blocked'>, readonly [size: number, ...Path[]]> = {
  laravel: [100, 'long'],
  'add-bulk': [50, 'large', 'long'],
  multi: [100, 'large'],
  invalidate: [100, 'large', 'long'],
  decode: [150, 'long'],
  lrange: [1000, 'streamed'],
  lpos: [1000, 'streamed'],
  lrem: [3000, 'long'],
  rename: [1000, 'large'],
  hkeys: [5000, 'streamed'],
  zunionstore: [3000, 'large', 'long'],
  zrange: [5000, 'streamed'],
  stalled: [50, 'large', 'long'],
  'remove-on-complete': [100, 'large', 'long'],
  drain: [100, 'large', 'long'],
  clean: [100, 'large', 'long'],
  flow: [100, 'large', 'long'],
  purge: [100, 'large', 'long'],
  overwrite: [500, 'large', 'long'],
  'large-values': [150_000, 'large', 'long'],
};

const shell = systemShell();
const host = new Host(shell, currentEnvironment([], shell));

function countOf(path: Path, metrics: string): number {
  return Number(new RegExp(`^${COUNTERS[path]}\\S* (\\d+)$`, 'm').exec(metrics)![1]);
}

async function startNodes(t: Test, nodes: number, options: Thresholds) {
  const plan = await planCluster({ nodes, http: '127.0.0.1:0' });
  const plans = plan.nodes.map((node) => ({ ...node, ...options }));
  const cluster = await closedWith(
    t,
    Startup.run(plan, (startup) => launchCluster(plans, startup)),
  );
  return cluster.nodes[0]!;
}

t.test('a backlog beyond the thresholds is worked off', async (t) => {
  const node = await startNodes(t, 3, THRESHOLDS);
  const readMetrics = async () => (await fetch(`http://${node.httpAddress}/metrics`)).text();
  for (const [name, [size, ...paths]] of Object.entries(CASES)) {
    await t.test(`${name}: ${paths.join(', ')}`, (t) =>
      host.scoped(async () => {
        const step = await SITUATIONS[name as SituationName].prepare(
          await openScene(name, size, node.address, host),
        );
        const before = await readMetrics();
        const check = await step();
        const after = await readMetrics();
        await check();
        for (const path of paths) t.ok(countOf(path, after) > countOf(path, before), path);
      }),
    );
  }
});

t.test('blocked: workers on the same queues fit in the memory for clients', async (t) => {
  // A fiftieth of the workers, and of the budget of a node with 512 MiB.
  const { address } = await startNodes(t, 1, { clientMemoryBytes: 1310 * KIB });
  await host.scoped(async () => {
    const step = await SITUATIONS.blocked.prepare(await openScene('blocked', 100, address, host));
    await t.resolves(async () => (await step())());
  });
});
