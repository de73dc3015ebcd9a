/** Reads the keys whose states a scan's runs leave open: those with an intent, a due expiry or an unfinished delete. The work per page is bounded. */
import { asKvError, definite } from '../../../../base/errors.ts';
import type { KeyState } from '../../../../ops/key-view.ts';
import { formatKey } from '../../../../replication/coordinator/request.ts';
import type { ScanRangeEntry } from '../../../../replication/replica/scan-range.ts';
import { keyOfEngineKey } from '../../../../storage/keyspace.ts';
import { hasFieldTtls, isProvisional, isTombstone } from '../../../../version/record.ts';

/**
 * An ordinary read: returns the committed state that a key has once any intent is resolved. The page keeps the value.
 * @param intent the record; only its header if the scan has no values.
 */
export type IntentResolver = (key: Uint8Array, intent: Uint8Array) => Promise<KeyState>;

export const PAGE_INTENTS_MAX = 256;
const IN_FLIGHT_MAX = 16;

/**
 * Reads the keys in order, until there are enough for a page.
 * @param bytesMax no more are started once the values exceed this size.
 * @returns the states of the first keys, at least one.
 * @throws KvError that names a key whose state cannot be determined now.
 */
export async function readKeys(
  entries: readonly ScanRangeEntry[],
  resolve: (key: Uint8Array, entry: ScanRangeEntry) => Promise<KeyState>,
  bytesMax: number,
): Promise<Map<ScanRangeEntry, KeyState>> {
  const states = new Map<ScanRangeEntry, KeyState>();
  let bytes = 0;
  const resolveOne = async (entry: ScanRangeEntry): Promise<void> => {
    const key = keyOfEngineKey(entry[0]);
    try {
      const state = await resolve(key, entry);
      states.set(entry, state);
      bytes += state.value?.length ?? 0;
    } catch (error) {
      const { code, message } = asKvError(error);
      throw definite(code, `cannot scan past ${formatKey(key)}, ${whyRead(entry[1])}: ${message}`);
    }
  };
  const count = Math.min(entries.length, PAGE_INTENTS_MAX);
  for (let at = 0; at < count && bytes <= bytesMax; at += IN_FLIGHT_MAX)
    await Promise.all(entries.slice(at, at + IN_FLIGHT_MAX).map(resolveOne));
  return states;
}

function whyRead(record: Uint8Array): string {
  if (isProvisional(record)) return 'which a transaction has locked';
  if (isTombstone(record)) return 'on which its replicas disagree';
  return hasFieldTtls(record, 0) ? 'whose fields have TTLs' : 'whose TTL has passed';
}
