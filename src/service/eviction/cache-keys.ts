/** The keys that the operator has declared to be a cache: the value of the setting `cache-keys`, such as `1:* 0:page:*`. */
import { hasPrefix } from '../../base/bytes.js';
import { DATABASE_COUNT, parseDatabase } from '../../base/databases.js';
import { type KeyRange, prefixRange, storedKeyAt } from '../../base/key-range.js';
import { isSystemKey } from '../../base/system-keys.js';
import type { KeyRef } from '../../ring/key-ref.js';

export const CACHE_KEYS_SETTING = 'cache-keys';

/** Each request compares its key with the patterns of its database. */
const PATTERNS_MAX = 64;
const TEXT_BYTES_MAX = 8192;
/** Glob characters and commas must be escaped, so that a pattern in another notation is refused instead of misread. */
const PATTERN = /^(\d+):((?:[^*?[\\,%]|%[\da-f]{2})*)\*$/i;
const SYNTAX =
  `expected DATABASE:PREFIX* patterns between spaces, such as "1:* 0:page:*", with databases 0 to ${DATABASE_COUNT - 1}; ` +
  'in a prefix, write a space or any of *?[\\,% as %XX';

export class CacheKeys {
  static readonly NONE = new CacheKeys([]);
  /** Ascending and disjoint. */
  readonly ranges: readonly KeyRange[];
  /** Stored prefixes, by database. */
  readonly #prefixes = Array.from({ length: DATABASE_COUNT }, (): Uint8Array[] => []);

  private constructor(positions: readonly string[]) {
    const sorted = [...new Set(positions)].sort();
    const outermost = sorted.filter((one) => !sorted.some((other) => other !== one && one.startsWith(other)));
    this.ranges = outermost.map(prefixRange);
    for (const position of outermost) this.#prefixes[position.charCodeAt(0)]!.push(storedKeyAt(position));
  }

  /** @param text in Latin-1. @returns why it is invalid, if it is. */
  static parse(text: string): CacheKeys | string {
    if (text.length > TEXT_BYTES_MAX) return `the patterns may have at most ${TEXT_BYTES_MAX} bytes together`;
    const patterns = patternsIn(text);
    if (patterns.length > PATTERNS_MAX) return `at most ${PATTERNS_MAX} patterns are allowed`;
    const positions: string[] = [];
    for (const pattern of patterns) {
      const [, number = '', prefix = ''] = PATTERN.exec(pattern) ?? [];
      const database = parseDatabase(number);
      if (database === undefined) return SYNTAX;
      const bytes = prefix.replace(/%(..)/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
      positions.push(String.fromCharCode(database) + bytes);
    }
    return new CacheKeys(positions);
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

  has(key: KeyRef): boolean {
    const { bytes, start, length } = key;
    const prefixes = this.#prefixes[key.database]!;
    for (let i = 0; i < prefixes.length; i++)
      if (hasPrefix(bytes, prefixes[i]!, start, length)) return !isSystemKey(bytes, start, length);
    return false;
  }

  /** The patterns that no pattern of `other` covers. Each prefix is in Latin-1. */
  patternsBeyond(other: CacheKeys): { database: number; prefix: string }[] {
    return this.ranges
      .filter(({ from }) => !other.ranges.some((range) => from.startsWith(range.from)))
      .map(({ from }) => ({ database: from.charCodeAt(0), prefix: from.slice(1) }));
  }

  hasAllOf(database: number): boolean {
    return this.ranges.some(({ from }) => from === String.fromCharCode(database));
  }
}

function patternsIn(text: string): string[] {
  return text.match(/[^ \t\r\n]+/g) ?? [];
}
