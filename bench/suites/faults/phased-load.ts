/** The constant load of `faults` and `moving`, which is counted in phases. */
import { loadavg } from 'node:os';
import { connect } from '../../../src/client/index.ts';
import type { Host } from '../../harness/host.ts';
import type { Option, Settings } from '../../harness/options.ts';
import { decimal } from '../../harness/options.ts';
import { DATA, FSYNC, GET_SHARE, keyCount, SEED, VALUE_SIZE } from '../../harness/shared-options.ts';
import { growthPer } from '../../harness/statistics.ts';
import { Payload } from '../../load/payload.ts';
import { loadKeys } from '../../load/preload.ts';
import { Workload } from '../../load/workload.ts';
import type { ClusterOptions } from '../../servers/cluster.ts';
import { serverCpuUs } from '../../servers/process-cpu.ts';
import { drained, OpenLoad } from './open-load.ts';
import { PhaseTally } from './phase-tally.ts';
import type { PhaseMeasurement, PhaseResult } from './result.ts';
import { phaseResult } from './result.ts';

/** High enough that no operation queues in the client, which would add the load generator's own delay to the latency. */
export const IN_FLIGHT_MAX = 50_000;

/** Longer than any operation may take. */
const DRAIN_MS = 5000;

export function phaseOptions(
  defaults: { rate: number; keys: number },
  nodes: Option<number>,
  durationS: Option<number>,
) {
  return {
    Cluster: { nodes, fsync: FSYNC, dataParent: DATA },
    Load: {
      rate: decimal('rate', defaults.rate, [1, 200_000], 'operations per second in every phase'),
      getShare: GET_SHARE,
      keys: keyCount(defaults.keys),
      valueBytes: VALUE_SIZE,
      durationS,
      seed: SEED,
    },
  };
}

export type PhaseSettings = Settings<ReturnType<typeof phaseOptions>>;
export type PhasedLoad = Awaited<ReturnType<typeof startPhasedLoad>>;

/** Starts a cluster, writes every key, and starts the load. Operations before the first phase are not counted. */
export async function startPhasedLoad(settings: PhaseSettings & ClusterOptions, host: Host) {
  const { shell } = host;
  const { clock } = shell;
  const { nodes, fsync, keys, seed, rate, getShare } = settings;
  shell.say(`starting ${nodes} nodes, fsync ${fsync}`);
  const cluster = await host.startCluster(settings);
  await loadKeys(cluster.addresses, settings, shell);
  const client = host.closing(await connect(cluster.addresses, { inFlightMax: IN_FLIGHT_MAX }));
  const source = new Workload({ workload: 'a', keys, seed, readShare: getShare });
  const payload = new Payload(settings.valueBytes, seed);
  const load = host.track(new OpenLoad({ clock, client, source, payload, rate, tally: new PhaseTally() }));
  const phases: PhaseMeasurement[] = [];
  /** Counts the operations that start between two phases. */
  const between = new PhaseTally();

  /** Counts the operations that start while `act` runs. */
  async function measure(name: string, act: () => Promise<unknown>, notes: readonly string[] = []) {
    shell.say(name);
    const tally = new PhaseTally();
    load.countWith(tally);
    const [startMs, cpuBefore] = [clock.monotonicMs(), serverCpuUs(cluster.pids)];
    await act();
    const seconds = (clock.monotonicMs() - startMs) / 1000;
    const cpuUs = growthPer(cpuBefore, serverCpuUs(cluster.pids));
    load.countWith(between);
    phases.push({ name, seconds, cpuUs, tally, loadAverage: loadavg()[0]!, notes });
    return { seconds, cpuUs };
  }

  async function finish(): Promise<PhaseResult[]> {
    load.stop();
    await drained([between, ...phases.map(({ tally }) => tally)], clock, DRAIN_MS);
    return phases.map(phaseResult);
  }
  return { shell, cluster, client, between, measure, finish };
}
