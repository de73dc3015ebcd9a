/** SCAN: one page of keys, in no particular order. */
import { definite } from '../../base/errors.ts';
import { KEY_BYTES_MAX } from '../../base/limits.ts';
import { encodeValue } from '../../collections/collection.ts';
import { lacksContents } from '../../collections/omitted.ts';
import { isCursor } from '../../features/listing/scan/cursor.ts';
import type { ScanPageEntry } from '../../features/listing/scan/pages.ts';
import type { ReplyOf, RequestOf } from '../../wire/requests/client-rpc.ts';
import type { SCAN_RPC, ScanItem } from '../../wire/requests/list.ts';
import type { NativeCall } from './call.ts';
import { valueFor } from './field-order.ts';

type ScanBody = RequestOf<typeof SCAN_RPC>;

export async function scan(
  { host, store, context }: NativeCall,
  request: ScanBody,
  knowsOrder: boolean,
): Promise<ReplyOf<typeof SCAN_RPC>> {
  const {
    cursor,
    prefix = new Uint8Array(0),
    limit,
    r = 0,
    values = false,
    takesUnreadable = false,
  } = request;
  if (cursor !== undefined && !isCursor(cursor)) throw definite('BAD_REQUEST', 'invalid cursor');
  if (prefix.length > KEY_BYTES_MAX)
    throw definite('TOO_LARGE', `the prefix is over the limit of ${KEY_BYTES_MAX} bytes`);
  const inAnyDatabase = request.allDatabases === true;
  const page = await host.listing
    .of(store)
    .scan({ cursor, prefix, limit, values, r, takesUnreadable, inAnyDatabase }, context);
  return {
    cursor: page.cursor ?? null,
    entries: page.entries.map((entry) => scanItem(entry, request, knowsOrder)),
    unreadable: page.unreadable.length === 0 ? undefined : page.unreadable,
  };
}

/** @throws KvError if the client would take a collection for a string, or cannot report one that is too large. */
function scanItem(
  { key, expiryMs, type, value }: ScanPageEntry,
  { values: hasValues, anyType, takesTooLarge }: ScanBody,
  knowsOrder: boolean,
): ScanItem {
  if (anyType === true && lacksContents(value)) {
    if (takesTooLarge === true) return [key, expiryMs, null, type];
    throw definite(
      'TOO_LARGE',
      `the scan found a ${type} that is too large for one reply; scan without values, or with takesTooLarge`,
    );
  }
  if (type !== 'string' && anyType === true)
    return [key, expiryMs, hasValues ? encodeValue(valueFor(knowsOrder, value)) : null, type];
  if (!hasValues) return [key, expiryMs];
  if (type === 'string') return [key, expiryMs, encodeValue(value)];
  throw definite('WRONG_TYPE', `the scan found a ${type}, whose value is not a string`);
}
