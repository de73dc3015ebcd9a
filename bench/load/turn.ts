/** Runs a load for a measured window. */
import { pause } from '../../src/ports/pause.ts';
import type { Shell } from '../harness/shell.ts';
import { growthPer } from '../harness/statistics.ts';
import { preciseGroupCpuUs } from '../servers/process-cpu.ts';
import type { DriverOptions } from './driver.ts';
import { LoadDriver } from './driver.ts';
import { Measurement } from './measurement.ts';
import type { WarmUp } from './warm-up.ts';

/** Longer than a server's request timeout. */
const DRAIN_MS = 10_000;

/** One window of one load on one of the compared stores. */
export interface Turn {
  readonly operationsPerSecond: number;
  readonly p50Us: number;
  readonly p99Us: number;
  /** The user and system time of all server processes, per operation; null if unknown. */
  readonly serverCpuUs: number | null;
  /** Cores that the load generator kept busy; it has one thread. */
  readonly generatorCores: number;
  /** By code. */
  readonly errors: Readonly<Record<string, number>>;
  readonly connectionsLost: number;
}

export interface WindowOptions<Sample> extends Omit<DriverOptions, 'clock' | 'tally'> {
  readonly times: { readonly warmupS: number; readonly durationS: number };
  /** Reads the servers' counters, at both ends of the window. */
  readonly sample: () => Sample | Promise<Sample>;
  /** Runs under load, before the fixed warm-up. */
  readonly warm?: (measurement: Measurement) => Promise<WarmUp | undefined>;
}

/** Warms up, measures, waits for the requests in flight, and closes the connections. */
export async function measureWindow<Sample>(options: WindowOptions<Sample>, shell: Shell) {
  const { connections, schedule, times, sample } = options;
  const { clock } = shell;
  const measurement = new Measurement();
  const driver = new LoadDriver({ ...options, clock, tally: measurement });
  try {
    driver.start();
    const warmUp = await options.warm?.(measurement);
    await pause(clock, times.warmupS * 1000);
    const before = await sample();
    const start = shell.ownCpu();
    measurement.begin(clock.monotonicMs());
    await pause(clock, times.durationS * 1000);
    measurement.end(clock.monotonicMs());
    const end = shell.ownCpu();
    const overdue = schedule?.overdue(clock.monotonicMs()) ?? 0;
    const after = await sample();
    driver.stop();
    if (!(await driver.idle(DRAIN_MS))) measurement.unanswered(driver.inFlight);

    const ownCpu = { userUs: end.userUs - start.userUs, systemUs: end.systemUs - start.systemUs };
    const summary = {
      operationsPerSecond: measurement.operations / measurement.seconds,
      generatorCores: (ownCpu.userUs + ownCpu.systemUs) / (measurement.seconds * 1e6),
      errors: Object.fromEntries([...measurement.errors].sort(([a], [b]) => (a < b ? -1 : 1))),
      connectionsLost: connections.filter(({ isOpen }) => !isOpen).length,
    };
    return { measurement, summary, before, after, ownCpu, overdue, warmUp };
  } finally {
    for (const connection of connections) connection.close();
  }
}

/** @param pids the server processes whose CPU time is counted. */
export async function measureTurn(
  load: Omit<WindowOptions<never>, 'sample'>,
  pids: readonly number[],
  shell: Shell,
): Promise<Turn> {
  const sample = () => preciseGroupCpuUs(pids);
  const { measurement, summary, before, after } = await measureWindow({ ...load, sample }, shell);
  const { p50, p99 } = measurement.allLatencies().summary();
  return {
    ...summary,
    p50Us: p50,
    p99Us: p99,
    serverCpuUs: growthPer(before, after, measurement.operations),
  };
}

export function isTurnComplete(turn: Turn): boolean {
  return turn.operationsPerSecond > 0 && turn.connectionsLost === 0;
}
