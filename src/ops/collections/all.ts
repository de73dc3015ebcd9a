/** All commands on collections. */

import { BLOCKING_POP_COMMANDS } from './blocking-pops.ts';
import type { CollectionCommand } from './command.ts';
import { GEO_COMMANDS } from './geo/commands.ts';
import { HASH_EXPIRY_COMMANDS } from './hash-expiry.ts';
import { HASH_COMMANDS } from './hashes.ts';
import { LIST_COMMANDS } from './lists.ts';
import { SET_COMMANDS } from './sets.ts';
import { SORTED_SET_ALGEBRA_COMMANDS } from './sorted-set-algebra.ts';
import { SORTED_SET_RANGE_COMMANDS } from './sorted-set-ranges.ts';
import { SORTED_SET_COMMANDS } from './sorted-sets.ts';
import { STREAM_CLAIM_COMMANDS } from './stream-claims.ts';
import { STREAM_GROUP_COMMANDS } from './stream-groups.ts';
import { STREAM_INFO_COMMANDS } from './stream-info.ts';
import { STREAM_PENDING_COMMANDS } from './stream-pending.ts';
import { STREAM_READ_COMMANDS } from './stream-reads.ts';
import { STREAM_COMMANDS } from './streams.ts';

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
