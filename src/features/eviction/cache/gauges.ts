/** Measures the pressure on this node's memory and disk, and the live data that causes it (`capacity.ts`). */
import { KEY_BYTES } from '../../../base/memory-plan.ts';
import type { Hints } from '../../../replication/hints/hints.ts';
import type { Parts } from '../../../replication/replica/local-parts.ts';
import { TYPICAL_PAGE_BYTES } from '../../../storage/pages/ledger.ts';
import type { DiskWatch } from '../../../storage/space/disk-watch.ts';
import type { MemoryMonitor } from '../../../storage/space/memory-monitor.ts';
import type { Resource } from '../../../storage/space/space.ts';
import type { Pressure, Reading } from './capacity.ts';

/** The live keys' share of the planned capacity. The rest is for the tombstones of evictions. */
export const LIVE_SHARE = 0.8;
/** The memory is under pressure once the live keys reach this fraction of their `LIVE_SHARE`. */
const NEAR_SHARE = 0.95;
/**
 * The pressure levels of a store in memory, as fractions of the use at which the node refuses keys. `nearEnds` is well below `near`,
 * because each garbage collection would otherwise end the pressure and lift the capacity. `dataMin` is the lowest capacity, as a
 * fraction of the memory budget.
 */
const MEMORY = { near: 0.72, nearEnds: 0.61, over: 0.94, dataMin: 1 / 32 };
/** The measured use includes uncollected garbage, so the gauge takes the lowest reading of this many ticks. */
const MEMORY_TICKS = 4;
/** The pressure levels of the disk, as free space in multiples of its reserve. `dataMin` is the lowest capacity, in the same unit. */
const DISK = { near: 3, over: 2, dataMin: 1 / 4 };

/**
 * A *stub* is a tombstone, promise or hint. This is an upper bound on its size without the key. If it were too low, the tombstone of
 * each eviction would count as live data, and cause another eviction.
 */
const STUB_BYTES = 56;
/**
 * Stubs are not live data, but they take disk space that merges need. The disk gauge therefore adds their size to the live data, so
 * that the node evicts further values to make room for them.
 *
 * Each such eviction leaves a stub itself, so this only helps if the victims are large. Stubs do not count while the mean victim is at
 * most `stubsPerValue` times the size of a stub, and count fully from twice that. They add at most `share` of the live data.
 */
const YIELDING = { stubsPerValue: 4, share: 1 / 3 };
/** The moving averages of key length and victim size cover about this many evictions. */
const MEAN_KEYS = 10_000;

export interface GaugeParts
  extends Parts<'engine' | 'trees' | 'promises' | 'pages' | 'space' | 'orderedKeys'> {
  readonly hints: Hints;
  readonly memory: MemoryMonitor;
  readonly diskWatch: DiskWatch;
}

/** An amount of stored data. */
export interface Footprint {
  /** Records and pages. */
  readonly entries: number;
  readonly bytes: number;
}

/** How a limit counts data. */
export interface Measure {
  readonly sizeOf: (data: Footprint) => number;
}

export interface Gauge extends Reading, Measure {
  readonly resource: Resource;
}

interface LiveData extends Footprint {
  /** The disk space of the tombstones, promises and hints. */
  readonly stubBytes: number;
}

export class Gauges {
  /** The mean length of the keys that are being evicted. */
  #keyBytes = 32;
  /** Their mean size with their values. */
  #victimBytes = 0;
  #keysSeen = 0;
  readonly #parts: GaugeParts;
  #memoryShares: number[] = [];
  #isMemoryNear = false;

  constructor(parts: GaugeParts) {
    this.#parts = parts;
  }

  get #memoryShare(): number {
    return Math.min(...this.#memoryShares);
  }

  onTick(): void {
    this.#memoryShares = [this.#parts.memory.load.share, ...this.#memoryShares].slice(0, MEMORY_TICKS);
    this.#isMemoryNear = this.#memoryShare >= (this.#isMemoryNear ? MEMORY.nearEnds : MEMORY.near);
  }

  onEvicted(keyBytes: number, bytes: number): void {
    this.#keysSeen = Math.min(this.#keysSeen + 1, MEAN_KEYS);
    this.#keyBytes += (keyBytes - this.#keyBytes) / this.#keysSeen;
    this.#victimBytes += (bytes - this.#victimBytes) / this.#keysSeen;
  }

  /** Omits a resource that eviction cannot free. */
  read(): Gauge[] {
    const live = this.#liveData();
    return [this.#memory(live), this.#disk(live)].filter((gauge) => gauge !== undefined);
  }

  /** The free space, in reserves, once merges, tombstone GC and eviction down to `capacity` have caught up. */
  reachableReserves(capacity: number): number {
    const { engine, diskWatch } = this.#parts;
    const disk = diskWatch.status();
    if (disk === undefined) return Infinity;
    const staysBytes = Math.min(this.#liveData().bytes, capacity);
    const goesBytes = engine.use === undefined ? 0 : engine.use.liveBytes - staysBytes;
    return (disk.freeBytes + diskWatch.garbageBytes + goesBytes) / disk.reserveBytes;
  }

  #memory(live: Footprint): Gauge | undefined {
    const { memory } = this.#parts;
    if (memory.holdsStore) {
      const sizeOf = ({ entries, bytes }: Footprint) => entries * KEY_BYTES + bytes;
      const pressure = this.#pressure('memory', this.#isMemoryNear, this.#memoryShare >= MEMORY.over);
      const sizeMin = memory.load.budgetBytes * MEMORY.dataMin;
      return { resource: 'memory', pressure, size: sizeOf(live), sizeMin, needsCollection: false, sizeOf };
    }
    if (memory.capacityKeys === Infinity) return undefined;
    const [size, planned] = [live.entries, Math.floor(memory.capacityKeys * LIVE_SHARE)];
    const pressure = size >= planned * NEAR_SHARE ? 'near' : 'none';
    const sizeOf = ({ entries }: Footprint) => entries;
    return { resource: 'memory', pressure, size, sizeMin: 0, needsCollection: true, planned, sizeOf };
  }

  #disk(live: LiveData): Gauge | undefined {
    const { diskWatch } = this.#parts;
    const disk = diskWatch.status();
    if (disk === undefined) return undefined;
    const reserves = (disk.freeBytes + diskWatch.garbageBytes) / disk.reserveBytes;
    const sizeOf = ({ bytes }: Footprint) => bytes;
    const stubsPerVictim = this.#victimBytes / (STUB_BYTES + 2 * this.#keyBytes);
    const weight = Math.max(0, Math.min(1, stubsPerVictim / YIELDING.stubsPerValue - 1));
    const yieldedBytes = Math.min(weight * live.stubBytes, live.bytes * YIELDING.share);
    return {
      resource: 'disk',
      pressure: this.#pressure('disk', reserves < DISK.near, reserves < DISK.over),
      size: live.bytes + yieldedBytes,
      sizeMin: disk.reserveBytes * DISK.dataMin,
      needsCollection: false,
      sizeOf,
    };
  }

  #pressure(resource: Resource, isNear: boolean, isOver: boolean): Pressure {
    if (this.#parts.space.levelOf(resource) !== 'enough') return 'short';
    return isOver ? 'over' : isNear ? 'near' : 'none';
  }

  /** The data in the engine, without the parts that the node frees anyway: stubs, the journal of the ordered index, and unswept pages. */
  #liveData(): LiveData {
    const { engine, trees, promises, hints, pages, orderedKeys } = this.#parts;
    const { live, tombstones } = trees.totals;
    let unsweptBytes = 0;
    for (const ledger of pages.ledgers.all()) unsweptBytes += ledger.garbageBytes;
    const stubs = tombstones + promises.size + hints.status().hints;
    const storedBytes = engine.use?.liveBytes ?? 0;
    const journalBytes = orderedKeys.index?.storedJournalBytes() ?? 0;
    // The ordered index has the key of a tombstone too.
    const stubBytes = stubs * STUB_BYTES + (stubs + tombstones) * this.#keyBytes;
    return {
      entries: live + Math.max(0, engine.indexedPages - unsweptBytes / TYPICAL_PAGE_BYTES),
      bytes: storedBytes - journalBytes - stubBytes - unsweptBytes,
      stubBytes,
    };
  }
}
