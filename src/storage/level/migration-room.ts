/** Decides whether a store fits into the log engine, which needs memory for each key and, unlike LevelDB, does not compress. */
import { definite } from '../../base/errors.ts';
import { planMemory } from '../../base/memory-plan.ts';
import { formatBytes, plural } from '../../base/quantity.ts';
import type { DiskSpace } from '../../ports/disk.ts';
import { reserveOf } from '../space/disk-budget.ts';
import type { StoreSize } from './engine-migration.ts';

export interface Room {
  readonly memoryBytes: number;
  /** Undefined if the file system does not tell. */
  readonly disk: DiskSpace | undefined;
}

/** An entry's header, its average padding, and its line in an index file. */
const ENTRY_BYTES = 16 + 3 + 16;
/** The sizing rule of the manual. */
const ADVISED = { bytes: 256 * 1024 * 1024, bytesPerKey: 64 };
const OR_SPREAD =
  'or start the previous release again, and add nodes so that each holds less. The data is unchanged';

/** @throws KvError `STORAGE_FAILED` */
export function requireRoom(path: string, size: StoreSize, { memoryBytes, disk }: Room): void {
  const refusal = (problem: string, advice: string) =>
    definite(
      'STORAGE_FAILED',
      `cannot convert the LevelDB data in ${path}: ${problem}; ${advice}, ${OR_SPREAD}`,
    );
  const { capacityKeys } = planMemory(memoryBytes);
  if (size.keys > capacityKeys) {
    throw refusal(
      `it has ${plural(size.keys, 'key')}, but ${formatBytes(memoryBytes)} of memory hold only ${plural(capacityKeys, 'key')}`,
      `give the node ${formatBytes(ADVISED.bytes + size.keys * ADVISED.bytesPerKey)} of memory (--max-memory)`,
    );
  }
  if (disk === undefined) return;
  const copyBytes = size.bytes + size.entries * ENTRY_BYTES;
  // Without its reserve, the node might refuse writes as soon as it serves.
  const neededBytes = copyBytes + reserveOf(disk.totalBytes, copyBytes);
  if (neededBytes > disk.freeBytes) {
    throw refusal(
      `that needs ${formatBytes(neededBytes)} of free disk space, but only ${formatBytes(disk.freeBytes)} are free`,
      'free some space or enlarge the disk',
    );
  }
}
