/** The version of Redis that Quoral reports in HELLO, INFO and Lua. Clients choose their commands by it. */

export const REDIS_VERSION = '7.4.0';
/** One byte for each part. */
export const REDIS_VERSION_NUMBER = 0x07_04_00;

/**
 * The release of Redis that a node follows in the COUNT of scans, and in the numbers that scripts pass to commands. A stored configuration
 * or a backup that does not name it was written under `7.0`.
 */
export const REDIS_BEHAVIOR = '7.4';
export type RedisBehavior = typeof REDIS_BEHAVIOR;
export const REDIS_BEHAVIOR_SETTING = 'redis-behavior';

/** For the operator whose data was written under `7.0`. */
export const REDIS_BEHAVIOR_CHECKS =
  'check that your programs follow a scan cursor until it is 0, and that no script has used a number with a fraction as a key, ' +
  'a field or a member: 19.99 is now passed as "19.99", not as "19.989999999999998"';
