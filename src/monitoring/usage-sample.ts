/** The CPU and memory that members used in one step of time. */
import type { UsagePoint } from '../base/overview.ts';
import type { Reported } from '../base/template.ts';
import { isNumber } from './status-fields.ts';

/** One member's step. */
export interface UsageSample {
  /** The mean over the step, where 1 is one fully used core. */
  readonly cpu: number;
  /** At the end of the step. Without a limit, which is 0, this is the resident size. */
  readonly usedBytes: number;
  readonly limitBytes: number;
}

/** The template of a sample in a peer's report. */
export const USAGE_SAMPLE: UsageSample = { cpu: 0, usedBytes: 0, limitBytes: 0 };

/** The members' samples of one step, in a size that does not depend on their number. */
export interface UsageSum {
  readonly members: number;
  readonly cpu: number;
  readonly busiest: UsagePoint['busiest'];
  readonly fullest: UsagePoint['fullest'];
}

/** @param sample comes from a peer, so an invalid one is skipped. */
export function addUsage(
  sum: UsageSum | undefined,
  name: string,
  { cpu, usedBytes, limitBytes }: Reported<UsageSample> = {},
): UsageSum | undefined {
  if (!isAmount(cpu) || !isAmount(usedBytes) || !isAmount(limitBytes)) return sum;
  const memory = { name, usedBytes, limitBytes };
  return {
    members: (sum?.members ?? 0) + 1,
    cpu: (sum?.cpu ?? 0) + cpu,
    busiest: sum === undefined || cpu > sum.busiest.cpu ? { name, cpu } : sum.busiest,
    fullest: sum === undefined || isFuller(memory, sum.fullest) ? memory : sum.fullest,
  };
}

export function usagePointOf({ members, cpu, busiest, fullest }: UsageSum): UsagePoint {
  return { meanCpu: roundCpu(cpu / members), busiest, fullest };
}

/** Keeps a tenth of a percent, which keeps the overview's JSON short. */
export function roundCpu(cpu: number): number {
  return Math.round(cpu * 1000) / 1000;
}

/** Compares the shares of the limits, and then the sizes. A member without a limit has the share 0. */
function isFuller(a: UsagePoint['fullest'], b: UsagePoint['fullest']): boolean {
  const share = ({ usedBytes, limitBytes }: typeof a): number =>
    limitBytes > 0 ? usedBytes / limitBytes : 0;
  return (share(a) - share(b) || a.usedBytes - b.usedBytes) > 0;
}

function isAmount(value: unknown): value is number {
  return isNumber(value) && value >= 0;
}
