/**
 * A session's listings. The caller must be allowed to read the whole range: filtering would not do, because cursors and the lengths of
 * pages reveal the keys in between.
 */

import { latin1Bytes } from '../../../base/bytes.ts';
import { definite } from '../../../base/errors.ts';
import { rangeOf } from '../../../base/key-bounds.ts';
import { type KeyRange, sharedPrefix, storedKeyAt } from '../../../base/key-range.ts';
import { typeOf } from '../../../collections/collection.ts';
import type { Payer } from '../../../scheduling/request-terms.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import { READ } from '../../../service/access/key-access.ts';
import { SELECT } from '../../../service/access/permission.ts';
import type { CallContext } from '../../../service/call-context.ts';
import type { RangeRequest } from '../ranges/by-key/listings.ts';
import type { RangeEntry, RangePage } from '../ranges/by-key/page.ts';
import {
  type ListEntry,
  type ListPage,
  type ListPagesRequest,
  type ListRequest,
  remainderOf,
} from './request.ts';

const NO_VALUE = new Uint8Array(0);

interface Caller {
  readonly access: CallerAccess;
  requireDatabase(database: number): void;
}

interface Backend {
  readonly clusterReads: { list(request: RangeRequest): Promise<RangePage> };
  readonly pages: {
    scan(payer: Payer, readPage: () => Promise<ListPage>, database: number): Promise<ListPage>;
  };
}

/** @throws KvError, also synchronously. */
export function listPage(
  session: Caller,
  backend: Backend,
  { request, context }: { request: ListRequest; context: CallContext },
): Promise<ListPage> {
  const { access } = session;
  const { database } = context;
  const { limit, returns, isReverse = false, takesUnreadable = false } = request;
  if (!Number.isInteger(limit) || limit < 1)
    throw definite('BAD_REQUEST', `the limit of a listing must be a positive integer, got ${limit}`);
  const range = rangeOf(request, database);
  session.requireDatabase(range.from.charCodeAt(0));
  if (!mayReadRange(access, range)) throw access.denyRange(sharedPrefix(range).slice(1));
  const values = returns === 'values';
  const query = { ranges: remainderOf(range, request), isReverse, limit, values, takesUnreadable };
  const read = () => backend.clusterReads.list(query).then((page) => pageOf(page, returns, database));
  return values ? backend.pages.scan(context.terms, read, database) : read();
}

/** Yields at least one page, and reads each only on demand. */
export async function* listPages(
  session: { list(request: ListRequest): Promise<ListPage> },
  { keysMax = Number.POSITIVE_INFINITY, cursor, ...request }: ListPagesRequest,
): AsyncGenerator<ListPage, undefined> {
  let left = keysMax;
  do {
    const page = await session.list({ ...request, cursor, limit: Math.min(left, request.limit) });
    cursor = page.cursor;
    left -= page.count;
    yield page;
  } while (cursor !== undefined && left > 0);
}

export function mayReadRange({ principal: { grants } }: CallerAccess, range: KeyRange): boolean {
  if (grants === undefined || (range.from.charCodeAt(0) !== 0 && !grants.allows(SELECT))) return false;
  if (grants.allowsAllKeys(READ) || range.from >= range.to) return true;
  return grants.allowsPrefix(READ, latin1Bytes(sharedPrefix(range).slice(1)));
}

export function pageOf(
  { entries, unreadable, boundary }: RangePage,
  returns: ListRequest['returns'],
  database: number,
): ListPage {
  const keyAt = database === 0 ? storedKeyAt : (position: string) => latin1Bytes(position.slice(1));
  const entryOf = ({ position, value, expiryMs, version }: RangeEntry): ListEntry => ({
    key: keyAt(position),
    expiryMs,
    type: typeOf(value),
    value: returns === 'values' ? value : NO_VALUE,
    version,
  });
  return {
    entries: returns === 'count' ? [] : entries.map(entryOf),
    count: entries.length,
    unreadable: unreadable.map(keyAt),
    cursor: boundary === undefined ? undefined : latin1Bytes(boundary),
  };
}
