/** Reads a key's entry and converts it to JSON. */

import { jsonBytes } from '../../base/text-bytes.ts';
import { decodeValue, type Value } from '../../collections/collection.ts';
import type { AnyType, Entry, SliceArgs } from '../../ops/keys.ts';
import type { CallContext } from '../../service/call-context.ts';
import type { ServiceSession } from '../../service/session.ts';
import type { Version } from '../../version/version.ts';
import { versionText } from '../../version/version-text.ts';
import { valueFields } from './json-pieces.ts';
import { HttpError } from './problem.ts';

/** The operation that reads a value of any type. */
export const GET_ANY = { op: 'get', anyType: true, fieldTtls: true } as const;

/** How much of a collection is read. */
type ContentsLimit = Pick<AnyType, 'contentsMax'> & SliceArgs;

export interface VersionedEntry {
  readonly value: Value;
  /** Milliseconds since 1970; 0 for none. */
  readonly expiry: number;
  readonly version: Version;
  /** If the value is a slice, the size of the whole collection. */
  readonly size?: number | undefined;
}

/** Undefined if the key is absent. @throws KvError */
export async function findEntry(
  store: ServiceSession,
  key: Uint8Array,
  limit?: ContentsLimit,
  context?: CallContext,
): Promise<VersionedEntry | undefined> {
  const { result, version } = await store.execute(key, { ...GET_ANY, ...limit }, { context });
  return result.entry === null
    ? undefined
    : { value: valueInEntry(result.entry), expiry: result.entry.expiry, version, size: result.size };
}

/** @throws HttpError when the key is absent; KvError. */
export async function readEntry(
  store: ServiceSession,
  key: Uint8Array,
  limit?: ContentsLimit,
  context?: CallContext,
): Promise<VersionedEntry> {
  const entry = await findEntry(store, key, limit, context);
  if (entry === undefined) throw new HttpError(404, 'KEY_ABSENT', 'key not found');
  return entry;
}

export function entryJson(
  key: Uint8Array,
  { value, version, expiry: expiryMs }: VersionedEntry,
): Record<string, unknown> {
  const expiry = expiryMs === 0 ? {} : { expiresAt: expiryMs };
  return { ...jsonBytes('key', key), ...valueFields(value), version: versionText(version), ...expiry };
}

export function valueInEntry({ value, isCollection }: Entry): Value {
  return decodeValue(value, isCollection === true);
}
