/** `npm run bench -- outage`: keeps one node down under a load of expiring keys, and then restarts it. */
import { type ReportedStatus, readStatus } from '../../../src/base/node-status.ts';
import { STATUS } from '../../../src/wire/message-type.ts';
import { integer, option } from '../../harness/options.ts';
import { DATA, KVD } from '../../harness/shared-options.ts';
import { poll } from '../../harness/shell.ts';
import { errorCount } from '../../harness/statistics.ts';
import { defineSuite } from '../../harness/suite.ts';
import { loadKeys } from '../../load/preload.ts';
import { ControlConnection } from '../../protocols/control-connection.ts';
import { ExpiringLoad } from './load.ts';
import {
  GROWTH_MAX,
  LEVEL_AFTER_S,
  type OutageResult,
  outageReport,
  problemsOf,
  progressLine,
  type Sample,
} from './result.ts';
import { changeWitnesses, checkWitnesses, GROUP_KEYS, OLD_KEYS, VALUES } from './witnesses.ts';

const POLL_MS = 500;
const RETURN_MS_MAX = 600_000;
const MIB = 1024 * 1024;

export const outageSuite = defineSuite({
  name: 'outage',
  summary: 'one node down for a long time, under expiring keys',
  about: `
Writes ${OLD_KEYS} keys without a TTL to three nodes, kills one node, deletes ${GROUP_KEYS} of the keys and
adds as many. It then writes new keys with 30-byte values and a TTL of 2 s through the other two
nodes, and restarts the third under that load. Once the cluster has settled, it reads the keys
without a TTL through that node, with R=1 and then R=3. By default, this takes about 35 minutes.

The run fails if a write fails, the node does not return within ${RETURN_MS_MAX / 60_000} minutes, a deleted key is back
or a lasting key is lost. An outage of at least ${LEVEL_AFTER_S / 60} minutes also fails if the peak memory or disk
use of its last third exceeds ${GROWTH_MAX} times that of its middle third.`,
  options: {
    Load: {
      keys: integer('keys N', 8_150_000, [1, 2_000_000_000], 'expiring keys to write before the restart'),
      rate: integer('rate N', 4000, [1, 1_000_000], 'new keys per second'),
      sampleS: integer('sample SECONDS', 20, [1, 3600], 'time between samples'),
    },
    Servers: {
      maxMemory: option('max-memory SIZE', '192MiB', "each node's memory limit", String),
      kvd: KVD,
      dataParent: DATA,
    },
  },

  async run({ keys, rate, sampleS, maxMemory, kvd, dataParent }, host): Promise<OutageResult> {
    const { shell } = host;
    const { clock } = shell;
    const cluster = await host.startCluster({ kvd, dataParent, flags: ['--max-memory', maxMemory] });
    const victim = cluster.nodes[2]!;
    const survivors = cluster.addresses.slice(0, 2);
    const controls: ControlConnection[] = [];
    for (const address of survivors)
      controls.push(host.closing(await ControlConnection.open(address, shell)));

    // The victim must hold the keys that are deleted without it.
    await loadKeys(cluster.addresses, { ...VALUES, keys: OLD_KEYS, w: 3 }, shell);
    shell.say(`killing ${victim.name}`);
    await victim.kill();
    await host.scoped(() => changeWitnesses(survivors[0]!, host));

    const load = new ExpiringLoad();
    await load.start(survivors, rate, host);
    const startMs = clock.monotonicMs();
    const elapsedS = () => (clock.monotonicMs() - startMs) / 1000;
    const sampleUntil = async (limitMs: number, isDone: () => boolean | Promise<boolean>) => {
      const samples: Sample[] = [];
      const fromS = elapsedS();
      await poll(clock, { intervalMs: POLL_MS, limitMs }, async () => {
        host.checkNotInterrupted();
        if (!load.isConnected) {
          const exited = cluster.nodes.find((node) => node !== victim && node.hasExited);
          throw new Error(exited?.exitReport ?? "a node closed the load's connection");
        }
        const isLast = await isDone();
        if (isLast || elapsedS() >= fromS + (samples.length + 1) * sampleS) {
          samples.push(await takeSample(elapsedS(), load, controls));
          shell.say(progressLine(samples.at(-1)!));
        }
        return isLast;
      });
      return samples;
    };
    const down = await sampleUntil(Number.POSITIVE_INFINITY, () => load.answered >= keys);

    shell.say(`restarting ${victim.name}`);
    const restartS = elapsedS();
    cluster.restart(victim);
    let returnProblem: string | null = null;
    const returning = await sampleUntil(RETURN_MS_MAX, async () => {
      returnProblem = (await cluster.notSettled()) ?? null;
      return returnProblem === null || victim.hasExited;
    });
    const returnS = elapsedS() - restartS;
    await load.finish();

    // R=1 reads the node's own copy. It comes first, because R=3 would repair that copy.
    const checks = [];
    if (returnProblem === null)
      for (const r of [1, 3]) checks.push({ r, ...(await checkWitnesses(victim.address, r, host)) });
    return { down, returning, errors: load.errors, returnS, returnProblem, checks };
  },

  isComplete: (result) => problemsOf(result).length === 0,
  report: outageReport,
});

async function takeSample(
  seconds: number,
  load: ExpiringLoad,
  controls: readonly ControlConnection[],
): Promise<Sample> {
  const writes = { keys: load.answered, failed: errorCount(load.errors), slowestMs: load.takeSlowestMs() };
  const statuses = await Promise.all(controls.map(async (one) => readStatus(await one.request(STATUS))));
  const highest = (figure: (status: ReportedStatus) => number | undefined) =>
    Math.max(...statuses.map((status) => figure(status) ?? 0));
  return {
    seconds,
    ...writes,
    memoryMib: highest(({ memory }) => memory?.usedBytes) / MIB,
    diskMib: highest(({ storage }) => storage?.diskBytes) / MIB,
    entries: highest(({ storage }) => storage?.entries),
    tombstones: highest(({ tombstones }) => tombstones?.waiting),
    // Each node counts the rounds that it leads.
    collected: statuses.reduce((sum, { tombstones }) => sum + (tombstones?.collected ?? 0), 0),
    hints: highest(({ hints }) => hints?.hints),
    epoch: highest(({ epoch }) => epoch),
  };
}
