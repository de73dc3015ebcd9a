/** Reads metadata that a node can do without, so that one unreadable record does not keep it from starting. */
import { requireKvError } from '../base/errors.ts';
import type { StorageEngine } from '../ports/storage-engine.ts';

/** An unreadable record reads as an empty value, which the caller must treat like any other malformed one. */
export function readMetadata(
  engine: Pick<StorageEngine, 'getSync'>,
  key: Uint8Array,
): Uint8Array | undefined {
  try {
    return engine.getSync(key);
  } catch (error) {
    requireKvError(error);
    return new Uint8Array(0);
  }
}
