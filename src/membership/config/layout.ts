/** A layout is the input of placement: N, and each member's weight and zone. The ring computes slot owners from it. */

import { REPLICAS_MAX } from '../../base/limits.ts';
import * as s from '../../wire/schema.ts';

/** A member's capacity and location. */
export interface Share {
  /** Relative capacity, from 0 to 100; normally 1. A member of weight 0 owns no data and only coordinates. */
  readonly weight: number;
  /** The failure domain. The replicas of a key are placed in different zones where possible. */
  readonly zone: string;
}

export interface NamedShare extends Share {
  readonly name: string;
}

export interface Layout {
  /** N, even if there are fewer members. */
  readonly replicas: number;
  /** Only members with a weight above 0. */
  readonly shares: readonly NamedShare[];
}

export const WEIGHT_MAX = 100;
const ZONE_CHARACTERS_MAX = 64;

export const replicasSchema = s.integer(1, REPLICAS_MAX);
export const shareFields = {
  weight: s.where(s.number, (weight) => weight >= 0 && weight <= WEIGHT_MAX),
  zone: s.where(s.string, ({ length }) => length <= ZONE_CHARACTERS_MAX),
};
export const layoutSchema: s.Schema<Layout> = s.map({
  replicas: replicasSchema,
  shares: s.array(s.map({ name: s.string, ...shareFields })),
});

/** Whether both layouts have the same N and the same shares, in any order. */
export function isSameLayout(a: Layout, b: Layout): boolean {
  if (a.replicas !== b.replicas || a.shares.length !== b.shares.length) return false;
  return a.shares.every((share) => b.shares.some((other) => isSameShare(other, share)));
}

export function isSameShare(a: NamedShare, b: NamedShare): boolean {
  return a.name === b.name && a.weight === b.weight && a.zone === b.zone;
}
