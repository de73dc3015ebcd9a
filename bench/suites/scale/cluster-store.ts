/** The Quoral cluster under test: a {@link Store} whose nodes can also be watched, stopped and restarted. */

import { connect, type KvClient } from '../../../src/client/index.ts';
import type { Shell } from '../../harness/shell.ts';
import type { Cluster } from '../../servers/cluster.ts';
import type { NodeState } from '../../servers/node-state.ts';
import { cacheFiles } from '../../servers/page-cache.ts';
import { preciseGroupCpuUs } from '../../servers/process-cpu.ts';
import { HealingBench } from '../healing/bench.ts';
import { Monitor, type MonitorTimes, type Sample } from '../healing/monitor.ts';
import type { ScaleSettings } from './settings.ts';
import { Store } from './store.ts';

export const NODES = 3;
/** The shortest `--tombstone-grace` that `kvd` accepts. */
export const GRACE_S = 15;
const HINTS_MAX = 100_000;
/** Restoring the cluster after a row may take this many times `--wait`, because later rows depend on it. */
const RESTORE_WAITS = 4;
const TIMES: MonitorTimes = { sampleMs: 250, idleWindowMs: 1000, idleMsMax: 90_000 };

export class ClusterStore extends Store {
  readonly cluster: Cluster;
  readonly monitor: Monitor;
  readonly healing: HealingBench;
  /** The nodes run with other options than they started with. */
  isLimited = false;

  constructor(cluster: Cluster, keys: number, settings: ScaleSettings, shell: Shell) {
    const addresses = () => cluster.nodes.filter((node) => !node.hasExited).map((node) => node.address);
    super({ addresses, pids: () => cluster.pids, replicasAwaited: 0 }, keys, settings, shell);
    this.cluster = cluster;
    this.monitor = new Monitor(cluster, shell, {
      ...TIMES,
      idleMsMax: Math.min(TIMES.idleMsMax, this.restoreMs),
    });
    const healing = { ...settings, keys, hints: Math.min(keys, HINTS_MAX), quietS: TIMES.sampleMs / 1000 };
    this.healing = new HealingBench(healing, cluster, shell, this.monitor);
  }

  get waitMs(): number {
    return this.settings.waitS * 1000;
  }

  get restoreMs(): number {
    return RESTORE_WAITS * this.waitMs;
  }

  /** Restarts the nodes that an earlier row left down, and waits until the cluster is idle. */
  async recover(): Promise<void> {
    for (const node of this.cluster.nodes.filter(({ hasExited }) => hasExited)) {
      this.shell.say(`restarting ${node.exitReport.split('\n', 1)[0]}`);
      this.cluster.restart(node);
    }
    await this.monitor.untilIdle();
  }

  /** Restarts all nodes with their files in the page cache, and waits until they are idle. @param flags further options for this run. */
  async restartAll(flags: readonly string[]): Promise<void> {
    const { nodes } = this.cluster;
    await Promise.all(nodes.map((node) => node.stop(this.shell)));
    await cacheFiles(nodes.map(({ data }) => data));
    for (const node of nodes) this.cluster.restart(node, flags);
    this.isLimited = flags.length > 0;
    await this.monitor.untilIdle();
  }

  /** The CPU time of the running nodes since their start. */
  cpuUs(): number {
    return preciseGroupCpuUs(this.cluster.pids) ?? Number.NaN;
  }

  /** Waits until the tombstones of earlier rows are gone, so that their collection does not disturb the next. */
  async untilCollected(limitMs = this.waitMs): Promise<void> {
    const isDone = await this.monitor.until(
      (sample) => perNode(sample, 'tombstones') === 0,
      GRACE_S * 1000 + limitMs,
    );
    if (!isDone) this.shell.say('the cluster is not idle: tombstones are waiting for collection');
  }

  async withClient<T>(use: (client: KvClient) => Promise<T>): Promise<T> {
    const client = await connect(this.cluster.addresses);
    try {
      return await use(client);
    } finally {
      await client.close();
    }
  }
}

type Gauge = keyof Pick<NodeState, 'tombstones' | 'rssBytes' | 'diskBytes'>;

/** The mean over the nodes; NaN if one did not answer. */
export function perNode({ states }: Sample, gauge: Gauge): number {
  return states.reduce((sum, state) => sum + (state?.[gauge] ?? Number.NaN), 0) / states.length;
}
