/** The bounds on the time and memory of one node's tracking. */

/** A key that has waited this long for its check counts as changed. */
export const CHECK_MS_MAX = 1000;
export const CHECKS_IN_FLIGHT_MAX = 1024;
/** Work on many keys continues in the next event-loop turn after this many. */
export const KEYS_PER_TURN = 2048;

/** A sync outlasts the failure of a member, which takes a poll's timeout, a tick and a gap's wait. */
export const SYNC_MS_MAX = 8000;
export const SYNC_RETRY_MS = 20;

/** Shares of the memory budget: for the tracked keys, and within that for their subscriptions. */
export const TABLE_SHARE = 1 / 4;
export const KEY_TARGETS_SHARE = 1 / 32;
/** Each new connection to a peer sends it all targets, whatever the budget is. */
export const KEY_TARGETS_MAX = 10_000;
/** The same for the broadcast prefixes, and for the keys that were recently reported under them. */
export const PREFIXES_SHARE = 1 / 16;
export const RECENT_SHARE = 1 / 32;

/** Estimated memory, without the key's bytes: of an entry, of each client that holds it, and of a subscription's target. */
export const ENTRY_BYTES = 384;
export const HOLDER_BYTES = 48;
export const TARGET_BYTES = 1536;
