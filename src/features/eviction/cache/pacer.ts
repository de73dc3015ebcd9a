/** Chooses the pace of cache writes that this node asks of all coordinators (`src/docs/eviction.md`). */
import { HEARTBEAT_INTERVAL_MS } from '../../../membership/heartbeat.ts';
import type { ClusterParts, ClusterPorts } from '../../../service/cluster/parts.ts';
import { type EvictionOutlook, PACE, writesPerSecondAt } from '../../../storage/space/eviction-notice.ts';
import type { CacheKeys } from './cache-keys.ts';
import type { GaugeParts } from './gauges.ts';
import type { Limit } from './limit.ts';

/** The values of a signal at which the slowing of writes begins, and at which it reaches the slowest pace. */
type Span = readonly [free: number, slowest: number];

/** Live data, as a multiple of its capacity or size limit. */
const FILL: Span = [1.02, 1.25];
/** Free disk space, in multiples of the reserve. */
const FREE_RESERVES: Span = [2, 1.25];
/** Keys and tombstones, as a fraction of the planned keys. */
const KEYS: Span = [0.92, 0.995];
/**
 * The disk's pace uses the highest `reachableReserves` of this many ticks. The window is longer than the warm-up, during which the
 * disk has no capacity and the figure is too low.
 */
const DISK_TICKS = 20;
/** If eviction makes no progress for this long, the node stops slowing writes, because their waiting would free nothing. */
const STALLED_MS = 3000;
/** Below this fill, a node will evict nothing soon, so its data is not what fills the disk. */
const FILL_MIN = 0.9;

type PacerParts = Pick<GaugeParts, 'space' | 'memory' | 'diskWatch' | 'trees'> &
  Pick<ClusterParts, 'coordinator' | 'peers'> &
  Pick<ClusterPorts, 'clock'>;

export interface Progress {
  /** The highest ratio of live data to a capacity or size limit; 0 if none applies. */
  readonly fill: number;
  /** The number of keys that this node has evicted so far. */
  readonly evicted: number;
  /** The free disk space that a pause of all writes would lead to. */
  readonly reachableReserves: number;
  readonly isPaused: boolean;
}

export class Pacer {
  readonly #parts: PacerParts;
  #outlook: EvictionOutlook = 'none';
  #last = { fill: 0, evicted: 0 };
  /** The pace that the fill and the memory called for at the last tick. */
  #tickPace = 0;
  #reachableReserves: number[] = [];
  /** The lowest fill to which eviction has come back since it fell behind. */
  #bestFill = Infinity;
  #progressAtMs = 0;
  /**
   * When a search last found nothing to evict, for the node's memory or disk, and for a pattern's size. They are separate, because
   * other patterns can still free memory or disk when one has no keys to evict.
   */
  readonly #exhaustedAtMs = { node: -Infinity, size: -Infinity };

  constructor(parts: PacerParts) {
    this.#parts = parts;
    // Large values can fill the disk between two ticks.
    parts.diskWatch.onMeasured = () => {
      if (this.#outlook === 'working') this.#publish();
    };
  }

  follow(keys: CacheKeys): void {
    const { coordinator, clock } = this.#parts;
    const isDeclared = keys.ranges.length > 0;
    this.#outlook = isDeclared ? 'working' : 'none';
    this.#tickPace = PACE.free;
    this.#bestFill = Infinity;
    this.#reachableReserves = [];
    this.#progressAtMs = clock.monotonicMs();
    this.#publish();
    coordinator.admission.cache.follow(
      isDeclared ? { has: (key) => keys.has(key), pace: () => this.#slowestPace() } : undefined,
    );
  }

  /** A search of all of a limit's keys has yielded nothing. */
  onExhausted(resource: Limit['resource']): void {
    this.#exhaustedAtMs[resource === 'size' ? 'size' : 'node'] = this.#parts.clock.monotonicMs();
  }

  onTick(nowMs: number, progress: Progress): void {
    const { space, coordinator } = this.#parts;
    const { fill, evicted, isPaused } = progress;
    const needsRoom = fill > FILL[0] || space.shortage !== undefined;
    if (!needsRoom || evicted > this.#last.evicted || fill < this.#last.fill) this.#progressAtMs = nowMs;
    if (isPaused) this.#outlook = 'none';
    else if (fill > 1 && nowMs - this.#exhaustedAtMs.node < STALLED_MS) this.#outlook = 'exhausted';
    else this.#outlook = nowMs - this.#progressAtMs < STALLED_MS ? 'working' : 'none';
    this.#tickPace = Math.max(this.#fillPace(progress), this.#memoryPace());
    this.#reachableReserves = [progress.reachableReserves, ...this.#reachableReserves].slice(0, DISK_TICKS);
    this.#last = progress;
    this.#publish();
    // A member may have gone down.
    coordinator.admission.cache.refresh();
  }

  /** @param resource the limit that the status names. */
  status(resource: Limit['resource'] | undefined): { outlook: string; slowsWrites: boolean } {
    const { space, clock } = this.#parts;
    const { outlook, pace } = space.eviction;
    const isExhausted = resource === 'size' && clock.monotonicMs() - this.#exhaustedAtMs.size < STALLED_MS;
    return { outlook: isExhausted ? 'exhausted' : outlook, slowsWrites: pace !== PACE.free };
  }

  #publish(): void {
    const outlook = this.#outlook;
    const pace = outlook === 'working' ? Math.max(this.#tickPace, this.#diskPace()) : PACE.free;
    this.#parts.space.reportEviction({ outlook, pace });
  }

  #slowestPace(): number {
    const { space, peers } = this.#parts;
    const live = [...peers.links()].filter(({ isLive }) => isLive);
    return Math.max(...[space, ...live].map(({ eviction }) => eviction.pace));
  }

  /**
   * After a limit is lowered, the fill can be high for a long time. While the fill keeps falling, writes may run at up to half the
   * rate of evictions, even if the fill alone calls for a slower pace.
   */
  #fillPace({ fill, evicted }: Progress): number {
    let pace = paceIn(FILL, fill);
    if (pace === PACE.free) this.#bestFill = Infinity;
    else if (fill < Math.min(this.#bestFill, this.#last.fill)) {
      this.#bestFill = fill;
      const evictedPerSecond = ((evicted - this.#last.evicted) * 1000) / HEARTBEAT_INTERVAL_MS;
      while (pace > 1 && writesPerSecondAt(pace - 1) <= evictedPerSecond / 2) pace--;
    }
    return pace;
  }

  /**
   * Even when eviction keeps up, its tombstones can fill the planned keys, so writes slow down until tombstone GC catches up. If the
   * other keys alone reach the threshold, waiting would not help, and writes are not slowed.
   */
  #memoryPace(): number {
    const { memory, trees } = this.#parts;
    const others = memory.keys - trees.totals.tombstones;
    return others >= memory.capacityKeys * KEYS[0]
      ? PACE.free
      : paceIn(KEYS, memory.keys / memory.capacityKeys);
  }

  /**
   * Slows writes as the free space falls. If data outside the cache keeps the disk low, `FREE_RESERVES` is scaled down to the space
   * that merges, tombstone GC and eviction can free. Writes would otherwise stay slow for ever.
   */
  #diskPace(): number {
    const disk = this.#parts.diskWatch.status();
    const { fill } = this.#last;
    if (disk === undefined || (fill > 0 && fill < FILL_MIN)) return PACE.free;
    const reachable = Math.max(...this.#reachableReserves);
    const scale = reachable > 1 ? Math.min(1, (reachable - 1) / (FREE_RESERVES[0] - 1)) : 1;
    return paceIn(FREE_RESERVES, 1 + (disk.freeBytes / disk.reserveBytes - 1) / scale);
  }
}

function paceIn([free, slowest]: Span, value: number): number {
  const share = (value - free) / (slowest - free);
  return share > 0 ? Math.ceil(Math.min(1, share) * PACE.slowest) : PACE.free;
}
