/**
 * Everything in which a reply about a collection may differ from that of Redis 7.0.15. Any other difference is a defect.
 *
 * These differences are avoided instead, because the replies have nothing in common:
 *
 * - HSCAN, SSCAN and ZSCAN return up to 8 MiB at once. The tests pass a COUNT at which Redis does the same.
 * - A hash of 129 to 512 fields is sorted, and Redis keeps the order of insertion. `UNORDERED` covers that.
 * - Ranges by member are unspecified unless all scores are equal.
 * - HINCRBYFLOAT adds decimal numbers, as INCRBYFLOAT does. The tests add numbers that are exact in binary too.
 * - LPOS refuses the rank −2^63, whose negation overflows in Redis 7.0.
 * - A score cannot be a hexadecimal fraction, such as `0x1.8p1`.
 * - OBJECT ENCODING follows from the contents, while Redis never converts a value back to a compact encoding.
 * - Trimming a stream with `~` leaves another length, unless it removes all entries or none.
 * - XSETID refuses an id below that of a deleted entry, as Redis 7.4 does. `gateway/redis/stream-consumers.test.ts` covers that.
 * - Blocking commands return at once in a script, where Redis 7.0 refuses most of them.
 * - A read or claim that finds nothing creates its consumer. `pair.ts` therefore creates it beforehand.
 * - The options of later versions, which `gateway/redis/later-options.test.ts` covers: WITHSCORE, NOVALUES, and XREAD with `+`.
 * - XREADGROUP does not mistake the highest id for `>`, and XADD does not blame an exhausted `ms-*` on the size of the entry.
 */

import { doubleText } from '../../../../src/wire/resp/double-text.ts';
import { type Reply, show } from '../../resp-reply.ts';
import { inWordsOfRedis70 } from '../later-wordings.ts';

interface Difference {
  readonly reason: string;
  /** Matches the command's words, in lower case and joined by spaces. */
  readonly commands: RegExp;
  /** Removes the difference from a reply. */
  readonly normalize: (reply: Reply, isRedis: boolean) => Reply;
}

const HOUR_MS = 3_600_000;

const DIFFERENCES: readonly Difference[] = [
  {
    reason: 'A score has the fewest digits that identify it, as from Redis 7.2 on, and −0 is stored as 0.',
    commands: /^b?z/,
    normalize: (reply, isRedis) => (isRedis ? mapLeaves(reply, shortestScore) : reply),
  },
  {
    reason: 'The same, for coordinates that a script returns. WITHCOORD compares their exact text.',
    commands: /^geopos /,
    normalize: (reply) => mapLeaves(reply, shortestScore),
  },
  { reason: 'Keys have no order.', commands: /^keys /, normalize: (reply) => sorted(reply, 1) },
  { reason: 'The same, in a scan.', commands: /^scan /, normalize: (reply) => sortedPage(reply, 1) },
  {
    reason: 'Redis 7.0 has an order only for a set of integers.',
    commands: /^(smembers|sinter|sunion|sdiff|spop) /,
    normalize: sortedUnlessIntegers,
  },
  {
    reason: 'The same, in a scan.',
    commands: /^sscan /,
    normalize: (reply) => mapItems(reply, sortedUnlessIntegers),
  },
  {
    reason: 'The same, for a count that covers the whole set.',
    commands: /^srandmember \S+ 9999$/,
    normalize: sortedUnlessIntegers,
  },
  {
    reason: 'The choice is random, so only the shape is compared. Another test checks the elements.',
    commands: /^(hrandfield|srandmember|zrandmember) (?!\S+ 9999$)/,
    normalize: (reply) =>
      mapLeaves(reply, (leaf) => (leaf.kind === 'error' || leaf.kind === 'null' ? leaf : kindOf(leaf))),
  },
  {
    reason: 'Each server has its own sizes, and takes a command at its own time.',
    commands: /^(memory usage|p?ttl) /,
    normalize: (reply) => (reply.kind === 'integer' && Number(reply.text) > 0 ? kindOf(reply) : reply),
  },
  {
    reason: 'Errors have the words of Redis 7.4.',
    commands: /^xread/,
    normalize: (reply) => (reply.kind === 'error' ? { ...reply, text: inWordsOfRedis70(reply.text) } : reply),
  },
  {
    reason: 'Redis 7.0 has only one time for a consumer.',
    commands: /^(xinfo|afterwards:) /,
    normalize: withoutActiveTimes,
  },
  {
    reason: 'Quoral has no radix tree, and the times in a stream are compared in hours.',
    commands: /^(xinfo|afterwards:) /,
    normalize: coarseInfo,
  },
  {
    reason: 'The same, for the idle times of pending entries.',
    commands: /^xpending /,
    normalize: (reply) =>
      mapItems(reply, (row) =>
        mapItems(row, (cell, i) => (i === 2 && cell.kind === 'integer' ? inHours(Number(cell.text)) : cell)),
      ),
  },
  {
    reason: 'In a script, the error names an unknown subcommand.',
    commands: /^(xinfo|xgroup) x\b/,
    normalize: (reply) =>
      reply.kind === 'error' ? { ...reply, text: reply.text.replace(/(from script): .*/, '$1') } : reply,
  },
];

/** For a hash or a sorted set that is large in Redis, or paged in Quoral. */
const UNORDERED: readonly Difference[] = [
  {
    reason: 'Its fields have no order.',
    commands: /^(hkeys|hvals) /,
    normalize: (reply) => sorted(reply, 1),
  },
  { reason: 'The same, with their values.', commands: /^hgetall /, normalize: (reply) => sorted(reply, 2) },
  { reason: 'The same, in a scan.', commands: /^[hz]scan /, normalize: (reply) => sortedPage(reply, 2) },
];

/** Redis 7.0 refuses these in a script. `gateway/redis/recorded/redis-7.4.tsv` has them. */
export function isRefusedInScripts(words: readonly string[]): boolean {
  const line = words.join(' ').toLowerCase();
  return /^(b[lr]pop|blmove|brpoplpush|bzpopm|xread.* block )/.test(line);
}

/** The reply to a command, without what may differ. @param areSmall all collections are, so their order counts. */
export function normalized(
  words: readonly string[],
  reply: Reply,
  isRedis: boolean,
  areSmall: boolean,
): Reply {
  const line = words.slice(0, 3).join(' ').toLowerCase();
  return [...DIFFERENCES, ...(areSmall ? [] : UNORDERED)]
    .filter(({ commands }) => commands.test(line))
    .reduce((result, { normalize }) => normalize(result, isRedis), reply);
}

function mapLeaves(reply: Reply, convert: (leaf: Reply) => Reply): Reply {
  return 'items' in reply
    ? { ...reply, items: reply.items.map((item) => mapLeaves(item, convert)) }
    : convert(reply);
}

function mapItems(reply: Reply, convert: (item: Reply, i: number, items: readonly Reply[]) => Reply): Reply {
  return 'items' in reply ? { ...reply, items: reply.items.map(convert) } : reply;
}

function withoutActiveTimes(reply: Reply): Reply {
  if (!('items' in reply)) return reply;
  const isName = (item?: Reply) => item !== undefined && /^"(inactive|active-time)"$/.test(show(item));
  const kept = reply.items.filter((item, i, items) => !isName(item) && !isName(items[i - 1]));
  const rest = { ...reply, items: kept.map(withoutActiveTimes) };
  // In a script, another field also changes the order of the table.
  return reply.kind === 'map' ? sorted(rest, 2) : rest;
}

function coarseInfo(reply: Reply): Reply {
  return mapItems(reply, (item, i, items) => {
    if (item.kind !== 'integer') return coarseInfo(item);
    const [before, value] = [items[i - 1], Number(item.text)];
    const name = before?.kind === 'bulk' ? before.bytes.toString() : '';
    if (name.startsWith('radix-tree-')) return kindOf(item);
    if (name === 'idle') return inHours(value);
    return value > 1e12 ? inHours(Date.now() - value) : item;
  });
}

function inHours(ms: number): Reply {
  return { kind: 'simple', text: ms > 24 * HOUR_MS ? 'days' : `${Math.round(ms / HOUR_MS)} hours` };
}

function kindOf({ kind }: Reply): Reply {
  return { kind: 'simple', text: `any ${kind}` };
}

function shortestScore(reply: Reply): Reply {
  const shorten = (text: string): string =>
    /^-0$|^-?\d[\d.]{15,}$|^-?\d[\d.]*e[+-]\d+$/.test(text) ? doubleText(Number(text) + 0) : text;
  if (reply.kind === 'double') return { ...reply, text: shorten(reply.text) };
  if (reply.kind !== 'bulk') return reply;
  return { ...reply, bytes: Buffer.from(shorten(reply.bytes.toString('latin1')), 'latin1') };
}

function sorted(reply: Reply, width: number): Reply {
  if (!('items' in reply)) return reply;
  const entries = reply.items.flatMap((item, i) =>
    i % width === 0 ? [{ name: show(item), items: reply.items.slice(i, i + width) }] : [],
  );
  entries.sort((a, b) => (a.name < b.name ? -1 : 1));
  return { ...reply, items: entries.flatMap(({ items }) => items) };
}

function sortedUnlessIntegers(reply: Reply): Reply {
  const areIntegers = 'items' in reply && reply.items.every((item) => /^"(0|-?[1-9]\d*)"$/.test(show(item)));
  return areIntegers ? reply : sorted(reply, 1);
}

function sortedPage(reply: Reply, width: number): Reply {
  return 'items' in reply ? { ...reply, items: reply.items.map((item) => sorted(item, width)) } : reply;
}
