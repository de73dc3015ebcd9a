/** What the nodes hold, reduced to one row per period. */
import { readStatus } from '../../../src/base/node-status.ts';
import { STATUS } from '../../../src/wire/message-type.ts';
import type { ControlConnection } from '../../protocols/control-connection.ts';

const MIB = 1024 * 1024;

export interface Sample {
  readonly rssMib: number;
  readonly heapMib: number;
  /** Entries of the storage engine: keys, tombstones, pages and metadata. */
  readonly entries: number;
  readonly tombstones: number;
  readonly pages: number;
  readonly cachedRecords: number;
  readonly pageCacheMib: number;
  readonly diskMib: number;
}

export async function sampleOf(control: ControlConnection): Promise<Sample> {
  const { memory, storage, tombstones } = readStatus(await control.request(STATUS));
  const pages = storage?.pages;
  return {
    rssMib: (memory?.rssBytes ?? 0) / MIB,
    heapMib: (memory?.heapBytes ?? 0) / MIB,
    entries: storage?.entries ?? 0,
    tombstones: tombstones?.waiting ?? 0,
    pages: (pages?.written ?? 0) - (pages?.freed ?? 0),
    cachedRecords: storage?.cacheRecords ?? 0,
    pageCacheMib: (pages?.cacheBytes ?? 0) / MIB,
    diskMib: (storage?.diskBytes ?? 0) / MIB,
  };
}

/**
 * The peak of each figure on any node. The heap is each node's lowest instead, which follows a garbage collection: forcing
 * one would change the RSS.
 */
export function summarize(byNode: readonly (readonly Sample[])[]): Sample {
  const peak = (field: keyof Sample) => Math.max(...byNode.flat().map((sample) => sample[field]));
  return {
    rssMib: peak('rssMib'),
    heapMib: Math.max(...byNode.map((samples) => Math.min(...samples.map(({ heapMib }) => heapMib)))),
    entries: peak('entries'),
    tombstones: peak('tombstones'),
    pages: peak('pages'),
    cachedRecords: peak('cachedRecords'),
    pageCacheMib: peak('pageCacheMib'),
    diskMib: peak('diskMib'),
  };
}

/** The peak of the last third of the rows, divided by that of the middle third. Null for fewer than three rows. */
export function lateGrowth<F extends string>(
  rows: readonly Record<NoInfer<F>, number>[],
  field: F,
): number | null {
  const third = Math.floor(rows.length / 3);
  if (third === 0) return null;
  const peak = (some: typeof rows) => Math.max(1, ...some.map((row) => row[field]));
  return peak(rows.slice(-third)) / peak(rows.slice(-2 * third, -third));
}
