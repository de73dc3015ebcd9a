/**
 * BullMQ and a consumer group run every acknowledged job, while nodes are killed, paused and replaced. Each node suffers one of these
 * faults, and in the full form all of them.
 *
 * @runsAlone a busy machine would exceed the clients' timeouts, and move them before the fault.
 */
import t, { type Test } from 'tap';
import { inFull } from '../support/long.ts';
import { RealCluster, type RealNode } from '../support/real-cluster.ts';
import { run, until } from './program.ts';
import { Ledger, startBullmq, startConsumerGroup } from './queue-applications.ts';

const JOBS_PER_STEP = 3;
const QUEUES = [
  { name: 'BullMQ', start: startBullmq, ledger: new Ledger() },
  { name: 'the consumer group', start: startConsumerGroup, ledger: new Ledger() },
];

/** Each requires progress without the node, and then restores three nodes. */
const FAULTS: Record<string, (node: RealNode, cluster: RealCluster, t: Test) => Promise<void>> = {
  async killed(node, cluster) {
    await node.end('SIGKILL');
    await progress();
    await node.up(othersOf(node, cluster));
  },
  async paused(node) {
    node.signal('SIGSTOP');
    await progress().finally(() => node.signal('SIGCONT'));
  },
  async replaced(node, cluster, t) {
    const join = othersOf(node, cluster);
    const successor = await cluster.add({ name: `${node.name}-new`, join, options: ['--weight', '0'] });
    await successor.up();
    await node.end('SIGKILL');
    cluster.forget(node.name);
    await progress();
    await cluster.agree();
    const replace = ['cluster', 'replace', node.name, successor.name, '--dead'];
    const { code, stderr } = await run(t, 'kvcli', ['--host', join.join(','), ...replace]);
    if (code !== 0) throw new Error(stderr);
  },
};

function othersOf(node: RealNode, cluster: RealCluster): string[] {
  return cluster.addresses.filter((address) => address !== node.address);
}

/** Waits until each queue has run jobs that were sent after this call. */
async function progress(): Promise<void> {
  await Promise.all(
    QUEUES.map(({ name, ledger: { sent, runs } }) =>
      until(
        `${name} runs new jobs`,
        () => [...runs.keys()].filter((job) => job > sent).length >= JOBS_PER_STEP,
      ),
    ),
  );
}

/** Clients stay where a fault has moved them, so each fault gets new ones, whose first sentinel is its victim. */
async function startLoad(t: Test, sentinels: readonly string[]): Promise<void> {
  for (const { start, ledger } of QUEUES) {
    const application = await start(sentinels, ledger);
    const stop = ledger.produce(application);
    t.teardown(() => stop().then(application.close));
  }
  await progress();
}

t.test('queues in Sentinel mode', async (t) => {
  const cluster = await RealCluster.start(t, 3, ['--disconnect-when-cut-off']);
  for (const [i, [fault, apply]] of Object.entries(FAULTS).entries())
    for (const node of inFull(cluster.nodes, [cluster.nodes[i]!])) {
      await t.test(`${node.name} is ${fault}`, async (t) => {
        await startLoad(t, [node.address, ...othersOf(node, cluster)]);
        await apply(node, cluster, t);
        await cluster.agree();
        await t.resolves(progress(), 'jobs run during and after the fault');
      });
      if (!t.passing()) return;
    }

  for (const { name, start, ledger } of QUEUES)
    await t.test(name, async (t) => {
      const { unfinished, close } = await start(cluster.addresses, ledger);
      t.teardown(close);
      const isDrained = async () => ledger.notRun.length === 0 && (await unfinished()) === 0;
      await t.resolves(until('the queue is empty', isDrained), 'no job stays in progress or fails');
      t.strictSame(ledger.notRun, [], 'every acknowledged job ran');
      t.comment(
        `${ledger.acknowledged.length} of ${ledger.sent} jobs were acknowledged; ${ledger.repeated} ran twice or more`,
      );
      for (const error of ledger.errors) t.comment(`error: ${error}`);
    });
});
