/**
 * How much live data a node may hold, for one resource.
 *
 * The capacity for keys follows from the memory plan. For the disk, and for a store in memory, it must be found.
 * The measured use cannot say when to stop evicting: a delete first raises it, and lowers it a grace period later, or never if the allocator
 * keeps the memory. So the use only sets a capacity, and the node evicts its live data above that. Live data falls with each delete,
 * whichever replica has made it.
 */

/** `near`: the data must stop growing. `over`: it must shrink. `short`: the node refuses writes. */
export type Pressure = 'none' | 'near' | 'over' | 'short';

export interface Reading {
  readonly pressure: Pressure;
  /** The node's live data, in the cache or not, in any unit. */
  readonly size: number;
  /** Less data than this cannot be the cause of the pressure. */
  readonly sizeMin: number;
  /** Whether a delete frees nothing until its tombstone is collected. */
  readonly needsCollection: boolean;
  /** The capacity, if it is known in advance. */
  readonly planned?: number;
}

/** Under each level of pressure, the capacity is multiplied by this factor in each period (the constructor's `periodMs`). */
const LEFT_PER_PERIOD = { over: 0.9, short: 0.7 };
/** Under `over`, the capacity shrinks to no less than this fraction of its first value. Pressure that remains then has another cause. */
const LEFT_MIN = 1 / 2;

export class Capacity {
  limit = Infinity;
  readonly #periodMs: number;
  /** The limit before it began to shrink. */
  #initial = 0;

  /** @param periodMs how long a delete takes to lower the measured use. */
  constructor(periodMs: number) {
    this.#periodMs = periodMs;
  }

  /** @param canCollect whether tombstones can be collected. */
  update(reading: Reading, canCollect: boolean, elapsedMs: number): void {
    const { pressure, size, sizeMin, needsCollection, planned } = reading;
    if (pressure === 'none' || (needsCollection && !canCollect)) this.limit = Infinity;
    else if (planned !== undefined) this.limit = planned;
    else if (this.limit === Infinity) this.limit = this.#initial = Math.max(size, sizeMin);
    // The capacity shrinks only while eviction keeps up with it. Otherwise it would keep falling while deletes fail, and the node
    // would evict far too much once they succeed.
    else if (pressure !== 'near' && canCollect && size * LEFT_PER_PERIOD.over <= this.limit) {
      const least = Math.max(sizeMin, pressure === 'over' ? this.#initial * LEFT_MIN : 0);
      const shrunk = this.limit * LEFT_PER_PERIOD[pressure] ** (elapsedMs / this.#periodMs);
      this.limit = Math.min(this.limit, Math.max(least, shrunk));
    }
  }
}
