/**
 * What the nodes, the library and kvcli of 0.8.0 must still receive. This release always behaves as these constants say, and
 * sends them only because 0.8.0 takes their absence for an older program.
 */

/** In HELLO and WELCOME. A peer silently stops using a feature that is not listed. */
export const PEER_FEATURES = [
  'compare',
  'lookup',
  'replaced',
  'fences',
  'backup',
  'commands-8',
  'events',
  'expire',
  'lag',
  'monitor',
  'space',
  'top',
] as const;

/** Also in the WELCOME to a client. The library refuses a node without them, which would misread its requests. */
export const CLIENT_FEATURES = ['databases', 'command-steps', 'waiting', 'bounded'] as const;

/** In a client's HELLO. A node refuses a client without the newest of them, `fieldTtls`. */
export const CLIENT_HELLO_FLAGS = {
  collections: true,
  streams: true,
  pieces: true,
  longWrites: true,
  fieldTtls: true,
} as const;

/** In a backup's `begin`, in its reply, and in the `limits` of a reply to RING. Without them, kvcli writes backup format 1. */
export const BACKUP_FLAGS = { anyType: true, parts: true, fieldTtls: true } as const;

/** In an anti-entropy reply to a request that names a report. */
export const VOUCHED = { vouched: true } as const;

/** In the reply to BARRIER. Without it, a peer ignores the collected times of weak slots. */
export const OLD_RECORDS = { hasOldRecords: true } as const;

/** In REPLICA_SCAN. Without it, a replica ends its reply before a corrupt record instead of listing it. */
export const TAKES_DAMAGED = { takesDamaged: true } as const;

/** In the settings of a forwarded collection command. */
export const CONSUMER_TIMES = { hasConsumerTimes: true } as const;

/** The name of the program of a forwarded MULTI or script. 0.8.0 refuses it, because it lacks commands such as RESTORE. */
export const REDIS_PROGRAM_NAME = 'redis-4';

/** The name under which 0.8.0 sends that program. */
export const PREVIOUS_REDIS_PROGRAM_NAME = 'redis-3';

/** In the BARRIER of a slot move. It asks for the outstanding promises. */
export const BARRIER_CALLS = { calls: true } as const;
