/** One pattern of the setting `cache-keys`, such as `0:page:*` or `1:*,volatile,size=2gb`. */
import { DATABASE_COUNT, parseDatabase } from '../../../base/databases.ts';
import { parseBytes } from '../../../base/quantity.ts';

/** Glob characters and commas must be escaped, so that a pattern in another notation is refused instead of misread. */
const PATTERN = /^(\d+):((?:[^*?[\\,%]|%[\da-f]{2})*)\*(?=,|$)/i;
const SYNTAX =
  `expected DATABASE:PREFIX* patterns between spaces, such as "1:* 0:page:*,volatile,size=2gb", with databases 0 to ${DATABASE_COUNT - 1}; ` +
  'in a prefix, write a space or any of *?[\\,% as %XX';
/** A smaller size probably lacks its unit, or is Redis's 0 for no limit. Either would empty the cache. */
const SIZE_KIB_MIN = 64;

export interface CachePattern {
  /** The pattern without its options. */
  readonly name: string;
  /** The position of its prefix. */
  readonly from: string;
  /** It spares keys without a TTL. */
  readonly isVolatile: boolean;
  /** Infinity if it has no size. */
  readonly limitBytes: number;
}

/** @returns why it is invalid, if it is. */
export function parsePattern(text: string): CachePattern | string {
  const [name = '', number = '', prefix = ''] = PATTERN.exec(text) ?? [];
  const database = parseDatabase(number);
  if (database === undefined) return SYNTAX;
  let [isVolatile, limitBytes] = [false, Infinity];
  for (const option of text.toLowerCase().split(',').slice(1)) {
    if (option === 'volatile' && !isVolatile) isVolatile = true;
    else if (option.startsWith('size=') && limitBytes === Infinity)
      limitBytes = parseSize(option.slice('size='.length));
    else
      return `${name} has an unknown or repeated option "${option}"; the options are volatile and size=SIZE, and spaces separate patterns`;
  }
  if (limitBytes < SIZE_KIB_MIN * 1024)
    return `the size of ${name} must be at least ${SIZE_KIB_MIN}kb, and written like size=500mb or size=1.5gb; omit it for no limit`;
  const bytes = prefix.replace(/%(..)/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
  return { name, from: String.fromCharCode(database) + bytes, isVolatile, limitBytes };
}

export function covers(outer: CachePattern, inner: CachePattern): boolean {
  return inner.from.startsWith(outer.from);
}

/** As in Redis's `maxmemory`, `1kb` is 1,024 bytes and `1k` is 1,000. @returns 0 if it is invalid. */
function parseSize(text: string): number {
  const bytes = parseBytes(text.replace(/([kmgt])b$/, '$1ib')) ?? 0;
  return Number.isSafeInteger(bytes) && !text.endsWith('/s') ? bytes : 0;
}
