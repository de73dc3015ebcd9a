/**
 * Lists a prefix like a directory. A key with a delimiter after the prefix stands for a *folder*: its bytes up to and including that
 * delimiter. A page that ends within a folder resumes past it, so the cost follows the rows, and not the keys below them.
 */
import { compareBytes, equalBytes, latin1, latin1Bytes } from '../../../base/bytes.ts';
import { storedKey } from '../../../base/databases.ts';
import { positionOf, prefixRange } from '../../../base/key-range.ts';
import type { ListEntry, ListPage, ListPagesRequest, ListRequest } from './request.ts';

/** A page reads this many keys for each row of the page before, so that pages grow among plain keys and shrink among large folders. */
const KEYS_PER_ROW = 8;

export interface FolderRequest extends ListPagesRequest {
  /** ASCII characters, any of which ends a folder. */
  readonly delimiters: Uint8Array;
  /** The row at which an earlier listing ended. The bounds must exclude it already, but need not exclude its contents. */
  readonly after?: Uint8Array | undefined;
}

export type FolderRow = ListEntry | { readonly key: Uint8Array; readonly type: 'folder' };

export interface FolderPage {
  readonly entries: readonly FolderRow[];
  readonly cursor: Uint8Array | undefined;
}

/** Yields at least one page, and reads each only on demand. `keysMax` counts rows. */
export async function* folderPages(
  session: { readonly database: number; list(request: ListRequest): Promise<ListPage> },
  { keysMax = Number.POSITIVE_INFINITY, cursor, delimiters, after, ...request }: FolderRequest,
): AsyncGenerator<FolderPage, undefined> {
  const { prefix, isReverse = false } = request;
  const isNew = ({ key }: FolderRow) => isReverse || after === undefined || compareBytes(key, after) > 0;
  let [left, wanted] = [keysMax, KEYS_PER_ROW];
  do {
    const page = await session.list({ ...request, cursor, limit: Math.min(left, wanted, request.limit) });
    const rows = rowsOf(page.entries, prefix?.length ?? 0, delimiters);
    const last = rows.at(-1);
    cursor = page.cursor;
    if (cursor !== undefined && last?.type === 'folder')
      cursor = cursorPast(storedKey(session.database, last.key), latin1(cursor), isReverse);
    // An empty page has met only deleted or expired keys, of which there may be many more.
    wanted = rows.length === 0 ? 2 * wanted : KEYS_PER_ROW * rows.length;
    const entries = rows.filter(isNew);
    left -= entries.length;
    yield { entries, cursor };
  } while (cursor !== undefined && left > 0);
}

function rowsOf(entries: readonly ListEntry[], prefixLength: number, delimiters: Uint8Array): FolderRow[] {
  const rows: FolderRow[] = [];
  for (const entry of entries) {
    const folder = folderOf(entry.key, prefixLength, delimiters);
    if (folder === undefined) rows.push(entry);
    else if (rows.length === 0 || !equalBytes(rows.at(-1)!.key, folder))
      rows.push({ key: folder, type: 'folder' });
  }
  return rows;
}

function folderOf(key: Uint8Array, prefixLength: number, delimiters: Uint8Array): Uint8Array | undefined {
  let folder: Uint8Array | undefined;
  for (const delimiter of delimiters) {
    const at = (folder ?? key).indexOf(delimiter, prefixLength);
    if (at >= 0) folder = key.subarray(0, at + 1);
  }
  return folder;
}

/** The end of the folder, unless the page has got further. */
function cursorPast(storedFolder: Uint8Array, reached: string, isReverse: boolean): Uint8Array {
  const { from, to } = prefixRange(positionOf(storedFolder));
  if (isReverse) return latin1Bytes(from < reached ? from : reached);
  return latin1Bytes(to > reached ? to : reached);
}
