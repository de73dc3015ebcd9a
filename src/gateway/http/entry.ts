/** What a key holds, read and told in JSON. */

import { jsonBytes } from '../../base/text-bytes.js';
import { type DecodedRecord, decodeRecord, isAbsent } from '../../version/record.js';
import { versionText } from '../../version/version-text.js';
import type { KeyStore } from '../key-store.js';
import { HttpError } from './problem.js';

/** @throws HttpError when the key is absent; KvError. */
export async function readEntry(store: KeyStore, key: Uint8Array): Promise<DecodedRecord> {
  const entry = await store.read(key, (bytes, start, length) =>
    isAbsent(bytes, start, length) ? undefined : decodeRecord(bytes.slice(start, start + length)),
  );
  if (entry === undefined) throw new HttpError(404, 'KEY_ABSENT', 'the store has no such key');
  return entry;
}

export function entryJson(
  key: Uint8Array,
  { value, version, expiryMs }: DecodedRecord,
): Record<string, unknown> {
  const expiry = expiryMs === 0 ? {} : { expiresAt: expiryMs };
  return { ...jsonBytes('key', key), ...jsonBytes('value', value), version: versionText(version), ...expiry };
}
