/** Reads a key's entry and converts it to JSON. */

import { jsonBytes } from '../../base/text-bytes.js';
import type { Entry } from '../../ops/keys.js';
import type { ServiceSession } from '../../service/session.js';
import type { Version } from '../../version/version.js';
import { versionText } from '../../version/version-text.js';
import { HttpError } from './problem.js';

export interface VersionedEntry extends Entry {
  readonly version: Version;
}

/** Undefined if the key is absent. @throws KvError */
export async function findEntry(store: ServiceSession, key: Uint8Array): Promise<VersionedEntry | undefined> {
  const { result, version } = await store.execute(key, { op: 'get' });
  return result.entry === null
    ? undefined
    : { value: result.entry.value, expiry: result.entry.expiry, version };
}

/** @throws HttpError when the key is absent; KvError. */
export async function readEntry(store: ServiceSession, key: Uint8Array): Promise<VersionedEntry> {
  const entry = await findEntry(store, key);
  if (entry === undefined) throw new HttpError(404, 'KEY_ABSENT', 'key not found');
  return entry;
}

export function entryJson(
  key: Uint8Array,
  { value, version, expiry: expiryMs }: VersionedEntry,
): Record<string, unknown> {
  const expiry = expiryMs === 0 ? {} : { expiresAt: expiryMs };
  return { ...jsonBytes('key', key), ...jsonBytes('value', value), version: versionText(version), ...expiry };
}
