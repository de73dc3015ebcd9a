/** A command's ACL categories. They follow from its flags and group, except where Redis departs from that rule. */
import { CATEGORIES, CATEGORY_OF_GROUP, type Category } from '../../../service/access/permission.js';
import { type Command, type CommandFlag, type CommandGroup, fullName } from './command.js';

const OF_GROUP: Partial<Record<CommandGroup, readonly Category[]>> = {
  generic: ['keyspace'],
  string: ['string'],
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
  fast: ['fast'],
};

/** By full name, or by the container's name. These replace the categories of the group. */
const OF_NAME: Readonly<Record<string, readonly Category[]>> = {
  setbit: ['bitmap'],
  getbit: ['bitmap'],
  bitcount: ['bitmap'],
  bitfield: ['bitmap'],
  bitpos: ['bitmap'],
  bitop: ['bitmap'],
  keys: ['keyspace', 'dangerous'],
  flushall: ['keyspace', 'dangerous'],
  flushdb: ['keyspace', 'dangerous'],
  swapdb: ['keyspace', 'dangerous'],
  dbsize: ['keyspace'],
  info: ['dangerous'],
  command: ['connection'],
  readonly: ['connection'],
  readwrite: ['connection'],
  asking: ['connection'],
  'quoral|get': ['string'],
  'quoral|set': ['string'],
  'quoral|level': ['connection'],
  'quoral|pipeline': ['connection'],
  'quoral|multikey': ['connection'],
};

/** In Redis's order. A container that needs a subcommand is only `slow`. */
export function categoriesOf(command: Command, container?: Command): Category[] {
  const { flags, group, subcommands, arity } = command;
  if (subcommands !== undefined && arity < -1) return ['slow'];
  const own = OF_NAME[fullName(command, container)] ?? OF_NAME[container?.name ?? ''] ?? OF_GROUP[group];
  const found = new Set<Category>([...flags.flatMap((flag) => OF_FLAG[flag] ?? []), ...(own ?? [])]);
  // A user with `+@read` may not run EVAL_RO.
  if (group === 'scripting') found.delete('read');
  if (!found.has('fast')) found.add('slow');
  return CATEGORIES.filter((category) => found.has(category));
}
