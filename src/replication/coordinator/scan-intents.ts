/** Finds the states of the keys that a page of a scan has found locked by transactions. The work per page is bounded. */
import { asKvError, definite } from '../../base/errors.js';
import type { KeyState } from '../../ops/key-view.js';
import { keyOfEngineKey } from '../../storage/keyspace.js';
import type { ScanRangeEntry } from '../replica/scan-range.js';
import { formatKey } from './request.js';

/**
 * Returns the state that a key has once its intent is resolved. The page keeps the value.
 * @param intent the record; only its header if the scan has no values.
 */
export type IntentResolver = (key: Uint8Array, intent: Uint8Array) => Promise<KeyState>;

export const PAGE_INTENTS_MAX = 256;
const IN_FLIGHT_MAX = 16;

/**
 * Resolves intents in order, until there are enough for a page.
 * @param bytesMax no more are started once the values exceed this size.
 * @returns the states of the first intents, at least one.
 * @throws KvError that names a key whose state cannot be determined now.
 */
export async function resolveIntents(
  intents: readonly ScanRangeEntry[],
  resolve: IntentResolver,
  bytesMax: number,
): Promise<Map<ScanRangeEntry, KeyState>> {
  const states = new Map<ScanRangeEntry, KeyState>();
  let bytes = 0;
  const resolveOne = async (entry: ScanRangeEntry): Promise<void> => {
    const key = keyOfEngineKey(entry[0]);
    try {
      const state = await resolve(key, entry[1]);
      states.set(entry, state);
      bytes += state.value?.length ?? 0;
    } catch (error) {
      const { code, message } = asKvError(error);
      throw definite(code, `cannot scan past ${formatKey(key)}, which a transaction has locked: ${message}`);
    }
  };
  const count = Math.min(intents.length, PAGE_INTENTS_MAX);
  for (let at = 0; at < count && bytes <= bytesMax; at += IN_FLIGHT_MAX)
    await Promise.all(intents.slice(at, at + IN_FLIGHT_MAX).map(resolveOne));
  return states;
}
