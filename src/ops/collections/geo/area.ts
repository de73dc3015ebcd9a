/** Distances on a spherical Earth, in metres, and the ranges of scores that cover a circle or a box. */
import { spend } from '../../../base/work-meter.ts';
import {
  type Axis,
  DEPTH_MAX,
  interleave,
  LATITUDES,
  LONGITUDES,
  type Position,
  positionOf,
} from './grid.ts';

/** In a circle, both halves are the radius. */
export interface Shape {
  readonly isBox: boolean;
  readonly halfWidth: number;
  readonly halfHeight: number;
}

export type Scores = [min: number, end: number];

const EARTH_RADIUS = 6372797.560856;
const HALF_EQUATOR = 20037726.37;
const RADIANS = Math.PI / 180;
/** Beyond each of these latitudes, the cells are so narrow that a search takes larger ones. */
const POLAR_LATITUDES = [66, 80];
/** A cell and its neighbours, as steps east and north. The order is Redis's, which shows in unsorted replies and with ANY. */
const NEIGHBOURHOOD = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
] as const;
/** More than the rounding errors of two distances, which are largest between antipodes. */
const ROUNDING_METRES = 2;
/** A cell on the edge of a circle is split while its radius exceeds this share of the circle's. */
const EDGE_SHARE = 1 / 3;
const CELL_STEPS = 60;
const SCORES_END = 4 ** DEPTH_MAX;

/** By the haversine formula. */
export function distanceBetween(a: Position, b: Position): number {
  const from = a.latitude * RADIANS;
  const to = b.latitude * RADIANS;
  const across = Math.sin((b.longitude * RADIANS - a.longitude * RADIANS) / 2);
  if (across === 0) return EARTH_RADIUS * Math.abs(to - from);
  const along = Math.sin((to - from) / 2);
  const haversine = along * along + Math.cos(from) * Math.cos(to) * across * across;
  return 2 * EARTH_RADIUS * Math.asin(Math.min(1, Math.sqrt(haversine)));
}

/** The distance from the centre, or undefined outside the shape. A box's width is measured at the point's latitude. */
export function distanceWithin(shape: Shape, centre: Position, point: Position): number | undefined {
  if (shape.isBox) {
    const corner = { longitude: centre.longitude, latitude: point.latitude };
    if (
      distanceBetween(centre, corner) > shape.halfHeight ||
      distanceBetween(point, corner) > shape.halfWidth
    )
      return undefined;
  }
  const distance = distanceBetween(centre, point);
  return shape.isBox || distance <= shape.halfWidth ? distance : undefined;
}

/** The scores [min, end) of at most nine distinct cells. */
export function coveringScores(shape: Shape, { longitude, latitude }: Position): Scores[] {
  const latitudeReach = shape.halfHeight / EARTH_RADIUS / RADIANS;
  const narrowest = Math.cos((Math.abs(latitude) + latitudeReach) * RADIANS);
  const longitudeReach = shape.halfWidth / EARTH_RADIUS / narrowest / RADIANS;
  const stripsAt = (depth: number) =>
    [
      stripOf(LONGITUDES, longitude, longitudeReach, depth),
      stripOf(LATITUDES, latitude, latitudeReach, depth),
    ] as const;
  let depth = depthFor(shape, latitude);
  if (depth > 1 && stripsAt(depth).some(({ fallsShort }) => fallsShort)) depth--;
  const [columns, rows] = stripsAt(depth);
  const cells = new Set<number>();
  for (const [east, north] of NEIGHBOURHOOD) {
    const [column, row] = [columns.cells[1 + east], rows.cells[1 + north]];
    if (column !== undefined && row !== undefined) cells.add(interleave(column, row));
  }
  const scoresPerCell = 4 ** (DEPTH_MAX - depth);
  return Array.from(cells, (cell) => [cell * scoresPerCell, (cell + 1) * scoresPerCell]);
}

/** No point of the shape is farther from its centre. On a sphere, half of a box's diagonal is no such bound. */
export function reachOf({ isBox, halfWidth, halfHeight }: Shape): number {
  return isBox ? halfWidth + halfHeight : halfWidth;
}

/** The parts of a cell, in order, that may have a point within `metres` of the centre. */
export function scoresNear(cell: Scores, centre: Position, metres: number): Scores[] {
  // The map's eastern and northern edges lie beyond the grid, where scores can be too large to be exact.
  if (cell[1] > SCORES_END) return [cell];
  const reach = metres + ROUNDING_METRES;
  const parts: Scores[] = [];
  const keep = (min: number, end: number): void => {
    const last = parts.at(-1);
    if (last !== undefined && last[1] === min) last[1] = end;
    else parts.push([min, end]);
  };
  const visit = (min: number, size: number): void => {
    spend(CELL_STEPS);
    const { middle, radius } = circleAround(positionOf(min), positionOf(min + size - 1));
    const distance = distanceBetween(centre, middle);
    if (distance - radius > reach) return;
    if (distance + radius > reach && radius > reach * EDGE_SHARE)
      for (let i = 0; i < 4; i++) visit(min + (i * size) / 4, size / 4);
    else keep(min, min + size);
  };
  visit(cell[0], cell[1] - cell[0]);
  return parts;
}

/** It contains the cell with these corners, which lies on one side of the equator. */
function circleAround(southWest: Position, northEast: Position): { middle: Position; radius: number } {
  const east = (northEast.longitude - southWest.longitude) / 2;
  const north = (northEast.latitude - southWest.latitude) / 2;
  const middle = { longitude: southWest.longitude + east, latitude: southWest.latitude + north };
  const widest = east * Math.cos((Math.abs(middle.latitude) - north) * RADIANS);
  return { middle, radius: EARTH_RADIUS * RADIANS * Math.sqrt(widest * widest + north * north) };
}

/** The depth at which a cell is about as high as the shape's radius. */
function depthFor({ isBox, halfWidth, halfHeight }: Shape, latitude: number): number {
  const radius = isBox ? Math.hypot(halfWidth, halfHeight) : halfWidth;
  const halvings = Math.ceil(Math.log2(HALF_EQUATOR / Math.abs(radius)));
  const depth = halvings - 1 - POLAR_LATITUDES.filter((limit) => Math.abs(latitude) > limit).length;
  return Math.max(1, Math.min(DEPTH_MAX, depth));
}

/** Along one axis: the centre's cell between its two neighbours, which wrap around, and are undefined if out of reach. */
function stripOf(axis: Axis, centre: number, reach: number, depth: number) {
  const own = axis.cellOf(centre, depth);
  const mask = (1 << depth) - 1;
  const [before, after] = [(own - 1) & mask, (own + 1) & mask];
  const [min, max] = [centre - reach, centre + reach];
  return {
    fallsShort: axis.startOf(before, depth) > min || axis.startOf(after + 1, depth) < max,
    cells: [
      depth > 1 && axis.startOf(own, depth) < min ? undefined : before,
      own,
      depth > 1 && axis.startOf(own + 1, depth) > max ? undefined : after,
    ],
  };
}
