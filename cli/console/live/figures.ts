/** Rates and latencies as text. */
import { formatCount } from '../../../src/base/quantity.ts';

/** Stands for a value that is not known. */
export const NO_VALUE = '–';

/** Such as `0.1`, `9.5` or `1,200`. */
export function formatRate(perSecond: number | null | undefined): string {
  if (perSecond === null || perSecond === undefined) return NO_VALUE;
  return perSecond < 10 ? String(Number(perSecond.toFixed(1))) : formatCount(perSecond);
}

/** With two or three digits: `0.25 ms`, `4.1 ms`, `120 ms`, `1.5 s`. */
export function formatLatency(milliseconds: number | null | undefined): string {
  if (milliseconds === null || milliseconds === undefined) return NO_VALUE;
  const size = Math.abs(milliseconds);
  if (size >= 999.5) return `${Number((milliseconds / 1000).toFixed(1))} s`;
  return `${Number(milliseconds.toFixed(size < 1 ? 2 : size < 10 ? 1 : 0))} ms`;
}
