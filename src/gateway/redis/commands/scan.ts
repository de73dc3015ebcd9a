/**
 * Commands that iterate over the keys of a database, across the whole cluster: SCAN, KEYS and RANDOMKEY.
 *
 * SCAN returns whole slots, so a key that exists throughout the scan appears in exactly one reply, regardless of
 * concurrent writes. A large slot is split by key hash. The log engine reads only that part. Otherwise the slot is read again for each
 * part, so there are few parts.
 * A numeric cursor cannot hold a key, so SCAN uses key order only for a prefix that it can list at once (`prefix-scans.ts`).
 * On the cluster port, SCAN and KEYS return only this node's share, except inside a transaction or a script.
 */

import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { storedKey } from '../../../base/databases.ts';
import { Glob } from '../../../base/glob.ts';
import { KEY_BYTES_MAX, WHOLE_SCAN_ELEMENTS_MAX } from '../../../base/limits.ts';
import { spend, spendOnScan } from '../../../base/work-meter.ts';
import { keysOf, type Page, type ScanOptions } from '../../../features/listing/scan/pages.ts';
import {
  isPastEnd,
  keyPosition,
  parseCursor,
  partAt,
  positionAfter,
  type SlotPart,
  slotAt,
  slotPosition,
} from '../../../ring/scan-position.ts';
import { SLOT_COUNT } from '../../../ring/slot.ts';
import { ResultMemory } from '../../../scheduling/result-memory.ts';
import { isInRange, type SlotRange } from '../../../service/routing/slot-map.ts';
import type { KeyFilter } from '../../../transactions/listings/listing.ts';
import { resultOf } from '../../../transactions/request.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { integerAt, keywordAt } from '../arguments.ts';
import type { Share } from '../clients/cluster-view.ts';
import { NOT_AN_INTEGER, ReplyError, SYNTAX_ERROR } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { type Found, newScanId, type Part, scanIdOf } from '../prefix-scans.ts';
import type { Reply } from '../replies.ts';
import { cursorInShare, positionInShare, SHARE_POSITION_STEP } from '../share-cursors.ts';

const COUNT_DEFAULT = 10;
/** A slot is split by key hash only above this many keys, or above COUNT if that is larger. */
const PART_KEYS_MIN = 1000;
/** The largest page that SCAN requests from the store. */
const PAGE_KEYS_MAX = 10_000;
/** The page size for full iterations, such as KEYS. */
const PAGE_KEYS = 1000;
/**
 * After this many pages, SCAN returns its cursor even with too few keys (most were deleted or do not match), because it
 * blocks later commands on the connection. The limit counts pages rather than time, so that repeating a call gives the
 * same reply.
 */
const PAGES_MAX = 8;
/** The maximum total size of the keys in one KEYS reply. */
const KEYS_BYTES_MAX = 64 * 1024 * 1024;
const TOO_MANY_KEYS = 'ERR too many keys for one reply; use SCAN';
const KEY_OVERHEAD_BYTES = 64;
/** The work of sorting, for each key. */
const SORT_STEPS = 30;

const NO_PREFIX = new Uint8Array(0);

export const SCAN_COMMANDS: readonly Command[] = [
  {
    name: 'scan',
    syntax: 'cursor [MATCH pattern] [COUNT count] [TYPE type]',
    flags: ['readonly'],
    group: 'generic',
    summary: 'Iterates over the keys of the database with a cursor.',
    since: '2.8.0',
    complexity: 'O(1) for each call, O(N) for all keys',
    order: 'alone',
    runsInScripts: true,
    begin: beginScan,
  },
  {
    name: 'keys',
    syntax: 'pattern',
    categories: ['keyspace', 'dangerous'],
    flags: ['readonly'],
    group: 'generic',
    summary: 'Returns all keys of the database that match a pattern. Prefer SCAN.',
    since: '1.0.0',
    complexity: 'O(N) where N is the number of keys',
    order: 'alone',
    runsInScripts: true,
    begin(context, args) {
      const { view } = context;
      if (view === undefined) context.replyWith(keys(context, args.copy(1)));
      else context.reply(replyNames(view, view.keyspace.all(filterOf(view, args.view(1)))));
    },
  },
  {
    name: 'randomkey',
    flags: ['readonly'],
    group: 'generic',
    summary: 'Returns a random key of the database.',
    since: '1.0.0',
    order: 'alone',
    runsInScripts: true,
    begin(context) {
      if (context.view === undefined) return context.replyWith(randomKey(context));
      const key = context.view.keyspace.randomKey(context.database);
      context.reply((reply) => (key === undefined ? reply.nil() : reply.latin1(key)));
    },
  },
];

interface ScanRequest {
  /** The scan position to resume from. */
  readonly from: number;
  readonly count: number;
  readonly hasCount: boolean;
  readonly pattern: Uint8Array | undefined;
  /** In lower case. An unknown type matches no key. */
  readonly type: string | undefined;
}

function beginScan(context: CommandContext, args: RequestArguments): void {
  const request = parseScan(args);
  if (typeof request === 'string') return context.fail(request);
  if (context.view === undefined) context.replyWith(scan(context, request));
  else context.reply(scanOnView(context.view, request));
}

function scanOnView(view: TransactionView, { from, count, pattern, type }: ScanRequest): Reply {
  const filter = { ...filterOf(view, pattern), type };
  // Each transaction lists a prefix anew, so small pages would waste most of that. Lua can still unpack a page of this size.
  const pageKeys = filter.prefix === '' && view.database === 0 ? count : Math.max(count, PAGE_KEYS);
  const { keys, next } = isPastEnd(from) ? { keys: [], next: 0 } : view.keyspace.page(filter, from, pageKeys);
  return replyPage(next, replyNames(view, keys));
}

function filterOf({ database }: TransactionView, pattern: Uint8Array | undefined): KeyFilter {
  return {
    database,
    pattern: pattern === undefined ? '*' : latin1(pattern),
    prefix: latin1(prefixOf(pattern)),
  };
}

function replyNames(view: TransactionView, names: readonly string[]): Reply {
  const bytes = names.reduce((sum, name) => sum + name.length + KEY_OVERHEAD_BYTES, 0);
  spendOnScan(bytes);
  view.keepResult(bytes);
  return replyLatin1(names);
}

function replyLatin1(names: readonly string[]): Reply {
  return (reply) => {
    reply.array(names.length);
    for (const name of names) reply.latin1(name);
  };
}

/** Returns the parsed request, or an error text. */
function parseScan(args: RequestArguments): ScanRequest | string {
  const from = parseCursor(args.text(1));
  if (from === undefined) return 'ERR invalid cursor';
  let count: number | undefined;
  let pattern: Uint8Array | undefined;
  let type: string | undefined;
  for (let i = 2; i < args.count; i += 2) {
    const keyword = keywordAt(args, i);
    if (i + 1 === args.count) return SYNTAX_ERROR;
    if (keyword === 'COUNT') {
      const requested = integerAt(args, i + 1);
      if (requested === undefined) return NOT_AN_INTEGER;
      if (requested < 1) return SYNTAX_ERROR;
      count = Math.min(requested, PAGE_KEYS_MAX);
    } else if (keyword === 'MATCH') pattern = args.copy(i + 1);
    else if (keyword === 'TYPE') type = args.text(i + 1).toLowerCase();
    else return SYNTAX_ERROR;
  }
  return { from, count: count ?? COUNT_DEFAULT, hasCount: count !== undefined, pattern, type };
}

async function scan(context: CommandContext, request: ScanRequest): Promise<Reply> {
  const { clusterView } = context.session;
  const share = clusterView && (await clusterView.share(request.pattern));
  const { keys, next } = await (share ? scanShare(context, request, share) : scanPart(context, request));
  return replyPage(next, replyKeys(keys));
}

async function scanShare(context: CommandContext, request: ScanRequest, share: Share): Promise<Part> {
  const from = positionInShare(request.from, share);
  if (share.first === share.end) return { keys: [], next: 0 };
  const { keys, next } = await scanPart(context, { ...request, from }, share);
  return { keys, next: cursorInShare(next, share) };
}

async function scanPart(context: CommandContext, request: ScanRequest, share?: SlotRange): Promise<Part> {
  const { from, count, pattern, type } = request;
  const prefix = prefixOf(pattern);
  if (isPastEnd(from)) return { keys: [], next: 0 };
  const listed = prefix.length > 0 ? await scanPrefix(context, request, share) : undefined;
  if (listed !== undefined) return listed;
  const start = Math.max(from, slotPosition(share?.first ?? 0));
  const { keys, next } = await readPart(context, start, count, prefix, type);
  return { keys: await matchesIn(context, keys, pattern, share), next };
}

/** Undefined if the prefix has too many keys to list. */
async function scanPrefix(
  context: CommandContext,
  request: ScanRequest,
  share: SlotRange | undefined,
): Promise<Part | undefined> {
  const { from, count, hasCount, pattern, type } = request;
  const { host, session, database } = context;
  const id = from === 0 ? coarsened(context, newScanId(host.random)) : scanIdOf(from);
  if (id === undefined) return undefined;
  const subject = `${share?.first} ${share?.end} ${database} ${type?.length} ${type} ${latin1(pattern!)}`;
  const scan = { id, subject, grants: session.store.access.principal.grants };
  const resumed = from === 0 ? undefined : host.prefixScans.resume(scan, from, count);
  if (resumed !== undefined) return resumed;
  const listed = await readPrefix(context, prefixOf(pattern), type);
  if (listed === undefined) return undefined;
  const keys = await matchesIn(context, listed, pattern, share);
  const isPaged = hasCount && keys.length > WHOLE_SCAN_ELEMENTS_MAX;
  if (from === 0 && !isPaged) return { keys, next: 0 };
  return host.prefixScans.begin(scan, await inScanOrder(context, keys), from, count);
}

async function inScanOrder(context: CommandContext, keys: readonly Uint8Array[]): Promise<Found[]> {
  const { work } = context.host.service;
  const found: Found[] = [];
  await work.forEachOfMany(keys, (key) => found.push({ key, position: positionOf(context, key) }));
  return work.run(() => {
    spend(found.length * SORT_STEPS);
    return found.sort((a, b) => a.position - b.position);
  });
}

async function matchesIn(
  context: CommandContext,
  keys: readonly Uint8Array[],
  pattern: Uint8Array | undefined,
  share: SlotRange | undefined,
): Promise<readonly Uint8Array[]> {
  if (pattern === undefined && share === undefined) return keys;
  const glob = pattern && new Glob(pattern);
  return context.host.service.work.filter(
    keys,
    (key) => glob?.matches(key) !== false && (share === undefined || isInShare(context, key, share)),
  );
}

function isInShare(context: CommandContext, key: Uint8Array, share: SlotRange): boolean {
  spendOnScan(key.length + KEY_OVERHEAD_BYTES);
  return isInRange(share, slotAt(positionOf(context, key)));
}

function positionOf(context: CommandContext, key: Uint8Array): number {
  const { hasher } = context.host;
  hasher.hash(storedKey(context.database, key));
  return coarsened(context, keyPosition(hasher.hi, hasher.lo));
}

/** On the cluster port, a cursor's low bits are taken. */
function coarsened({ session }: CommandContext, position: number): number {
  return session.clusterView === undefined ? position : position - (position % SHARE_POSITION_STEP);
}

function replyPage(next: number, writeKeys: Reply): Reply {
  return (reply) => {
    reply.array(2);
    reply.text(String(next));
    writeKeys(reply);
  };
}

/** All keys with the prefix; undefined if they exceed the page limit, or finding them takes a scan of further slots. */
async function readPrefix(
  context: CommandContext,
  prefix: Uint8Array,
  type?: string,
): Promise<Uint8Array[] | undefined> {
  const pages: Uint8Array[][] = [];
  for await (const page of keyPages(context, { prefix })) {
    pages.push(keysOf(page, type));
    if (page.nextSlot !== undefined || (page.cursor !== undefined && pages.length === PAGES_MAX))
      return undefined;
  }
  return pages.flat();
}

/** Reads whole slots from `from` until it has `count` keys or reaches the page limit. The last slot may be split. */
async function readPart(
  context: CommandContext,
  from: number,
  count: number,
  prefix: Uint8Array,
  type?: string,
): Promise<Part> {
  const share = Math.max(count, PART_KEYS_MIN) / context.host.listing.reads.divisibleRecordsIn(slotAt(from));
  if (share < 1) return readPartOfSlot(context, from, partAt(from, share), { prefix, type });
  const found: Found[] = [];
  let pages = 0;
  for await (const page of keyPages(context, { from: slotAt(from), prefix, limit: count })) {
    pages++;
    for (const key of keysOf(page, type)) {
      const position = positionOf(context, key);
      if (position >= from) found.push({ key, position });
    }
    if (page.nextSlot === undefined) break;
    const next = slotPosition(page.nextSlot);
    // Omit the slot in which the page ends. A later call returns it whole.
    const whole = found.filter(({ position }) => position < next);
    const isAtPageLimit = next > from && pages >= PAGES_MAX;
    if (whole.length >= count || (whole.length > 0 && whole.length < found.length) || isAtPageLimit) {
      return truncatePart(whole, from, next, count);
    }
  }
  return truncatePart(found, from, 0, count);
}

async function readPartOfSlot(
  context: CommandContext,
  from: number,
  part: SlotPart,
  { prefix, type }: { readonly prefix: Uint8Array; readonly type: string | undefined },
): Promise<Part> {
  const next = positionAfter(part);
  const keys: Uint8Array[] = [];
  for await (const page of keyPages(context, { from: part.slot, part, prefix })) {
    for (const key of keysOf(page, type)) {
      const position = positionOf(context, key);
      if (position >= from && (next === 0 || position < next)) keys.push(key);
    }
    if (page.nextSlot !== part.slot) break;
  }
  return { keys, next };
}

/**
 * Truncates a part that far exceeds `count`. The next call returns the rest, up to {@link PAGE_KEYS_MAX} keys: equal
 * parts would make the cost per key grow with the slot.
 */
function truncatePart(found: Found[], from: number, next: number, count: number): Part {
  const isRest = from > slotPosition(slotAt(from));
  const keysMax = isRest ? PAGE_KEYS_MAX : Math.max(count, PART_KEYS_MIN);
  // Finishing a slot of ordinary size may exceed `count`. Splitting it would mean reading it twice.
  const lastSlot = slotPosition(slotAt(found.at(-1)?.position ?? 0));
  const lastKeys = found.length - 1 - found.findLastIndex(({ position }) => position < lastSlot);
  if (lastKeys <= keysMax && found.length <= 2 * keysMax) return { keys: found.map(({ key }) => key), next };
  found.sort((a, b) => a.position - b.position);
  // Keys with the same position must not be split.
  let kept = keysMax;
  while (kept < found.length && found[kept]!.position === found[kept - 1]!.position) kept++;
  const rest = found[kept];
  return {
    keys: found.slice(0, kept).map(({ key }) => key),
    next: rest === undefined ? next : rest.position,
  };
}

/** A transaction that only lists, so that it shows no other transaction in part. That takes majorities, so any other R gets a scan. */
async function keys(context: CommandContext, pattern: Uint8Array): Promise<Reply> {
  const { store, clusterView } = context.session;
  const call = context.callContext();
  const share = clusterView && (await clusterView.share(pattern));
  if (share !== undefined && share.first === share.end) return replyKeys([]);
  if (!store.readsMajority)
    return new ResultMemory(call.terms).run((memory) => collectKeys(context, pattern, share, memory));
  const run = (view: TransactionView) => view.keyspace.all(filterOf(view, pattern));
  const all = resultOf(await store.transact({ keys: [], isReadOnly: true, run }, call));
  const { work } = context.host.service;
  const names = share ? await work.filter(all, (name) => isInShare(context, latin1Bytes(name), share)) : all;
  if (names.reduce((sum, name) => sum + name.length, 0) > KEYS_BYTES_MAX) throw new ReplyError(TOO_MANY_KEYS);
  return replyLatin1(names);
}

async function collectKeys(
  context: CommandContext,
  pattern: Uint8Array,
  share: SlotRange | undefined,
  memory: ResultMemory,
): Promise<Reply> {
  const matching: Uint8Array[] = [];
  let bytes = 0;
  for await (const page of eachPage(context, { prefix: prefixOf(pattern) })) {
    for (const key of await matchesIn(context, page, pattern, share)) {
      matching.push(key);
      bytes += key.length;
      if (bytes > KEYS_BYTES_MAX) throw new ReplyError(TOO_MANY_KEYS);
    }
    memory.cover(bytes + matching.length * KEY_OVERHEAD_BYTES);
  }
  return replyKeys(matching);
}

function keyPages(context: CommandContext, options: Partial<ScanOptions>): AsyncIterable<Page> {
  const { store } = context.session;
  const defaults = { prefix: NO_PREFIX, limit: PAGE_KEYS, values: false, r: store.r };
  return context.host.listing
    .of(store)
    .scanPages({ ...defaults, takesUnreadable: true, finishesSlot: true, ...options }, context.callContext());
}

/** Yields the keys of the command's database, one page at a time. */
async function* eachPage(
  context: CommandContext,
  options: Partial<ScanOptions> = {},
): AsyncGenerator<Uint8Array[]> {
  for await (const page of keyPages(context, { prefersKeyOrder: true, ...options })) yield keysOf(page);
}

async function randomKey(context: CommandContext): Promise<Reply> {
  const { random } = context.host;
  const start = random.u32() % SLOT_COUNT;
  const near = await readPart(context, slotPosition(start), 1, NO_PREFIX);
  const found = near.keys.length > 0 ? near.keys : await keysAnywhere(context, start);
  const key = found[random.u32() % Math.max(1, found.length)];
  return (reply) => (key === undefined ? reply.nil() : reply.bulk(key, 0, key.length));
}

/**
 * Finds keys in a sparse keyspace. To skip tombstones, it reads only slots known to have live keys, from `start` on.
 */
async function keysAnywhere(context: CommandContext, start: number): Promise<readonly Uint8Array[]> {
  const counts = await context.session.store.countKeys(context.callContext(), 0).catch(() => undefined);
  if (counts === undefined) {
    for await (const keys of eachPage(context)) if (keys.length > 0) return keys;
    return [];
  }
  const slots = counts.slots();
  for (const slot of [...slots.filter((at) => at >= start), ...slots.filter((at) => at < start)]) {
    for await (const page of keyPages(context, { from: slot })) {
      const keys = keysOf(page);
      if (keys.length > 0) return keys;
      if (page.nextSlot !== slot) break;
    }
  }
  return [];
}

function replyKeys(found: readonly Uint8Array[]): Reply {
  return (reply) => {
    reply.array(found.length);
    for (const key of found) reply.bulk(key, 0, key.length);
  };
}

/** The literal prefix of a pattern, which every matching key starts with. */
export function prefixOf(pattern: Uint8Array | undefined): Uint8Array {
  if (pattern === undefined) return NO_PREFIX;
  // No key starts with a longer prefix either.
  const head = pattern.subarray(0, KEY_BYTES_MAX + 1);
  const end = head.findIndex((byte) => SPECIAL.has(byte));
  return end < 0 ? head : head.subarray(0, end);
}

/** `*`, `?`, `[` and `\`. */
const SPECIAL: ReadonlySet<number> = new Set([0x2a, 0x3f, 0x5b, 0x5c]);
