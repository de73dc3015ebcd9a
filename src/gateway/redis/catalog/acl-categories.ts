/** A command's ACL categories. They follow from its flags and group, except where Redis departs from that rule. */
import { CATEGORIES, CATEGORY_OF_GROUP, type Category } from '../../../service/access/permission.ts';
import type { CommandFlag, CommandGroup, Definition } from './command.ts';

const OF_GROUP: Partial<Record<CommandGroup, readonly Category[]>> = {
  generic: ['keyspace'],
  string: ['string'],
  hyperloglog: ['hyperloglog'],
  ...Object.fromEntries(Object.entries(CATEGORY_OF_GROUP).map(([group, category]) => [group, [category]])),
  connection: ['connection'],
  transactions: ['transaction'],
  scripting: ['scripting'],
};

const OF_FLAG: Partial<Record<CommandFlag, readonly Category[]>> = {
  readonly: ['read'],
  write: ['write'],
  admin: ['admin', 'dangerous'],
  pubsub: ['pubsub'],
  blocking: ['blocking'],
  fast: ['fast'],
};

/** In Redis's order. A container that needs a subcommand is only `slow`. */
export function categoriesOf(command: Definition, container?: Definition): Category[] {
  const { flags, group, subcommands, arity } = command;
  if (subcommands !== undefined && arity !== -1) return ['slow'];
  const own = command.categories ?? container?.categories ?? OF_GROUP[group];
  const found = new Set<Category>([...flags.flatMap((flag) => OF_FLAG[flag] ?? []), ...(own ?? [])]);
  // A user with `+@read` may not run EVAL_RO.
  if (group === 'scripting') found.delete('read');
  if (!found.has('fast')) found.add('slow');
  return CATEGORIES.filter((category) => found.has(category));
}
