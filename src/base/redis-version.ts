/** The versions of Redis that Quoral reports in HELLO, INFO and Lua. Clients choose their commands by them. */

export interface RedisVersion {
  readonly text: string;
  /** One byte for each part. */
  readonly number: number;
}

/** The release of Redis that a cluster follows in the COUNT of scans, and in the numbers that scripts pass to commands. */
export const REDIS_BEHAVIORS = ['7.0', '7.4'] as const;
export type RedisBehavior = (typeof REDIS_BEHAVIORS)[number];
export const REDIS_BEHAVIOR_SETTING = 'redis-behavior';

export const REDIS_7_0: RedisVersion = { text: '7.0.15', number: 0x07_00_0f };
export const REDIS_7_4: RedisVersion = { text: '7.4.0', number: 0x07_04_00 };
