/** The version of Redis that Quoral reports in HELLO, INFO and Lua. Clients choose their commands by it. */

export const REDIS_VERSION = '7.4.0';
/** One byte for each part. */
export const REDIS_VERSION_NUMBER = 0x07_04_00;

/** The release of Redis that a cluster follows in the COUNT of scans, and in the numbers that scripts pass to commands. */
export const REDIS_BEHAVIORS = ['7.0', '7.4'] as const;
export type RedisBehavior = (typeof REDIS_BEHAVIORS)[number];
export const REDIS_BEHAVIOR_SETTING = 'redis-behavior';
