/** Measures commands on one connection. Any error or wrong reply ends the benchmark. */
import { growthPer, median } from '../../harness/statistics.ts';
import { type BatchConnection, itemsOf, textOf } from '../../protocols/batch-connection.ts';
import { groupIo, preciseGroupCpuUs } from '../../servers/process-cpu.ts';
import type { Request } from './workloads.ts';

const ROUNDS = 3;

export interface Cost {
  /** The median time from sending a command, or a whole pipeline, to its last reply. */
  readonly latencyUs: number;
  /** Of all servers, per command; null if unknown. */
  readonly cpuUs: number | null;
  readonly writtenBytes: number | null;
}

export interface Costs {
  readonly command: string;
  readonly sequential: Cost;
  readonly pipelined: Cost;
}

export interface Route {
  readonly connection: BatchConnection;
  readonly pids: readonly number[];
  /** After each pipeline of writes, WAIT for one replica, which makes a majority of Redis's three servers. */
  readonly needsWait: boolean;
}

export interface Load {
  readonly route: Route;
  readonly kind: 'read' | 'write' | 'transaction';
  next(): Request;
}

export interface Timing {
  readonly depth: number;
  readonly durationS: number;
  readonly warmupS: number;
}

/** The costs of each load, one command at a time and pipelined. */
export async function costsOf(command: string, loads: readonly Load[], timing: Timing): Promise<Costs[]> {
  const pipelined = await interleaved(loads, timing);
  const sequential = await interleaved(loads, { ...timing, depth: 1 });
  return loads.map((_, i) => ({ command, sequential: sequential[i]!, pipelined: pipelined[i]! }));
}

/** The loads take turns, so that a change in the machine's speed affects them alike. */
export async function interleaved(
  loads: readonly Load[],
  { depth, durationS, warmupS }: Timing,
): Promise<Cost[]> {
  for (const load of loads) await measure(load, depth, { seconds: warmupS });
  const turns = loads.map((): Cost[] => []);
  for (let round = 0; round < ROUNDS; round++)
    for (const [i, load] of loads.entries())
      turns[i]!.push(await measure(load, depth, { seconds: durationS / ROUNDS }));
  return turns.map((costs) => {
    const medianOf = (field: keyof Cost) => median(costs.map((cost) => cost[field]));
    return {
      latencyUs: medianOf('latencyUs')!,
      cpuUs: medianOf('cpuUs'),
      writtenBytes: medianOf('writtenBytes'),
    };
  });
}

/** Sends at least one pipeline, and stops at the first of the two bounds. */
export async function measure(load: Load, depth: number, { seconds = Infinity, commands = Infinity }) {
  const { pids } = load.route;
  const [cpuUs, writtenBytes, startMs] = [preciseGroupCpuUs(pids), groupIo(pids, 'wchar'), performance.now()];
  const elapsedS = () => (performance.now() - startMs) / 1000;
  const latenciesUs: number[] = [];
  let sent = 0;
  do {
    const length = Math.min(depth, commands - sent);
    latenciesUs.push(await exchange(load, Array.from({ length }, load.next)));
    sent += length;
  } while (sent < commands && elapsedS() < seconds);
  return {
    perSecond: sent / elapsedS(),
    latencyUs: median(latenciesUs)!,
    cpuUs: growthPer(cpuUs, preciseGroupCpuUs(pids), sent),
    writtenBytes: growthPer(writtenBytes, groupIo(pids, 'wchar'), sent),
  };
}

/** Sends the requests in one write. @returns the time until the last reply, in microseconds. */
async function exchange({ route, kind }: Load, requests: readonly Request[]): Promise<number> {
  const commands = requests.map(({ args }) => args);
  if (kind === 'write' && route.needsWait) commands.push(['WAIT', '1', '0']);
  const startMs = performance.now();
  const received = await route.connection.send(
    kind === 'transaction' ? [['MULTI'], ...commands, ['EXEC']] : commands,
  );
  const elapsedUs = (performance.now() - startMs) * 1000;
  const replies = kind === 'transaction' ? itemsOf(received.at(-1)) : received;
  for (const [i, { args, expected }] of requests.entries()) {
    const reply = replies[i] ?? received.at(-1)!;
    const text = reply.type === 'array' ? reply.items.map(textOf).join() : textOf(reply);
    if (text !== expected) throw new Error(`${args.join(' ')} returned "${text}" instead of "${expected}"`);
  }
  return elapsedUs;
}
