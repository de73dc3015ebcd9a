/** Argument parsing and JSON formatting shared by the data commands: keys, values, TTLs and versions. */

import { definite, type KvError } from '../../src/base/errors.ts';
import { EXPIRY_MS_MAX, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import { formatCount } from '../../src/base/quantity.ts';
import type { Version } from '../../src/version/version.ts';
import { parseVersionText } from '../../src/version/version-text.ts';
import type { AnyEntry } from '../client.ts';
import type { Session, Settings } from '../session.ts';
import { decodeArgument, jsonBytes } from '../text/byte-encoding.ts';
import { typedJson } from '../text/typed-value.ts';
import { UsageError } from '../usage-error.ts';

/** @throws UsageError if the key is empty or badly encoded; KvError `TOO_LARGE`. */
export function keyOf(text: string, settings: Settings): Uint8Array {
  const key = decodeArgument(text, settings.keys, 'key');
  if (key.length === 0) throw new UsageError('the key is empty');
  if (key.length <= KEY_BYTES_MAX) return key;
  throw definite('TOO_LARGE', `the key has ${formatCount(key.length)} bytes`);
}

/** Returns `value` unchanged. @throws KvError `TOO_LARGE` */
export function checkSize(value: Uint8Array): Uint8Array {
  if (value.length > VALUE_BYTES_MAX) throw tooLarge(formatCount(value.length));
  return value;
}

export function tooLarge(bytes: string): KvError {
  return definite('TOO_LARGE', `the value has ${bytes} bytes`);
}

/** The TTL option of a write. `name` labels it in the error. @throws UsageError if the expiry time is out of range. */
export function ttlOption(ttlMs: number | undefined, { clock }: Session, name = '--ttl'): { ttlMs?: number } {
  if (ttlMs === undefined) return {};
  if (clock.wallMs() + ttlMs <= EXPIRY_MS_MAX) return { ttlMs };
  throw new UsageError(
    `${name} is too large: the latest possible expiry is ${new Date(EXPIRY_MS_MAX).toISOString()}`,
  );
}

/** The version argument that matches a missing key. */
const MISSING_KEY_VERSION = 'none';

/** Parses a version as printed by `get --version`; null means a missing key. @throws UsageError */
export function versionOf(text: string): Version | null {
  const version = parseVersionText(text);
  if (version !== undefined) return version;
  if (text === MISSING_KEY_VERSION) return null;
  throw new UsageError(
    `invalid version "${text}": use the output of "get KEY --version", or ${MISSING_KEY_VERSION} for a missing key`,
  );
}

/** A record in export format, so that it can be imported. The value is null if the key is missing. */
export function entryJson(key: Uint8Array, entry: Omit<AnyEntry, 'version'> | null): Record<string, unknown> {
  if (entry === null) return { ...jsonBytes('key', key), value: null };
  const expiry = entry.expiresAtMs === null ? {} : { expiresAt: entry.expiresAtMs };
  return { ...jsonBytes('key', key), ...typedJson(entry), ...expiry };
}
