/** The keys that the operator has declared to be a cache: the value of the setting `cache-keys`, such as `1:* 0:page:*`. */
import { hasPrefix } from '../../../base/bytes.ts';
import { DATABASE_COUNT } from '../../../base/databases.ts';
import { type KeyRange, prefixRange, storedKeyAt } from '../../../base/key-range.ts';
import { isSystemKey } from '../../../base/system-keys.ts';
import type { KeyRef } from '../../../ring/key-ref.ts';
import { type CachePattern, covers, parsePattern } from './cache-pattern.ts';

export const CACHE_KEYS_SETTING = 'cache-keys';

/** Each request compares its key with the patterns of its database. */
const PATTERNS_MAX = 64;
export const TEXT_BYTES_MAX = 8192;

export class CacheKeys {
  static readonly NONE = new CacheKeys([]);
  /** Ascending and disjoint. */
  readonly ranges: readonly KeyRange[];
  /** The patterns that have a size. */
  readonly sized: readonly CachePattern[];
  readonly #patterns: readonly CachePattern[];
  readonly #prefixes: Prefixes;
  /** The prefixes of the patterns without `volatile`, whose keys may be evicted even if they have no TTL. */
  readonly #allKeysPrefixes: Prefixes;

  private constructor(patterns: readonly CachePattern[]) {
    this.#patterns = [...new Map(patterns.map((one) => [one.from, one])).values()];
    this.sized = this.#patterns.filter(({ limitBytes }) => limitBytes < Infinity);
    this.ranges = outermost(patterns).map(prefixRange);
    this.#prefixes = prefixesOf(patterns);
    this.#allKeysPrefixes = prefixesOf(patterns.filter(({ isVolatile }) => !isVolatile));
  }

  /** @param text in Latin-1. @returns why it is invalid, if it is. */
  static parse(text: string): CacheKeys | string {
    if (text.length > TEXT_BYTES_MAX) return `the patterns may have at most ${TEXT_BYTES_MAX} bytes together`;
    const patterns = patternsIn(text);
    if (patterns.length > PATTERNS_MAX) return `at most ${PATTERNS_MAX} patterns are allowed`;
    const parsed: CachePattern[] = [];
    for (const pattern of patterns.map(parsePattern)) {
      if (typeof pattern === 'string') return pattern;
      parsed.push(pattern);
    }
    return conflictIn(parsed) ?? new CacheKeys(parsed);
  }

  /** A setting that this release cannot read declares nothing. */
  static of(text: string): CacheKeys {
    const parsed = CacheKeys.parse(text);
    return typeof parsed === 'string' ? CacheKeys.NONE : parsed;
  }

  /** A valid setting as one line of ASCII, which INFO can show. */
  static normalize(text: string): string {
    const escaped = (byte: string) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
    return patternsIn(text)
      .join(' ')
      .replace(/[^ -~]/g, escaped);
  }

  get names(): string[] {
    return this.#patterns.map(({ name }) => name);
  }

  /** Whether a pattern matches the key. Only {@link mayEvict} permits a delete. */
  has(key: KeyRef): boolean {
    return matches(this.#prefixes, key);
  }

  /** @param expiryMs 0 for a key without a TTL. */
  mayEvict(key: KeyRef, expiryMs: number): boolean {
    return matches(expiryMs === 0 ? this.#allKeysPrefixes : this.#prefixes, key);
  }

  /** The patterns that evict keys which `other` spares, or evict them at a lower size. Each prefix is in Latin-1. */
  patternsBeyond(other: CacheKeys): { database: number; prefix: string }[] {
    return this.#patterns
      .filter((one) => {
        const outer = other.#patterns.filter((each) => covers(each, one));
        const addsKeys = outer.every(({ isVolatile }) => isVolatile && !one.isVolatile);
        return addsKeys || outer.every(({ limitBytes }) => limitBytes > one.limitBytes);
      })
      .map(({ from }) => ({ database: from.charCodeAt(0), prefix: from.slice(1) }));
  }

  /** The pattern for the whole database, if there is one. */
  patternOf(database: number): CachePattern | undefined {
    return this.#patterns.find(({ from }) => from === String.fromCharCode(database));
  }
}

/** Stored prefixes, by database. */
type Prefixes = readonly (readonly Uint8Array[])[];

function prefixesOf(patterns: readonly CachePattern[]): Prefixes {
  const prefixes = Array.from({ length: DATABASE_COUNT }, (): Uint8Array[] => []);
  for (const position of outermost(patterns)) prefixes[position.charCodeAt(0)]!.push(storedKeyAt(position));
  return prefixes;
}

function outermost(patterns: readonly CachePattern[]): string[] {
  const sorted = [...new Set(patterns.map(({ from }) => from))].sort();
  return sorted.filter((one) => !sorted.some((other) => other !== one && one.startsWith(other)));
}

function matches(byDatabase: Prefixes, key: KeyRef): boolean {
  const { bytes, start, length } = key;
  const prefixes = byDatabase[key.database]!;
  for (let i = 0; i < prefixes.length; i++)
    if (hasPrefix(bytes, prefixes[i]!, start, length)) return !isSystemKey(bytes, start, length);
  return false;
}

/**
 * Patterns only add evictable keys, so that removing a pattern never exposes more. This refuses a declaration that reads as if one
 * pattern restricted another.
 * @returns the error message, if there is a conflict.
 */
function conflictIn(patterns: readonly CachePattern[]): string | undefined {
  for (const inner of patterns)
    for (const outer of patterns.filter((one) => covers(one, inner))) {
      if (inner.isVolatile && !outer.isVolatile)
        return `${inner.name},volatile would spare nothing, because ${outer.name} covers its keys and is not volatile`;
      if (inner.from === outer.from && inner.limitBytes !== outer.limitBytes)
        return `${inner.name} appears twice, with different sizes`;
    }
  return undefined;
}

function patternsIn(text: string): string[] {
  return text.match(/[^ \t\r\n]+/g) ?? [];
}
