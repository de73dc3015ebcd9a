/** The rows that run a closed loop, and their measurement. */
import type { Address } from '../../../src/ports/network.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Host } from '../../harness/host.ts';
import { errorCount, growthPer } from '../../harness/statistics.ts';
import { type OutcomeSummary, Outcomes } from '../../load/outcomes.ts';
import { type WarmUp, warmUntilSteady } from '../../load/warm-up.ts';
import { connectIoredis } from '../../protocols/ioredis.ts';
import { preciseGroupCpuUs } from '../../servers/process-cpu.ts';
import { hotScript, jobs, type Load, type LoadRun, newPairs, samePair, sum } from './loads.ts';

/** Longer than a node's own limit for a transaction. */
const TIMEOUT_MS = 60_000;
const WARM_UP_WINDOW_S = 2;

export interface Row {
  readonly name: string;
  readonly title: string;
  readonly load: Load;
  /** Operations in flight. */
  readonly clients: number;
  /** How often an operation repeats its main step, which warms up that much sooner. */
  readonly steps?: number;
  /** Default: one per client. */
  readonly connections?: number;
  /** The wait before each operation, in which a node can finish the previous one's background work. */
  readonly pauseRoundTrips?: number;
}

export const SCRIPT_ROWS: readonly Row[] = [
  { name: 'jobs', title: '50 jobs on 50 connections', load: jobs((client) => [client, client]), clients: 50 },
  {
    name: 'jobs-pipelined',
    title: '50 jobs, one producer and one worker',
    load: jobs(() => [0, 1]),
    clients: 50,
    connections: 2,
  },
  { name: 'hot-script', title: 'one hot key, 50 connections', load: hotScript, clients: 50 },
  { name: 'sum-or-0', title: 'sum of 1,000 keys, with "or 0"', load: sum('or 0'), clients: 1, steps: 1000 },
  { name: 'sum', title: 'sum of 1,000 keys', load: sum(''), clients: 1, steps: 1000 },
];

export const DELAYED_ROWS: readonly Row[] = [
  { name: 'new-keys', title: 'two new keys', load: newPairs, clients: 1, pauseRoundTrips: 2 },
  {
    name: 'own-keys',
    title: 'two keys that the node wrote last',
    load: samePair,
    clients: 1,
    pauseRoundTrips: 2,
  },
  { name: 'contended', title: '12 clients on the same two keys', load: samePair, clients: 12 },
];

export interface RowResult extends OutcomeSummary {
  readonly operationsPerSecond: number;
  /** Of all servers, per successful operation. */
  readonly serverCpuUs: number | null;
  readonly warmUp?: WarmUp | undefined;
}

interface RowSettings {
  readonly servers: { readonly addresses: readonly Address[]; readonly pids: readonly number[] };
  readonly maxWarmupS?: number;
  readonly warmupS: number;
  readonly durationS: number;
  readonly roundTripMs?: number;
}

/**
 * Each client runs at least one operation, and the measurement lasts until the last one ends.
 * @throws AssertionError if a result is wrong.
 */
export function measureRow(row: Row, settings: RowSettings, host: Host): Promise<RowResult> {
  const { servers, warmupS } = settings;
  // Starts at the second node, because the first is the arbiter and saves a hop.
  const connect = (_: unknown, i: number) =>
    connectIoredis(servers.addresses[(i + 1) % servers.addresses.length]!, TIMEOUT_MS, host);
  return host.scoped(async () => {
    const connections = await Promise.all(Array.from({ length: row.connections ?? row.clients }, connect));
    const warmUp = await warmUntilSteady(settings.maxWarmupS ?? 0, host.shell.clock, async (index) => {
      const run = await row.load(connections, `warm-${index}-${row.name}:`);
      const { operations, serverCpuUs } = await runLoop(
        row,
        run,
        { ...settings, durationS: WARM_UP_WINDOW_S },
        host,
      );
      return { operations: operations * (row.steps ?? 1), cpuUs: serverCpuUs };
    });
    if (warmupS > 0)
      await runLoop(
        row,
        await row.load(connections, `warm-${row.name}:`),
        { ...settings, durationS: warmupS },
        host,
      );
    return { ...(await runLoop(row, await row.load(connections, `${row.name}:`), settings, host)), warmUp };
  });
}

async function runLoop(row: Row, run: LoadRun, settings: RowSettings, host: Host): Promise<RowResult> {
  const { servers, durationS, roundTripMs = 0 } = settings;
  const { clock } = host.shell;
  const outcomes = new Outcomes(clock);
  const cpuBeforeUs = preciseGroupCpuUs(servers.pids);
  const startMs = clock.monotonicMs();
  const elapsedS = () => (clock.monotonicMs() - startMs) / 1000;
  const runClient = async (_: unknown, client: number) => {
    do {
      host.checkNotInterrupted();
      if (row.pauseRoundTrips !== undefined) await pause(clock, row.pauseRoundTrips * roundTripMs);
      await outcomes.record(() => run.operate(client));
    } while (elapsedS() < durationS);
  };
  await Promise.all(Array.from({ length: row.clients }, runClient));
  const summary = outcomes.summary();
  const operationsPerSecond = summary.operations / elapsedS();
  const serverCpuUs = growthPer(cpuBeforeUs, preciseGroupCpuUs(servers.pids), summary.operations);
  await run.verify?.(errorCount(summary.errors));
  return { ...summary, operationsPerSecond, serverCpuUs };
}
