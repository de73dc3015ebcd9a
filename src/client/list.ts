/** Ordered listings and counts. Each page is a request of its own, whose cursor any node accepts. */
import { type BytesLike, copyBytes } from '../base/bytes.ts';
import { boundsPast } from '../base/key-bounds.ts';
import { TYPE_CODES, typeWithCode } from '../collections/types.ts';
import type { Version } from '../version/version.ts';
import type { ReplyOf, RequestOf } from '../wire/requests/client-rpc.ts';
import { LIST_LIMIT_MAX, LIST_RPC, type ListItem } from '../wire/requests/list.ts';
import { toArray } from './finite-iterator.ts';
import type { CountOptions, ListOptions } from './options/list-options.ts';
import { checkNames } from './options/option-names.ts';
import { flagOf, integerOr, pageSizeOr } from './options/options.ts';
import { type Call, keyBytes } from './requests/operations.ts';
import { listedValue, ScanEntry, type ScanPage, scanPages } from './scan.ts';

/** An entry returned by `list`. */
export class ListEntry extends ScanEntry {
  /** The version of the write that stored the value, as `compareAndSet` takes it. */
  readonly version: Version;

  constructor([key, expiryMs, bytes, typeCode, time, node]: ListItem, hasValue: boolean) {
    const type = typeWithCode(typeCode)!;
    super(key, hasValue ? listedValue(bytes, type) : undefined, expiryMs || null, type);
    this.version = { time, node };
  }
}

/** The result of `list`. Each iteration reads the range anew. */
export interface Listing<Entry = ListEntry> extends AsyncIterable<Entry> {
  toArray(): Promise<Entry[]>;
}

export interface ListPage extends ScanPage<ListEntry> {
  readonly count: number;
}

type ListBody = RequestOf<typeof LIST_RPC>;
type ListReply = ReplyOf<typeof LIST_RPC>;
export type ListCall = Call<ListBody, ListReply>;
type Send = (call: ListCall) => Promise<ListPage>;

export function listKeys(send: Send, options: ListOptions): Listing {
  return {
    [Symbol.asyncIterator]: () => listEntries(send, options),
    toArray: () => toArray(listEntries(send, options)),
  };
}

export async function countKeys(send: Send, options: CountOptions): Promise<number> {
  checkNames(options, 'count');
  const range = rangeOf(options);
  let count = 0;
  for (let cursor: Uint8Array | null | undefined; cursor !== null;) {
    const page: ListPage = await send(
      pageRequest({ ...range, cursor, limit: LIST_LIMIT_MAX, returns: 'count' }),
    );
    count += page.count;
    cursor = page.cursor;
  }
  return count;
}

/** Checks the options of a listing. @throws KvError `BAD_REQUEST` */
export function listQueryOf(options: ListOptions) {
  checkNames(options, 'list');
  const reverse = flagOf(options.reverse, 'reverse');
  const range = boundsPast(rangeOf(options), boundOf(options.after), reverse === true);
  const returns = flagOf(options.values, 'values') ? 'values' : 'keys';
  const pageSize = pageSizeOr(options.pageSize);
  const limit = integerOr(options.limit, Number.POSITIVE_INFINITY, 1, Number.MAX_SAFE_INTEGER, 'limit');
  return { range, reverse, returns, pageSize, limit } as const;
}

async function* listEntries(send: Send, options: ListOptions): AsyncGenerator<ListEntry, void, undefined> {
  const { range, reverse, returns, pageSize, limit } = listQueryOf(options);
  let left = limit;
  const fetchPage = async (cursor: Uint8Array | undefined): Promise<ListPage> => {
    const page = await send(
      pageRequest({ ...range, cursor, reverse, limit: Math.min(left, pageSize), returns }),
    );
    left -= page.entries.length;
    return left > 0 ? page : { ...page, cursor: null };
  };
  yield* scanPages(fetchPage, options, 'list');
}

function rangeOf({ prefix, from, to }: CountOptions): Pick<ListBody, 'prefix' | 'from' | 'to'> {
  return { prefix: boundOf(prefix), from: boundOf(from), to: boundOf(to) };
}

function boundOf(key: BytesLike | undefined): Uint8Array | undefined {
  return key === undefined ? undefined : copyBytes(keyBytes(key));
}

function pageRequest(body: ListBody): ListCall {
  return { rpc: LIST_RPC, body, result: (reply) => pageOf(reply, body.returns === 'values') };
}

function pageOf(reply: ListReply, hasValues: boolean): ListPage | undefined {
  if (
    hasValues &&
    reply.entries.some(([, , value, typeCode]) => value === null && typeCode === TYPE_CODES.string)
  )
    return undefined;
  const { entries, count, cursor, unreadable = [] } = reply;
  return { entries: entries.map((item) => new ListEntry(item, hasValues)), count, cursor, unreadable };
}
