/** How a node describes itself to Redis clients. */
import { REDIS_7_0, REDIS_7_4, type RedisVersion } from '../../base/redis-version.js';
import { FIELD_TTLS_LEVEL } from '../../membership/config/feature-level.js';

export const SERVER_NAME = 'quoral';

/** A client that sees 7.4 may send HEXPIRE, so that version waits for the cluster. */
export function redisVersionAt(featureLevel: number): RedisVersion {
  return featureLevel >= FIELD_TTLS_LEVEL ? REDIS_7_4 : REDIS_7_0;
}

/** Extracts the version from a string such as `quoral/0.1.0`. */
export function versionOf(software: string): string {
  return software.slice(software.indexOf('/') + 1);
}
