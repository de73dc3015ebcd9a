/**
 * A scan that shows a caller only the keys that it may see.
 *
 * Filtering the entries is not enough, because a cursor contains a key too. So key order is only for a caller who may
 * read the whole prefix. In slot order, a page ends either just after a visible key or at the start of a slot. A prefix that
 * hidden keys may have is applied here and not on the replicas, because the end of the page would tell whether any key has it.
 */

import { compareBytes } from '../../../base/bytes.ts';
import { databaseOf, hasUserPrefix, isUnderPrefix, storedKey, userKey } from '../../../base/databases.ts';
import { type Slot, slotOf } from '../../../ring/slot.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import { READ } from '../../../service/access/key-access.ts';
import { SELECT } from '../../../service/access/permission.ts';
import { engineKey, slotOfEngineKey } from '../../../storage/keyspace.ts';
import { mayReadRange } from '../list/session-listing.ts';
import type { ScanPage, ScanPageRequest } from '../ranges/by-slot/scan-page.ts';
import { slotCursor } from './cursor.ts';
import { type ScanBackend, type ScanRequest, scanInAnyOrder } from './scan-order.ts';

interface VisibleScan {
  readonly scan: (request: ScanPageRequest) => Promise<ScanPage>;
  readonly access: CallerAccess;
  readonly slotOf: (key: Uint8Array) => Slot;
}

/** A page of the stored keys that the request covers: those in the database of its prefix, or with `inAnyDatabase` in all. */
export function scanVisible(
  request: ScanRequest,
  backend: ScanBackend,
  access: CallerAccess,
): Promise<ScanPage> {
  const parts: VisibleScan = {
    scan: (each) => backend.clusterReads.scan(each),
    access,
    slotOf: (key) => slotOf(backend.executor.keyRef(key).hashHi),
  };
  return scanInAnyOrder(request, backend, {
    mayList: (range) => mayReadRange(access, range),
    scanSlots: (each) => scanVisibleSlots(each, parts),
  });
}

async function scanVisibleSlots(request: ScanPageRequest, parts: VisibleScan): Promise<ScanPage> {
  const { access } = parts;
  const { prefix, inAnyDatabase = false } = request;
  const database = databaseOf(prefix);
  const isCovered = (key: Uint8Array): boolean =>
    inAnyDatabase ? hasUserPrefix(key, prefix) : isUnderPrefix(key, prefix);
  const isWanted = (key: Uint8Array): boolean => isCovered(key) && access.maySee(key);
  const scan = async (page: ScanPageRequest): Promise<ScanPage> => {
    const { entries, unreadable, cursor } = await parts.scan({ ...page, isHidden: (key) => !isWanted(key) });
    return {
      entries: entries.filter(({ key }) => isWanted(key)),
      unreadable: unreadable.filter(isWanted),
      cursor,
    };
  };
  const { grants } = access.principal;
  const maySelect = grants?.allows(SELECT) === true;
  if (maySelect && grants.allowsAllKeys(READ)) return scan(request);
  const isPrefixVisible = inAnyDatabase
    ? maySelect && grants.allowsPrefix(READ, prefix)
    : grants?.allowsPrefix(READ, userKey(prefix)) === true;
  const widest = storedKey(inAnyDatabase ? 0 : database, new Uint8Array(0));
  return withSafeCursor({ ...request, prefix: isPrefixVisible ? prefix : widest }, scan, parts.slotOf);
}

/** The page with user keys. */
export function withUserKeys({ entries, unreadable, cursor }: ScanPage): ScanPage {
  return {
    entries: entries.map((entry) => ({ ...entry, key: userKey(entry.key) })),
    unreadable: unreadable.map(userKey),
    cursor,
  };
}

/** Reads at most one slot beyond the page that was asked for. */
async function withSafeCursor(
  request: ScanPageRequest,
  scan: VisibleScan['scan'],
  slotOf: VisibleScan['slotOf'],
): Promise<ScanPage> {
  const from = request.cursor ?? slotCursor(0);
  for (let { cursor } = request; ;) {
    const page = await scan({ ...request, cursor });
    cursor = page.cursor;
    if (cursor === undefined) return page;
    // The furthest safe position is after every visible key of the page, and not after the page's own cursor.
    const lastKeys = [...page.entries.slice(-1).map(({ key }) => key), ...page.unreadable];
    const positions: Uint8Array[] = lastKeys.map((key) =>
      Uint8Array.from([...engineKey(slotOf(key), key), 0]),
    );
    positions.push(slotCursor(slotOfEngineKey(cursor)));
    const furthest = positions.reduce((a, b) => (compareBytes(a, b) >= 0 ? a : b));
    if (compareBytes(furthest, from) > 0) return { ...page, cursor: furthest };
  }
}
