/** The geospatial commands, on sorted sets. The two whose options can name a key are in `gateway/redis/commands/geo-radius.ts`. */
import { spend } from '../../../base/work-meter.ts';
import type { Scored } from '../../../collections/editors.ts';
import { keyword, syntaxError } from '../arguments.ts';
import { inGroup } from '../command.ts';
import { NIL_ARRAY, type Reply } from '../reply.ts';
import { addMembers } from '../sorted-sets.ts';
import type { Workspace } from '../workspace.ts';
import { distanceBetween } from './area.ts';
import { geohashOf, type Position, positionOf, scoreAt } from './grid.ts';
import { search } from './search.ts';
import { distanceReply, parsePosition, parseUnit, positionReply } from './values.ts';

const UNIT = 'unit: M|KM|FT|MI';
const SELECTION = '[order: ASC|DESC] [COUNT count [ANY]]';
const EXTRAS = '[WITHCOORD] [WITHDIST] [WITHHASH]';
const AREA = `<from: FROMMEMBER member | FROMLONLAT longitude latitude> <by: BYRADIUS radius <${UNIT}> | BYBOX width height <${UNIT}>>`;
export const RADIUS_SYNTAX = `radius <${UNIT}> ${EXTRAS} ${SELECTION}`;

const ADD_OPTIONS = ['NX', 'XX', 'CH'];
const POSITION_STEPS = 50;

export const GEO_COMMANDS = inGroup('geo', [
  {
    name: 'geoadd',
    syntax: 'key [NX|XX] [CH] longitude latitude member [longitude latitude member ...]',
    access: 'blind',
    grows: true,
    since: '3.2.0',
    summary: 'Adds members at positions, or moves them. Returns how many are new.',
    run: add,
  },
  {
    name: 'geodist',
    syntax: `key member1 member2 [${UNIT}]`,
    access: 'read',
    since: '3.2.0',
    summary: 'Returns the distance between two members.',
    run(args, keys) {
      if (args.length > 4) throw syntaxError();
      const unit = parseUnit(args[3] ?? 'm');
      const [from, to] = positionsOf(args.slice(0, 3), keys);
      return from && to && distanceReply(distanceBetween(from, to) / unit);
    },
  },
  {
    name: 'geohash',
    syntax: 'key [member ...]',
    access: 'read',
    since: '3.2.0',
    summary: 'Returns the positions of members as geohash strings.',
    run: (args, keys) => positionsOf(args, keys).map((position) => position && geohashOf(position)),
  },
  {
    name: 'geopos',
    syntax: 'key [member ...]',
    access: 'read',
    since: '3.2.0',
    summary: 'Returns the longitudes and latitudes of members.',
    run: (args, keys) =>
      positionsOf(args, keys).map((position) => (position ? positionReply(position) : NIL_ARRAY)),
  },
  {
    name: 'geosearch',
    syntax: `key ${AREA} ${SELECTION} ${EXTRAS}`,
    access: 'read',
    since: '6.2.0',
    summary: 'Returns the members in a circle or a box.',
    run: (args, keys) => search('geosearch', args, keys),
  },
  {
    name: 'geosearchstore',
    syntax: `destination source ${AREA} ${SELECTION} [STOREDIST]`,
    access: 'write',
    grows: true,
    keyUse: 'store',
    since: '6.2.0',
    summary: 'Stores the members in a circle or a box. Returns their number.',
    run: (args, keys) => search('geosearchstore', args, keys),
  },
  {
    name: 'georadius_ro',
    syntax: `key longitude latitude ${RADIUS_SYNTAX}`,
    access: 'read',
    since: '3.2.10',
    summary: 'Same as GEOSEARCH with FROMLONLAT and BYRADIUS.',
    run: (args, keys) => search('georadius_ro', args, keys),
  },
  {
    name: 'georadiusbymember_ro',
    syntax: `key member ${RADIUS_SYNTAX}`,
    access: 'read',
    since: '3.2.10',
    summary: 'Same as GEOSEARCH with FROMMEMBER and BYRADIUS.',
    run: (args, keys) => search('georadiusbymember_ro', args, keys),
  },
]);

function add(args: readonly string[], keys: Workspace): Reply {
  const options = new Set<string>();
  let at = 1;
  for (; ADD_OPTIONS.includes(keyword(args[at])); at++) options.add(keyword(args[at]));
  if (at === args.length || (args.length - at) % 3 !== 0 || (options.has('NX') && options.has('XX')))
    throw syntaxError();
  const members: Scored[] = [];
  for (; at < args.length; at += 3)
    members.push([args[at + 2]!, scoreAt(parsePosition(args[at]!, args[at + 1]!))]);
  return addMembers(keys, args[0]!, members, options);
}

function positionsOf([key, ...members]: readonly string[], keys: Workspace): (Position | undefined)[] {
  const set = keys.open(key!, 'zset');
  set.prefetch(members);
  spend(members.length * POSITION_STEPS);
  return members.map((member) => {
    const score = set.scoreOf(member);
    return score === undefined ? undefined : positionOf(score);
  });
}
