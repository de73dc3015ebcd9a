/** Reads a collection one page at a time. No page costs the browser more than a few megabytes, or else one element. */
import { equalBytes } from '../../../../../src/base/bytes.ts';
import { textOf } from '../../../../../src/base/text-bytes.ts';
import type { CollectionType } from '../../../../../src/collections/collection.ts';
import { type Command, pairsOf, type Redis } from '../../../api/redis.ts';
import { toBase64 } from '../../../format.ts';
import { PAGE_ELEMENTS, readKey } from '../key-requests.ts';
import { type Element, type ElementPage, elementsOfSlice } from './element.ts';

export interface Source {
  readonly redis: Redis;
  readonly key: Uint8Array;
  readonly type: CollectionType;
  readonly isReverse: boolean;
  readonly mayReadTtls: boolean;
}

/** Reads the current elements at some place in a collection. */
export type PageReader = (
  source: Source,
) => Promise<ElementPage & { readonly next?: PageReader | undefined }>;

const RESPONSE_BYTES_MAX = 2 * 1024 * 1024;
const SEARCH_STEP_ELEMENTS = 10_000;
const SEARCH_MS_MAX = 3000;
const [STAR, BACKSLASH] = [0x2a, 0x5c];

/** A type has the commands of the readers that `kinds.ts` gives it. */
interface Commands {
  readonly scan?: string;
  /** Returns the rank of a name. */
  readonly rank?: string;
  readonly byRank?: { readonly size: string; readonly range: string; readonly options: readonly string[] };
  /** Converts the items of a scan or a range. */
  readonly elementsOf: (items: readonly Uint8Array[]) => Element[];
}

/** {@link fromId} reads a stream. */
const COMMANDS: Readonly<Record<CollectionType, Commands | undefined>> = {
  hash: { scan: 'HSCAN', elementsOf: namedValues },
  set: { scan: 'SSCAN', elementsOf: (items) => items.map((name) => ({ name })) },
  zset: {
    scan: 'ZSCAN',
    rank: 'ZRANK',
    byRank: { size: 'ZCARD', range: 'ZRANGE', options: ['WITHSCORES'] },
    elementsOf: namedValues,
  },
  list: {
    byRank: { size: 'LLEN', range: 'LRANGE', options: [] },
    elementsOf: (items) => items.map((value) => ({ value })),
  },
  stream: undefined,
};

/** Names are sorted, so this starts at the prefix and reads nothing else. */
export function withPrefix(prefix: Uint8Array, cursor = cursorAt(prefix)): PageReader {
  return async (source) => {
    let step = await scan(source, cursor, ['COUNT', PAGE_ELEMENTS + 1]);
    // Expired fields count towards COUNT until the cluster has purged them.
    while (step.elements.length === 0 && step.cursor !== undefined)
      step = await scan(source, step.cursor, ['COUNT', SEARCH_STEP_ELEMENTS]);
    const found = step.elements.filter(({ name }) => equalBytes(name!.subarray(0, prefix.length), prefix));
    const rest = found.length === step.elements.length ? step.cursor : undefined;
    return pageOfScan(source, found, rest, (next) => withPrefix(prefix, next));
  };
}

/** The node compares the names, and sends only the matches. */
export function containing(part: Uint8Array, start = '@'): PageReader {
  const pattern = Uint8Array.from([STAR, ...[...part].flatMap((byte) => [BACKSLASH, byte]), STAR]);
  return async (source) => {
    const deadlineMs = performance.now() + SEARCH_MS_MAX;
    const found: Element[] = [];
    let cursor: string | undefined = start;
    let isFull = false;
    while (cursor !== undefined && !isFull && performance.now() < deadlineMs) {
      const step = await scan(source, cursor, ['MATCH', pattern, 'COUNT', SEARCH_STEP_ELEMENTS]);
      found.push(...step.elements);
      cursor = step.cursor;
      const bytes = found.reduce((sum, { name, value }) => sum + name!.length + (value?.length ?? 0), 0);
      isFull = found.length > PAGE_ELEMENTS || bytes > RESPONSE_BYTES_MAX;
    }
    const page = await pageOfScan(source, found, cursor, (next) => containing(part, next));
    return { ...page, isPaused: cursor !== undefined && !isFull };
  };
}

/** Of a list or sorted set. A negative rank counts from the end. */
export function fromRank(start?: number): PageReader {
  return async ({ redis, key, type, isReverse }) => {
    const { byRank, elementsOf } = COMMANDS[type]!;
    const size = await redis.run<number>(byRank!.size, key);
    const wanted = start ?? (isReverse ? -1 : 0);
    const first = wanted < 0 ? Math.max(0, size + wanted) : wanted;
    const lowest = (count: number) => (isReverse ? Math.max(0, first - count + 1) : first);
    const { reply, count } = await readRange<Uint8Array>(redis, (count) => {
      const range = [key, lowest(count), isReverse ? first : first + count - 1];
      return [byRank!.range, ...range, ...byRank!.options];
    });
    const elements = elementsOf(reply).map((item, i) => ({ ...item, rank: lowest(count) + i }));
    const next = isReverse ? first - count : first + count;
    return {
      elements: isReverse ? elements.reverse() : elements,
      size,
      next: next >= 0 && next < size ? fromRank(next) : undefined,
    };
  };
}

export function fromScore(score: string): PageReader {
  return async (source) => {
    const { redis, key, isReverse } = source;
    const below = await redis.run<number>('ZCOUNT', key, '-inf', isReverse ? score : `(${score}`);
    const rank = isReverse ? below - 1 : below;
    return rank < 0 ? { elements: [] } : fromRank(rank)(source);
  };
}

/** Of a list, from the first element with this value. */
export function fromValue(value: Uint8Array): PageReader {
  return async (source) => {
    const { redis, key, isReverse } = source;
    const index = await redis.run<number | null>('LPOS', key, value, 'RANK', isReverse ? -1 : 1);
    return index === null ? { elements: [] } : fromRank(index)(source);
  };
}

/** Of a stream. Unlike ranks, ids stay in place while it grows and is trimmed. */
export function fromId(bound?: string): PageReader {
  type Entry = [id: Uint8Array, fields: Uint8Array[]];
  return async ({ redis, key, isReverse }) => {
    const range = isReverse ? ['XREVRANGE', key, bound ?? '+', '-'] : ['XRANGE', key, bound ?? '-', '+'];
    // One more entry shows whether there is a next page.
    const { reply, count } = await readRange<Entry>(redis, (count) => [...range, 'COUNT', count + 1]);
    const elements = reply.slice(0, count).map(([name, fields]) => ({ name, fields }));
    const following = reply[count];
    return { elements, next: following && fromId(textOf(following[0])) };
  };
}

/** Of any type, for a user who has the permission `get` but not the type's commands. */
export function fromSlice(offset: number): PageReader {
  return async ({ key, type }) => {
    const slice = await readKey(key, { offset });
    if (slice?.type !== type) return { elements: [] };
    const elements = elementsOfSlice(slice.value, offset);
    const end = offset + elements.length;
    return { elements, size: slice.elements, next: end < slice.elements ? fromSlice(end) : undefined };
  };
}

/** A range command has no limit in bytes, so this asks for fewer elements until the reply is small enough. */
async function readRange<T>(redis: Redis, commandFor: (count: number) => Command) {
  for (let count = PAGE_ELEMENTS; ; count = Math.ceil(count / 8)) {
    const bytesMax = count === 1 ? Number.POSITIVE_INFINITY : RESPONSE_BYTES_MAX;
    const reply = await redis.runUpTo<T[]>(bytesMax, commandFor(count));
    if (reply !== undefined) return { reply, count };
  }
}

async function scan({ redis, key, type }: Source, cursor: string, options: Command) {
  const commands = COMMANDS[type]!;
  const [next, items] = await redis.run<[Uint8Array, Uint8Array[]]>(commands.scan!, key, cursor, ...options);
  return { elements: commands.elementsOf(items), cursor: textOf(next) === '0' ? undefined : textOf(next) };
}

/** @param rest the cursor after `found`, unless the scan is complete. */
async function pageOfScan(
  { redis, key, type, mayReadTtls }: Source,
  found: readonly Element[],
  rest: string | undefined,
  resume: (cursor: string) => PageReader,
) {
  const shown = found.slice(0, PAGE_ELEMENTS);
  const cursor = found.length > PAGE_ELEMENTS ? cursorAt(found[PAGE_ELEMENTS]!.name!) : rest;
  const { rank } = COMMANDS[type]!;
  const ranks = rank ? await redis.runAll<number | null>(shown.map(({ name }) => [rank, key, name!])) : [];
  const deadlines = type === 'hash' && mayReadTtls ? await deadlinesOf(redis, key, shown) : [];
  return {
    elements: shown.map((element, i) => ({
      ...element,
      rank: ranks[i] ?? undefined,
      expiresAtMs: deadlines[i],
    })),
    next: cursor === undefined ? undefined : resume(cursor),
  };
}

async function deadlinesOf(redis: Redis, key: Uint8Array, fields: readonly Element[]) {
  if (fields.length === 0) return [];
  const names = fields.map(({ name }) => name!);
  const times = await redis.run<number[]>('HPEXPIRETIME', key, 'FIELDS', names.length, ...names);
  // A field that has gone since the scan (-2) is shown as expired.
  return times.map((time) => (time === -1 ? undefined : time === -2 ? Date.now() : time));
}

/** The textual cursor of `src/ops/collections/scanning.ts` that starts at a name. */
function cursorAt(name: Uint8Array): string {
  return `@${toBase64(name).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')}`;
}

function namedValues(reply: readonly Uint8Array[]): Element[] {
  return pairsOf(reply).map(([name, value]) => ({ name, value }));
}
