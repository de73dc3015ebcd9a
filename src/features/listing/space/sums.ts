/**
 * Sums over keys. A key that was sampled with the chance p counts 1/p times, which makes the sums unbiased (Horvitz and Thompson 1952).
 * A key that was certain to be measured counts once.
 */
import type { SpaceUsage } from '../../../wire/requests/space.ts';

export type Sums = readonly [
  keys: number,
  bytes: number,
  keysWithoutTtl: number,
  bytesWithoutTtl: number,
  varianceOfBytes: number,
];

export const NO_SUMS: Sums = [0, 0, 0, 0, 0];

export function sumsOfKey(size: number, hasTtl: boolean, chance: number): Sums {
  const keys = 1 / chance;
  const bytes = size / chance;
  return [keys, bytes, hasTtl ? 0 : keys, hasTtl ? 0 : bytes, bytes * bytes * (1 - chance)];
}

export function addSums(a: Sums, b: Sums): Sums {
  return [a[0] + b[0], a[1] + b[1], a[2] + b[2], a[3] + b[3], a[4] + b[4]];
}

export function bytesOf(sums: Sums): number {
  return sums[1];
}

export function marginOf(sums: Sums): number {
  return 2 * Math.sqrt(sums[4]);
}

export function usageOf(sums: Sums, isExact: boolean): SpaceUsage {
  const [keys, bytes, keysWithoutTtl, bytesWithoutTtl] = sums;
  return {
    keys: Math.round(keys),
    bytes: Math.round(bytes),
    keysWithoutTtl: Math.round(keysWithoutTtl),
    bytesWithoutTtl: Math.round(bytesWithoutTtl),
    isExact,
    marginBytes: Math.round(marginOf(sums)),
  };
}
