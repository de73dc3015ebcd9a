/** All commands on collections. */
import type { CollectionCommand } from './command.js';
import { HASH_COMMANDS } from './hashes.js';
import { LIST_COMMANDS } from './lists.js';
import { SET_COMMANDS } from './sets.js';
import { SORTED_SET_ALGEBRA_COMMANDS } from './sorted-set-algebra.js';
import { SORTED_SET_RANGE_COMMANDS } from './sorted-set-ranges.js';
import { SORTED_SET_COMMANDS } from './sorted-sets.js';

/** By name. */
export const COLLECTION_COMMANDS: ReadonlyMap<unknown, CollectionCommand> = new Map(
  [
    ...HASH_COMMANDS,
    ...SET_COMMANDS,
    ...SORTED_SET_COMMANDS,
    ...SORTED_SET_RANGE_COMMANDS,
    ...SORTED_SET_ALGEBRA_COMMANDS,
    ...LIST_COMMANDS,
  ].map((command) => [command.name, command]),
);
