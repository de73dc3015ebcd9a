/** The patterns by which a transaction claims the keys that it lists, including those that do not exist yet. */
import { copyBytes, latin1Bytes } from '../../base/bytes.ts';
import { databaseOf, userKey } from '../../base/databases.ts';
import { Glob } from '../../base/glob.ts';
import { isSystemKey } from '../../base/system-keys.ts';

/** Every write is matched against the claimed patterns. Beyond these limits, a claim covers whole databases instead. */
export const PATTERNS_MAX = 64;
export const PATTERN_BYTES_MAX = 256;

export type Pattern = readonly [database: number, glob: Uint8Array];

export interface Filter {
  readonly database: number;
  /** A glob on user keys, in Latin-1. */
  readonly pattern: string;
}

/** Covers the keys that start with this position. It shortens a long prefix, so that its pattern stays within the limit. */
export function prefixFilter(position: string): Filter & { readonly prefix: string } {
  const prefix = position.slice(1, PATTERN_BYTES_MAX / 2);
  return { database: position.charCodeAt(0), pattern: `${prefix.replace(/[*?[\\]/g, '\\$&')}*`, prefix };
}

/** Distinct patterns that cover the filters. */
export function patternsOf(filters: readonly Filter[]): Pattern[] {
  const distinct = (globOf: (pattern: string) => string): Pattern[] => {
    const names = new Set(
      filters.map(({ database, pattern }) => String.fromCharCode(database) + globOf(pattern)),
    );
    return Array.from(names, (name) => [name.charCodeAt(0), latin1Bytes(name.slice(1))]);
  };
  const patterns = distinct((pattern) => (pattern.length > PATTERN_BYTES_MAX ? '*' : pattern));
  return patterns.length > PATTERNS_MAX ? distinct(() => '*') : patterns;
}

/** @returns a test of stored keys. */
export function matcherOf(patterns: readonly Pattern[]): (key: Uint8Array) => boolean {
  const globs = patterns.map(([database, glob]) => ({ database, glob: new Glob(copyBytes(glob)) }));
  return (key) =>
    !isSystemKey(key) &&
    globs.some(({ database, glob }) => databaseOf(key) === database && glob.matches(userKey(key)));
}
