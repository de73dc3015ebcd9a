/**
 * Computes fair shares: the number of slots that each member should replicate. Shares follow weight, subject to two
 * constraints: a member holds a slot at most once, and a slot's replicas should be in different zones.
 *
 * Zones take priority over weights. An operator who configures zones expects every key to keep a majority when a zone
 * fails, and a single slot with two replicas in one zone breaks that for 1/4096 of the keys. With 3 replicas and zones
 * of 2, 2 and 1 nodes, the lone node therefore holds every slot.
 *
 * However, no member gets more than {@link ZONE_STRETCH} times its share by weight. Otherwise a node alone in its zone,
 * next to a zone of 29, would fill its disk ten times as fast as the others. Beyond that cap, weights win and some
 * slots have two replicas in one zone.
 */

import { SLOT_COUNT } from './slot.ts';

/** The factor by which a member may exceed its share by weight, to keep replicas in different zones. */
export const ZONE_STRETCH = 2;

/** A member with a positive weight. */
export interface Holder {
  readonly weight: number;
  readonly zone: string;
}

interface Bounds {
  readonly weight: number;
  readonly min: number;
  readonly max: number;
}

/**
 * The number of slots that each of `holders` should hold, which may be fractional. The shares add up to {@link
 * SLOT_COUNT} × `replicas`, and none exceeds {@link SLOT_COUNT}.
 *
 * @param replicas owners per slot; at most the number of holders.
 */
export function fairShares(holders: readonly Holder[], replicas: number): number[] {
  const total = SLOT_COUNT * replicas;
  const byWeight = divide(
    total,
    holders.map(({ weight }) => upToEverySlot(weight)),
  );
  const byZone = sharesByZone(holders, replicas);
  const max = byWeight.map((share) => Math.min(SLOT_COUNT, ZONE_STRETCH * share));
  return divide(
    total,
    holders.map(({ weight }, i) => ({ weight, min: Math.min(byZone[i]!, max[i]!), max: max[i]! })),
  );
}

/** Shares that spread every slot over as many zones as possible, and follow weight within that constraint. */
function sharesByZone(holders: readonly Holder[], replicas: number): number[] {
  const indexesOf = new Map<string, number[]>();
  for (const [i, { zone }] of holders.entries()) {
    indexesOf.getOrInsert(zone, []).push(i);
  }
  const zones = [...indexesOf.values()];
  const level = evenLevel(
    zones.map((indexes) => indexes.length),
    replicas,
  );
  const zoneShares = divide(
    SLOT_COUNT * replicas,
    zones.map((indexes) => ({
      weight: indexes.reduce((sum, i) => sum + holders[i]!.weight, 0),
      min: SLOT_COUNT * Math.min(indexes.length, level),
      max: SLOT_COUNT * Math.min(indexes.length, level + 1),
    })),
  );
  const shares = new Array<number>(holders.length).fill(0);
  for (const [z, indexes] of zones.entries()) {
    const inZone = divide(
      zoneShares[z]!,
      indexes.map((i) => upToEverySlot(holders[i]!.weight)),
    );
    for (const [position, i] of indexes.entries()) shares[i] = inZone[position]!;
  }
  return shares;
}

/** The replicas per slot that every sufficiently large zone gets when they are spread as evenly as possible. */
function evenLevel(zoneSizes: readonly number[], replicas: number): number {
  let level = 0;
  while (zoneSizes.reduce((sum, size) => sum + Math.min(size, level + 1), 0) <= replicas && level < replicas)
    level++;
  return level;
}

function upToEverySlot(weight: number): Bounds {
  return { weight, min: 0, max: SLOT_COUNT };
}

/**
 * Divides `total` by weight within bounds (water-filling): each part gets `level × weight`, clamped to its bounds.
 * `total` must lie between the sums of the lower and the upper bounds.
 */
function divide(total: number, parts: readonly Bounds[]): number[] {
  const sharesAt = (level: number) =>
    parts.map(({ weight, min, max }) => Math.min(max, Math.max(min, level * weight)));
  let low = 0;
  let high = Math.max(...parts.map(({ weight, max }) => max / weight));
  // Bisection reaches full double precision well within this many steps.
  for (let step = 0; step < 128; step++) {
    const middle = (low + high) / 2;
    const sum = sharesAt(middle).reduce((a, b) => a + b, 0);
    if (sum < total) low = middle;
    else high = middle;
  }
  return sharesAt(high);
}
