/** The request for one page of the key list. */
import { requestJson } from '../../api/client.ts';
import { DELIMITERS } from './folders.ts';
import { type KeyFields, type KeyQuery, keyOf, percentEncode } from './key-requests.ts';
import type { KeyPage, ListedKey } from './key-search.ts';
import { currentDatabase } from './place.ts';

interface Row extends KeyFields {
  readonly folder?: string;
  readonly folderBase64?: string;
  readonly type?: string;
  readonly expiresAt?: number;
  readonly valueBytes?: number;
}

/** One page of keys and folders in key order, or else of a scan. */
export async function listKeys(
  { prefix, after, isReverse }: KeyQuery,
  { isSorted, ...page }: { isSorted: boolean; cursor: string | undefined; limit: number },
  signal: AbortSignal,
): Promise<KeyPage> {
  const start = after.length === 0 ? '' : `&after=${percentEncode(after)}`;
  const path = isSorted ? `v1/keys?delimiter=${DELIMITERS}&reverse=${isReverse}${start}&` : 'v1/kv?';
  const { entries, cursor } = await requestJson<{ entries: Row[]; cursor?: string }>(
    `${path}prefix=${percentEncode(prefix)}`,
    {
      query: { ...page, sizes: 'true', db: currentDatabase() || undefined },
      headers: { Accept: 'application/json' },
      signal,
    },
  );
  return { keys: entries.map(listedKey), cursor, isEnd: cursor === undefined };
}

function listedKey({ folder, folderBase64, type, expiresAt, valueBytes, ...name }: Row): ListedKey {
  const isFolder = (folder ?? folderBase64) !== undefined;
  const key = keyOf(isFolder ? { key: folder, keyBase64: folderBase64 } : name);
  return { key, isFolder, type, valueBytes, expiresAtMs: expiresAt };
}
