/** GEORADIUS and GEORADIUSBYMEMBER. Unlike the commands of `ops/collections/geo/`, their options decide whether they write a key. */
import { RADIUS_SYNTAX } from '../../../ops/collections/geo/commands.ts';
import type { SearchName } from '../../../ops/collections/geo/query.ts';
import { search } from '../../../ops/collections/geo/search.ts';
import type { Command } from '../execution/command-context.ts';
import { derivingCommand } from './deriving.ts';

export const GEO_RADIUS_COMMANDS: readonly Command[] = [
  radiusCommand('georadius', 'longitude latitude', 'Returns or stores the members near a position.'),
  radiusCommand('georadiusbymember', 'member', 'Returns or stores the members near a member.'),
];

function radiusCommand(name: SearchName, centre: string, summary: string): Command {
  return {
    name,
    syntax: `key ${centre} ${RADIUS_SYNTAX} [STORE key] [STOREDIST key]`,
    flags: ['write', 'denyoom', 'movablekeys'],
    group: 'geo',
    summary,
    since: '3.2.0',
    complexity:
      'O(M + log N) where M is the number of members in and around the circle, and N the size of the set',
    ...derivingCommand((args, keys) => search(name, args, keys)),
  };
}
