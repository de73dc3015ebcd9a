/** The times and limits of backups. They bound pauses and resources; the guarantee depends on none of them. */

/** Once every slot is covered, the initiator waits this long for the other members, whose views are spares. */
export const SPARE_WAIT_MS = 20;
export const SPARE_WAIT_ROUND_TRIPS = 1;
/** The initiator abandons an attempt that has not covered every slot by then. */
export const ATTEMPT_MS_MAX = 500;
export const ATTEMPT_ROUND_TRIPS = 3;
/** A replica ends its hold by itself after this long. It is below the default request timeout. */
export const HOLD_MS_MAX = 1000;
export const HOLD_ROUND_TRIPS = 6;

/** How often the initiator renews the views, and how long a view outlasts the last renewal. */
export const VIEW_RENEWAL_MS = 5000;
export const VIEW_LEASE_MS = 30_000;
/** How long a backup outlasts its client's last request. */
export const CLIENT_LEASE_MS = 60_000;

/** The space that the views of a full node may retain together. It comes out of the node's reserves. */
export const RETAINED_BYTES_MAX = { disk: 1024 * 1024, memory: 4 * 1024 * 1024 } as const;

/** The most views on one replica. */
export const BACKUPS_MAX = 4;

/** The notes of continuous backups may take this share of a node's memory limit, up to a maximum. So may the records that a view copies. */
export const NOTES_MEMORY_SHARE = 1 / 16;
export const NOTES_BYTES_MAX = 256 * 1024 * 1024;
