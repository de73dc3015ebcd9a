/** Positions, units and distances, as arguments and in replies. Errors have Redis's texts. */
import { spend } from '../../../base/work-meter.ts';
import { badArgument, keyword } from '../arguments.ts';
import type { Reply } from '../reply.ts';
import { score } from '../scores.ts';
import { LATITUDES, LONGITUDES, type Position } from './grid.ts';

const METRES = new Map([
  ['M', 1],
  ['KM', 1000],
  ['FT', 0.3048],
  ['MI', 1609.34],
]);
const NUMBER_STEPS = 50;

export function parsePosition(longitudeText: string, latitudeText: string): Position {
  spend(2 * NUMBER_STEPS);
  const [longitude, latitude] = [score(longitudeText), score(latitudeText)];
  if (Math.abs(longitude) <= LONGITUDES.max && Math.abs(latitude) <= LATITUDES.max)
    return { longitude, latitude };
  const pair = `${longitude.toFixed(6)},${latitude.toFixed(6)}`.replaceAll('Infinity', 'inf');
  throw badArgument(`invalid longitude,latitude pair ${pair}`);
}

/** @returns its length in metres. */
export function parseUnit(text: string): number {
  const metres = METRES.get(keyword(text));
  if (metres === undefined) throw badArgument('unsupported unit provided. please use M, KM, FT, MI');
  return metres;
}

export function distanceReply(distance: number): Reply {
  spend(NUMBER_STEPS);
  return distance.toFixed(4);
}

export function positionReply({ longitude, latitude }: Position): Reply {
  spend(2 * NUMBER_STEPS);
  return [longitude, latitude].map(
    (degrees): Reply =>
      (reply) =>
        reply.formattedDouble(degrees.toFixed(17).replace(/\.?0+$/, '')),
  );
}
