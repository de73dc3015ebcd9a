/** How much a Redis request may add to the declared cache. */
import { storedKey } from '../../../base/databases.ts';
import type { GatewayAdmission } from '../../../service/service.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { integerAt } from '../arguments.ts';
import { type KnownCommand, keyIndexes } from '../catalog/command.ts';

interface Call {
  readonly command: KnownCommand;
  readonly args: RequestArguments;
}

/** @param calls one command, or those of an EXEC. A script counts by its declared keys. */
export function cacheWeight(
  cache: GatewayAdmission['cache'],
  calls: readonly Call[],
  firstDatabase: number,
): number {
  let [weight, database] = [0, firstDatabase];
  for (const { command, args } of calls) {
    if (command.fullName === 'select') database = integerAt(args, 1) ?? database;
    if (!mayGrow(command)) continue;
    const keys = keyIndexes(command, args).map((i) => storedKey(database, args.view(i)));
    weight += cache.weigh(keys, args.size);
  }
  return weight;
}

function mayGrow({ flags, group }: KnownCommand): boolean {
  return flags.includes('denyoom') || (group === 'scripting' && !flags.includes('readonly'));
}
