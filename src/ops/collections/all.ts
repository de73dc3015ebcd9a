/** All commands on collections. */

import { BLOCKING_POP_COMMANDS } from './blocking-pops.js';
import type { CollectionCommand } from './command.js';
import { GEO_COMMANDS } from './geo/commands.js';
import { HASH_EXPIRY_COMMANDS } from './hash-expiry.js';
import { HASH_COMMANDS } from './hashes.js';
import { LIST_COMMANDS } from './lists.js';
import { SET_COMMANDS } from './sets.js';
import { SORTED_SET_ALGEBRA_COMMANDS } from './sorted-set-algebra.js';
import { SORTED_SET_RANGE_COMMANDS } from './sorted-set-ranges.js';
import { SORTED_SET_COMMANDS } from './sorted-sets.js';
import { STREAM_CLAIM_COMMANDS } from './stream-claims.js';
import { STREAM_GROUP_COMMANDS } from './stream-groups.js';
import { STREAM_INFO_COMMANDS } from './stream-info.js';
import { STREAM_PENDING_COMMANDS } from './stream-pending.js';
import { STREAM_READ_COMMANDS } from './stream-reads.js';
import { STREAM_COMMANDS } from './streams.js';

/** By name. */
export const COLLECTION_COMMANDS: ReadonlyMap<unknown, CollectionCommand> = new Map(
  [
    ...HASH_COMMANDS,
    ...HASH_EXPIRY_COMMANDS,
    ...SET_COMMANDS,
    ...SORTED_SET_COMMANDS,
    ...SORTED_SET_RANGE_COMMANDS,
    ...SORTED_SET_ALGEBRA_COMMANDS,
    ...LIST_COMMANDS,
    ...BLOCKING_POP_COMMANDS,
    ...STREAM_COMMANDS,
    ...STREAM_READ_COMMANDS,
    ...STREAM_GROUP_COMMANDS,
    ...STREAM_PENDING_COMMANDS,
    ...STREAM_CLAIM_COMMANDS,
    ...STREAM_INFO_COMMANDS,
    ...GEO_COMMANDS,
  ].map((command) => [command.name, command]),
);
