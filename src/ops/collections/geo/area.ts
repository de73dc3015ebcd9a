/** Distances on a spherical Earth, in metres, and the ranges of scores that cover a circle or a box. */
import { type Axis, DEPTH_MAX, interleave, LATITUDES, LONGITUDES, type Position } from './grid.js';

/** In a circle, both halves are the radius. */
export interface Shape {
  readonly isBox: boolean;
  readonly halfWidth: number;
  readonly halfHeight: number;
}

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
export function coveringScores(
  shape: Shape,
  { longitude, latitude }: Position,
): [min: number, end: number][] {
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
