/**
 * Positions as the scores of a sorted set, in Redis's encoding. At *depth* d the map is a grid of 2^d by 2^d cells. A score interleaves
 * the bits of a column and a row at depth 26, so each cell of any depth is one range of scores.
 */

/** In degrees. */
export interface Position {
  readonly longitude: number;
  readonly latitude: number;
}

export const DEPTH_MAX = 26;
const BASE32 = '0123456789bcdefghjkmnpqrstuvwxyz';

/** The degrees from −max to max. */
export class Axis {
  readonly max: number;

  constructor(max: number) {
    this.max = max;
  }

  cellOf(degrees: number, depth = DEPTH_MAX): number {
    return Math.floor(((degrees + this.max) / (2 * this.max)) * (1 << depth));
  }

  startOf(cell: number, depth = DEPTH_MAX): number {
    return (cell / (1 << depth)) * (2 * this.max) - this.max;
  }

  middleOf(cell: number): number {
    return Math.min(this.max, (this.startOf(cell) + this.startOf(cell + 1)) / 2);
  }
}

export const LONGITUDES = new Axis(180);
/** Those of the Web Mercator projection. */
export const LATITUDES = new Axis(85.05112878);
const ALL_LATITUDES = new Axis(90);

export function scoreAt({ longitude, latitude }: Position): number {
  return interleave(LONGITUDES.cellOf(longitude), LATITUDES.cellOf(latitude));
}

/** Any score gives a valid position, because ZADD can write to the same key. */
export function positionOf(score: number): Position {
  const high = Math.floor(Math.trunc(score) / 2 ** 32) | 0;
  const low = score | 0;
  return {
    longitude: LONGITUDES.middleOf(evenBits(high >>> 1) * 2 ** 16 + evenBits(low >>> 1)),
    latitude: LATITUDES.middleOf(evenBits(high) * 2 ** 16 + evenBits(low)),
  };
}

/** The standard geohash. A score has too few bits for the eleventh character, which Redis gives as 0. */
export function geohashOf({ longitude, latitude }: Position): string {
  const bits = interleave(LONGITUDES.cellOf(longitude) >> 1, ALL_LATITUDES.cellOf(latitude) >> 1);
  let text = '0';
  for (let i = 0; i < 10; i++) text = BASE32[Math.floor(bits / 32 ** i) % 32] + text;
  return text;
}

/** The number of a cell among those of its depth, in the order of their scores. */
export function interleave(column: number, row: number): number {
  const high = 2 * spread(column >>> 16) + spread(row >>> 16);
  return high * 2 ** 32 + (2 * spread(column & 0xffff) + spread(row & 0xffff));
}

/** Moves each of 16 bits from position i to 2i. */
function spread(half: number): number {
  let bits = (half | (half << 8)) & 0x00ff00ff;
  bits = (bits | (bits << 4)) & 0x0f0f0f0f;
  bits = (bits | (bits << 2)) & 0x33333333;
  return (bits | (bits << 1)) & 0x55555555;
}

/** The inverse of {@link spread}. */
function evenBits(word: number): number {
  let bits = word & 0x55555555;
  bits = (bits | (bits >> 1)) & 0x33333333;
  bits = (bits | (bits >> 2)) & 0x0f0f0f0f;
  bits = (bits | (bits >> 4)) & 0x00ff00ff;
  return (bits | (bits >> 8)) & 0xffff;
}
