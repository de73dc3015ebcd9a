/**
 * Redis's ACL categories, in Redis's order, derived from a command's flags and group as Redis does. Quoral has no ACLs,
 * but clients display the categories and filter commands by them.
 */
import { CATEGORIES, type Category } from '../../service/access/permission.js';
import type { Command, CommandFlag, CommandGroup } from './command.js';

const OF_GROUP: Partial<Record<CommandGroup, Category>> = {
  generic: 'keyspace',
  string: 'string',
  connection: 'connection',
};

const OF_FLAG: Partial<Record<CommandFlag, readonly Category[]>> = {
  readonly: ['read'],
  write: ['write'],
  admin: ['admin', 'dangerous'],
  fast: ['fast'],
};

/** Commands that Redis marks as dangerous although they are not `admin`, because they are slow or destructive. */
const DANGEROUS: ReadonlySet<string> = new Set(['flushall', 'flushdb', 'info', 'keys']);

/** A container command is only `slow`. Its subcommands carry the other categories. */
export function categoriesOf({ name, flags, group, subcommands }: Command): Category[] {
  const found = new Set<Category>(flags.flatMap((flag) => OF_FLAG[flag] ?? []));
  const ofGroup = OF_GROUP[group];
  if (ofGroup !== undefined && subcommands === undefined) found.add(ofGroup);
  if (DANGEROUS.has(name)) found.add('dangerous');
  if (!found.has('fast')) found.add('slow');
  return CATEGORIES.filter((category) => found.has(category));
}
