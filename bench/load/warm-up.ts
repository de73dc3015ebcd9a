/** Runs a load until its CPU time per operation has stopped falling, which is when V8 has compiled its code. */
import type { Clock } from '../../src/ports/clock.ts';
import { pause } from '../../src/ports/pause.ts';
import { growthPer, median } from '../harness/statistics.ts';
import { duration, grouped } from '../harness/table.ts';

const WINDOWS_MIN = 8;
/** V8 optimizes a function only after thousands of calls, so a slow load looks steady while it is still cold. */
const OPERATIONS_MIN = 4000;
const FALL_MAX = 0.05;
/** A smaller difference is noise. */
const COLD_RATIO_MIN = 1.15;

export interface WindowCost {
  readonly operations: number;
  /** Of all servers, per operation; null if unknown. */
  readonly cpuUs: number | null;
}

export interface WarmUp {
  /** Per operation, in the first window. */
  readonly coldCpuUs: number;
  readonly seconds: number;
  readonly isSteady: boolean;
}

/** Undefined if `limitS` is 0 or no cost is known. */
export async function warmUntilSteady(
  limitS: number,
  clock: Pick<Clock, 'monotonicMs'>,
  runWindow: (index: number) => Promise<WindowCost>,
): Promise<WarmUp | undefined> {
  const startMs = clock.monotonicMs();
  const elapsedS = () => (clock.monotonicMs() - startMs) / 1000;
  const costs: number[] = [];
  let total = 0;
  let isSteady = false;
  for (let index = 0; !isSteady && elapsedS() < limitS; index++) {
    const { operations, cpuUs } = await runWindow(index);
    // On cold nodes, the first operations can outlast a window.
    if (operations === 0) continue;
    if (cpuUs === null) break;
    costs.push(cpuUs);
    total += operations;
    isSteady = total >= OPERATIONS_MIN && costs.length >= WINDOWS_MIN && !isFalling(costs);
  }
  return costs.length === 0 ? undefined : { coldCpuUs: costs[0]!, seconds: elapsedS(), isSteady };
}

/** Compares the second half with the quarter before it, because noise hides a slow fall between adjacent windows. */
function isFalling(costs: readonly number[]): boolean {
  const half = costs.length >> 1;
  return median(costs.slice(half))! < median(costs.slice(half >> 1, half))! * (1 - FALL_MAX);
}

/** One window of a load that keeps running. @param read returns the totals so far. */
export async function watchWindow(
  ms: number,
  clock: Clock,
  read: () => Promise<{ operations: number; cpuUs: number | undefined }>,
): Promise<WindowCost> {
  const before = await read();
  await pause(clock, ms);
  const after = await read();
  const operations = after.operations - before.operations;
  return { operations, cpuUs: growthPer(before.cpuUs, after.cpuUs, operations) };
}

/** The cold cost if it differs from the measured one, and a warning if the warm-up was cut short. */
export function warmUpLines(name: string, warmUp: WarmUp | undefined, warmCpuUs: number | null): string[] {
  if (warmUp === undefined) return [];
  const { coldCpuUs, seconds, isSteady } = warmUp;
  const time = `${grouped(seconds)} s of warm-up`;
  const lines: string[] = [];
  if (warmCpuUs !== null && coldCpuUs >= warmCpuUs * COLD_RATIO_MIN)
    lines.push(`  ${name}, cold: ${duration(coldCpuUs)} of CPU each, before ${time}`);
  if (!isSteady) lines.push(`  ! ${name}: may still be cold after ${time}; see --max-warmup`);
  return lines;
}
