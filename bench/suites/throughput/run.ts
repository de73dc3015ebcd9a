/**
 * One throughput run. The nodes' CPU time comes from their status at both ends of the window. A busy node responds late, so each
 * node's use is divided by the time between its own two responses.
 */
import type { Address } from '../../../src/ports/network.ts';
import { usageError } from '../../harness/options.ts';
import type { CpuTime, Shell } from '../../harness/shell.ts';
import type { DriverOptions } from '../../load/driver.ts';
import type { Measurement } from '../../load/measurement.ts';
import { Payload } from '../../load/payload.ts';
import { RateSchedule } from '../../load/rate-schedule.ts';
import { measureWindow } from '../../load/turn.ts';
import { warmUntilSteady, watchWindow } from '../../load/warm-up.ts';
import { INCREMENT, INCREMENT_WITH_ID, Workload } from '../../load/workload.ts';
import { connectionSettings } from '../../protocols/connection.ts';
import { ControlConnection } from '../../protocols/control-connection.ts';
import type { NativeConnection } from '../../protocols/native-connection.ts';
import { openConnections } from '../../protocols/native-connection.ts';
import { fetchRing, fetchUsage, type NodeUsage, type RingMember } from '../../servers/node-info.ts';
import {
  type ClusterInfo,
  type CpuPerOperation,
  type NodeResult,
  type RunResult,
  type RunSettings,
  runName,
} from './result.ts';
import { fetchRouter } from './routing.ts';

const MS_PER_S = 1000;
const US_PER_MS = 1000;
const WARM_UP_WINDOW_MS = 1000;

export interface Target {
  /** Nodes that the load is spread over. */
  readonly addresses: readonly Address[];
  readonly cluster: ClusterInfo;
}

interface WatchedNode {
  readonly member: RingMember;
  readonly control: ControlConnection;
}

/** @throws KvError `CONNECT_FAILED` when a node that the load goes to cannot be reached. */
export async function runLoad(target: Target, settings: RunSettings, shell: Shell): Promise<RunResult> {
  const nodes = await watchNodes(target.addresses, shell);
  try {
    const routing = settings.routed === true && { accepts: await acceptsOwnKeys(nodes, settings) };
    const shared = connectionSettings(settings, shell);
    const load = {
      connections: await openConnections(target.addresses, settings.connections, shared),
      source: new Workload(settings),
      times: settings,
      sample: () => sampleNodes(nodes, shell),
      warm: (measurement: Measurement) =>
        warmUntilSteady(settings.maxWarmupS ?? 0, shell.clock, () =>
          watchWindow(WARM_UP_WINDOW_MS, shell.clock, async () => ({
            cpuUs: totalCpuUs(await sampleNodes(nodes, shell)),
            operations: measurement.warmupOperations,
          })),
        ),
      ...(settings.rate !== null && { schedule: new RateSchedule(settings.rate, shell.clock.monotonicMs()) }),
      ...routing,
    };
    const figures = figuresOf(await measureWindow(load, shell), nodes, settings);
    return { name: runName(settings, target.cluster), settings, cluster: target.cluster, ...figures };
  } finally {
    for (const node of nodes) node.control.close();
  }
}

/** Makes each connection accept only the keys whose first replica is its node. */
async function acceptsOwnKeys(
  nodes: readonly WatchedNode[],
  settings: RunSettings,
): Promise<NonNullable<DriverOptions['accepts']>> {
  const firstReplicaOf = await fetchRouter(nodes[0]!.control);
  const payload = new Payload(settings.valueBytes, settings.seed);
  return (connection, { kind, key }) => {
    const isCounter = kind === INCREMENT || kind === INCREMENT_WITH_ID;
    return (
      firstReplicaOf(isCounter ? payload.counter(key) : payload.key(key)) ===
      (connection as NativeConnection).address
    );
  };
}

/** Connects to every live member, because replicas spend CPU time whichever node coordinates. */
async function watchNodes(addresses: readonly Address[], shell: Shell): Promise<WatchedNode[]> {
  const first = addresses[0];
  if (first === undefined) throw usageError('no node addresses given');
  const entry = await ControlConnection.open(first, shell);
  const watched: WatchedNode[] = [];
  try {
    const { members, live } = await fetchRing(entry);
    for (const member of members) {
      if (!live.includes(member.name)) continue;
      watched.push({ member, control: await ControlConnection.open(member.address, shell) });
    }
  } catch (error) {
    for (const node of watched) node.control.close();
    throw error;
  } finally {
    entry.close();
  }
  return watched;
}

/** Undefined for a node that no longer responds. */
function sampleNodes(nodes: readonly WatchedNode[], shell: Shell): Promise<(NodeUsage | undefined)[]> {
  const nowMs = () => shell.clock.monotonicMs();
  return Promise.all(
    nodes.map(({ member, control }) =>
      fetchUsage(control, nowMs).catch((error: Error) => {
        shell.say(`cannot read the status of ${member.name}: ${error.message}`);
        return undefined;
      }),
    ),
  );
}

function totalCpuUs(usages: readonly (NodeUsage | undefined)[]): number | undefined {
  let sum = 0;
  for (const usage of usages) {
    if (usage?.cpu === undefined) return undefined;
    sum += usage.cpu.userUs + usage.cpu.systemUs;
  }
  return sum;
}

type LoadWindow = Awaited<ReturnType<typeof measureWindow<(NodeUsage | undefined)[]>>>;

function figuresOf(window: LoadWindow, nodes: readonly WatchedNode[], { rate }: RunSettings) {
  const { measurement, summary, before, after, overdue } = window;
  const { operations, seconds, reads, writes } = measurement;
  const all = measurement.allLatencies();
  const delays = measurement.sendDelays.summary();
  const isMixed = reads.count > 0 && writes.count > 0;
  const loads = nodes.map((_, i) => coresBetween(before[i], after[i]));
  return {
    seconds,
    operations,
    ...summary,
    latencyUs: all.summary(),
    readLatencyUs: isMixed ? reads.summary() : null,
    writeLatencyUs: isMixed ? writes.summary() : null,
    latencyBuckets: all.buckets(),
    warmupErrors: measurement.warmupErrors,
    warmUp: window.warmUp,
    serverCpu: serverCpu(loads, summary.operationsPerSecond),
    generatorCpu: perOperation(window.ownCpu, operations),
    nodes: nodes.map(({ member }, i) => nodeResult(member, loads[i], after[i])),
    rounds: roundsPerOperation(window, summary.operationsPerSecond),
    openLoop: rate === null ? null : { overdue, sendDelayP50Us: delays.p50, sendDelayP99Us: delays.p99 },
  };
}

/** Cores kept busy, in user and in system code. */
interface Cores {
  readonly user: number;
  readonly system: number;
}

function coresBetween(before: NodeUsage | undefined, after: NodeUsage | undefined): Cores | undefined {
  if (before?.cpu === undefined || after?.cpu === undefined) return undefined;
  const elapsedUs = (after.atMs - before.atMs) * US_PER_MS;
  return {
    user: (after.cpu.userUs - before.cpu.userUs) / elapsedUs,
    system: (after.cpu.systemUs - before.cpu.systemUs) / elapsedUs,
  };
}

function roundsPerOperation({ before, after }: LoadWindow, operationsPerSecond: number): number | null {
  let perSecond = 0;
  for (const [i, last] of after.entries()) {
    const first = before[i];
    if (first?.atomicRounds === undefined || last?.atomicRounds === undefined) return null;
    perSecond += ((last.atomicRounds - first.atomicRounds) / (last.atMs - first.atMs)) * MS_PER_S;
  }
  return perSecond === 0 || operationsPerSecond === 0 ? null : perSecond / operationsPerSecond;
}

function serverCpu(
  loads: readonly (Cores | undefined)[],
  operationsPerSecond: number,
): CpuPerOperation | null {
  const total = { userUs: 0, systemUs: 0 };
  for (const cores of loads) {
    if (cores === undefined) return null;
    total.userUs += cores.user * 1e6;
    total.systemUs += cores.system * 1e6;
  }
  return perOperation(total, operationsPerSecond);
}

function perOperation(cpu: CpuTime, operations: number): CpuPerOperation {
  const count = Math.max(1, operations); // Keeps the figures finite.
  return {
    us: (cpu.userUs + cpu.systemUs) / count,
    userUs: cpu.userUs / count,
    systemUs: cpu.systemUs / count,
  };
}

function nodeResult(member: RingMember, cores: Cores | undefined, use: NodeUsage | undefined): NodeResult {
  return {
    name: member.name,
    address: member.address,
    cores: cores === undefined ? null : cores.user + cores.system,
    rssBytes: use?.rssBytes ?? null,
  };
}
