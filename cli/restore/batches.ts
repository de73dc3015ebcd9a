/** Splits the records of a block into the batches of single requests. */
import type { BackupRecord } from '../../src/wire/backup-records.ts';

/** A batch is small, because a node that is overloaded stores only its beginning, and the rest is sent again. */
const BATCH_RECORDS_MAX = 2048;
const BATCH_BYTES_MAX = 256 * 1024;

export interface Batch {
  readonly records: readonly BackupRecord[];
  readonly bytes: number;
}

/** A record above the size limit is a batch by itself. */
export function* batchesOf(records: readonly BackupRecord[]): Generator<Batch> {
  let [from, bytes] = [0, 0];
  for (let i = 0; i < records.length; i++) {
    const size = records[i]!.key.length + records[i]!.value.length;
    if (i > from && (i - from === BATCH_RECORDS_MAX || bytes + size > BATCH_BYTES_MAX)) {
      yield { records: records.slice(from, i), bytes };
      [from, bytes] = [i, 0];
    }
    bytes += size;
  }
  if (from < records.length) yield { records: records.slice(from), bytes };
}
