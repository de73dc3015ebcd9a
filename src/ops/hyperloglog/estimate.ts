/** The cardinality that a HyperLogLog's registers imply, by Otmar Ertl's estimator, which Redis uses too. */
import { spendOnScan } from '../../base/work-meter.ts';
import { RANK_MAX, REGISTERS } from './hash.ts';

const ALPHA = 0.5 / Math.LN2;
const INT64_MAX = 2n ** 63n - 1n;

/** @param ranks one byte for each register. */
export function estimate(ranks: Uint8Array): bigint {
  spendOnScan(REGISTERS);
  const histogram = new Uint16Array(64);
  for (let i = 0; i < REGISTERS; i++) histogram[ranks[i]!]!++;
  let sum = REGISTERS * tau(1 - histogram[RANK_MAX]! / REGISTERS);
  for (let rank = RANK_MAX - 1; rank > 0; rank--) sum = (sum + histogram[rank]!) / 2;
  sum += REGISTERS * sigma(histogram[0]! / REGISTERS);
  const count = Math.round((ALPHA * REGISTERS ** 2) / sum);
  // Registers that a client has written itself can imply any number, even infinity.
  return count < 2 ** 63 ? BigInt(count) : INT64_MAX;
}

/** Corrects for the share of registers that are still 0. */
function sigma(share: number): number {
  if (share === 1) return Number.POSITIVE_INFINITY;
  for (let sum = share, power = share, weight = 1; ; weight *= 2) {
    power *= power;
    if (sum + power * weight === sum) return sum;
    sum += power * weight;
  }
}

/** Corrects for saturated registers. @param share that of the others. */
function tau(share: number): number {
  if (share === 0) return 0;
  for (let sum = 1 - share, root = share, weight = 0.5; ; weight /= 2) {
    root = Math.sqrt(root);
    const term = (1 - root) ** 2 * weight;
    if (sum - term === sum) return sum / 3;
    sum -= term;
  }
}
