/**
 * Detects that a LevelDB store has lost fsynced writes, which LevelDB does not always report. Its fsynced batches were counted twice:
 * in the database, and after the fsync in a marker file. A database whose count is below the marker's has lost its tail.
 *
 *     u32 crc of the rest · u64 fsynced batches · u8 whether the last open found a loss
 *
 * A store may have neither count.
 */
import { readU64, viewOf, writeU64 } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import type { Directory } from '../../ports/directory.ts';
import { syncFile } from '../log/words.ts';

const FILE = 'synced';
const COUNT_AT = 4;
const LOSS_AT = 12;
const BYTES = 13;

/**
 * Resolves with whether writes are missing. If so, it leaves the marker ahead of the database: LevelDB's own report lasts for only two
 * opens, and a refused migration can be tried any number of times before a node, of whichever release, acts on the loss.
 * @param stored the count in the database.
 * @param isReported LevelDB has reported a loss itself.
 */
export async function checkFsyncMarker(
  directory: Directory,
  stored: Uint8Array | undefined,
  isReported: boolean,
): Promise<boolean> {
  const count = stored?.length === 8 ? readU64(viewOf(stored), 0) : 0;
  const bytes = new Uint8Array(BYTES);
  const view = viewOf(bytes);
  const file = await directory.open(FILE);
  try {
    await file.read(bytes, 0);
    const isValid = view.getUint32(0) === crc32(bytes.subarray(COUNT_AT));
    if (isValid && count < readU64(view, COUNT_AT)) return true;
    if (!isReported && !(isValid && bytes[LOSS_AT] === 1)) return false;
    writeU64(view, COUNT_AT, count + 1);
    view.setUint32(0, crc32(bytes.subarray(COUNT_AT)));
    await new Promise<void>((resolve, reject) =>
      file.write(bytes, 0, BYTES, 0, (error) => (error === undefined ? resolve() : reject(error))),
    );
    await syncFile(file);
    await directory.sync();
    return true;
  } finally {
    file.close();
  }
}
