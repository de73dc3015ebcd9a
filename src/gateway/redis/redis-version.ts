/** How a node describes itself to Redis clients. */

export const SERVER_NAME = 'quoral';

/** Extracts the version from a string such as `quoral/0.1.0`. */
export function versionOf(software: string): string {
  return software.slice(software.indexOf('/') + 1);
}
