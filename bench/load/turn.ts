/** One load over some connections, for a short while: what comparisons take turns with. */

import { type CpuTime, type Shell, sleep } from '../harness/shell.js';
import type { DrivenConnection } from '../protocols/native-connection.js';
import { LoadDriver } from './driver.js';
import { LatencyHistogram } from './histogram.js';
import { Measurement } from './measurement.js';
import { Workload, type WorkloadChoice } from './workload.js';

/** Longer than a server takes to give up a request. */
const DRAIN_MS = 10_000;

/** One load on one of those that are compared, once. */
export interface Turn {
  readonly operationsPerSecond: number;
  readonly p50Us: number;
  readonly p99Us: number;
  /** User and system time of all its server processes, per operation; null where the system does not say. */
  readonly serverCpuUs: number | null;
  /** Cores that the load generator kept busy; it has one thread. */
  readonly generatorCores: number;
  /** By code. */
  readonly errors: Readonly<Record<string, number>>;
  readonly connectionsLost: number;
}

export interface TurnOptions {
  /** Open, and closed at the end. */
  readonly connections: readonly DrivenConnection[];
  readonly choice: WorkloadChoice;
  /** CPU time of all server processes so far, in microseconds. */
  readonly serverUs: () => number | undefined;
  readonly times: { readonly warmupS: number; readonly durationS: number };
  readonly shell: Shell;
}

export async function measureTurn({
  connections,
  choice,
  serverUs,
  times,
  shell,
}: TurnOptions): Promise<Turn> {
  const { clock } = shell;
  const measurement = new Measurement();
  const driver = new LoadDriver({ clock, connections, source: new Workload(choice), tally: measurement });
  const use = (): Use => ({ serverUs: serverUs(), own: shell.ownCpu() });
  try {
    driver.start();
    await sleep(clock, times.warmupS * 1000);
    const before = use();
    measurement.begin(clock.monotonicMs());
    await sleep(clock, times.durationS * 1000);
    measurement.end(clock.monotonicMs());
    const after = use();
    driver.stop();
    if (!(await driver.idle(DRAIN_MS))) measurement.unanswered(driver.inFlight);
    const connectionsLost = connections.filter(({ isOpen }) => !isOpen).length;
    return { ...turnOf(measurement, before, after), connectionsLost };
  } finally {
    for (const connection of connections) connection.close();
  }
}

/** CPU time so far. */
interface Use {
  readonly serverUs: number | undefined;
  readonly own: CpuTime;
}

function turnOf(measurement: Measurement, before: Use, after: Use): Omit<Turn, 'connectionsLost'> {
  const { operations, seconds, reads, writes, errors } = measurement;
  const latencies = new LatencyHistogram();
  latencies.add(reads);
  latencies.add(writes);
  const isKnown = before.serverUs !== undefined && after.serverUs !== undefined && operations > 0;
  const ownUs = after.own.userUs + after.own.systemUs - before.own.userUs - before.own.systemUs;
  return {
    operationsPerSecond: operations / seconds,
    p50Us: latencies.percentileUs(50),
    p99Us: latencies.percentileUs(99),
    serverCpuUs: isKnown ? (after.serverUs - before.serverUs) / operations : null,
    generatorCores: ownUs / (seconds * 1e6),
    errors: Object.fromEntries(errors),
  };
}
