/**
 * Detects a store that has lost committed batches without any sign of corruption, as when its volume is detached before
 * an fsync. Every batch stores its own number, and the node writes the same number to a counter outside the volume
 * before it acknowledges the batch. A store whose number is below the counter has lost the tail of its log.
 */

import { readU64, viewOf, wholeOf, writeU64 } from '../../base/bytes.ts';
import type { EngineBatch, EngineReader } from '../../ports/storage-engine.ts';
import { COMMIT_KEY } from '../keyspace.ts';
import { readMetadata } from '../read-metadata.ts';

const BYTES = 8;
const value = wholeOf(new Uint8Array(BYTES));

export function stampBatch(batch: EngineBatch, seq: number): void {
  writeU64(value.view, 0, seq);
  batch.putWithin(COMMIT_KEY, value);
}

/** The number of the last stamped batch in the store; 0 when there is none, or it cannot be read. */
export function lastStamp(engine: EngineReader): number {
  const stored = readMetadata(engine, COMMIT_KEY);
  return stored?.length === BYTES ? readU64(viewOf(stored), 0) : 0;
}
