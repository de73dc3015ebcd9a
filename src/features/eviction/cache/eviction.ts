/**
 * Evicts keys of the declared cache while this node's live data exceeds its capacity, or a pattern exceeds its size
 * (`src/docs/eviction.md`). Without a declaration, it does nothing.
 */

import { latin1 } from '../../../base/bytes.ts';
import { EVICTION_COUNTERS, newCounters } from '../../../base/counters.ts';
import { type KeyRange, prefixRange } from '../../../base/key-range.ts';
import type { NodeStatus } from '../../../base/node-status.ts';
import { HEARTBEAT_INTERVAL_MS } from '../../../membership/heartbeat.ts';
import { messageOrCrash } from '../../../ports/fatal-assertion.ts';
import { collectorsOf, hasSelf } from '../../../replication/peer.ts';
import { ALL_SLOTS, slotOf } from '../../../ring/slot.ts';
import type { StoreParts } from '../../../service/cluster/parts.ts';
import type { ClusterSettings } from '../../../service/system/cluster-settings.ts';
import type { Resource } from '../../../storage/space/space.ts';
import { CACHE_KEYS_SETTING, CacheKeys } from './cache-keys.ts';
import { CacheSizes } from './cache-sizes.ts';
import { Candidates } from './candidates.ts';
import { Capacity } from './capacity.ts';
import { Deletes, type Outcome } from './deletes.ts';
import { type GaugeParts, Gauges, type Measure } from './gauges.ts';
import { type Excess, excessOf, highestFill, type Limit, lowerTolerance, tolerateExcess } from './limit.ts';
import { Pacer } from './pacer.ts';
import { Recency, type UsedKey } from './recency.ts';
import { type Victim, Victims } from './victims.ts';

/** After a declaration or a start, all keys look unused. Eviction waits this long, so that the hot keys are used first. */
const WARM_UP_MS = 5000;
/** A tombstone is collected within about this many grace periods. */
const GRACE_PERIODS = 1.5;
/** From this share of its size on, a pattern counts as full. */
const FULL_SHARE = 0.95;
/** A node warns if a large excess lasts this long. */
const BEHIND_MS = 10_000;
/** Rounds grow while they take less than this share of the request timeout. Longer ones would make the clients' requests time out. */
const ROUND = { keysMin: 128, keysMax: 1024, timeoutShare: 1 / 4 };
const SEARCHED_PER_VICTIM = 6;
/** After this many searches without an eviction, the node waits for the next tick. */
const SEARCHES_MAX = 128;

export interface EvictorOptions
  extends GaugeParts,
    StoreParts<
      | 'clock'
      | 'committer'
      | 'coordinator'
      | 'dueIndex'
      | 'hasher'
      | 'holds'
      | 'log'
      | 'peers'
      | 'random'
      | 'replica'
      | 'scheduler'
      | 'storage'
      | 'store'
      | 'transactions'
      | 'votes'
    > {
  readonly settings: ClusterSettings;
  readonly graceMs: number;
  /** 0: none. */
  readonly memoryLimitBytes: number;
}

/** The state that a new declaration resets. */
interface Cache {
  readonly keys: CacheKeys;
  readonly sinceMs: number;
  readonly capacities: Readonly<Record<Resource, Capacity>>;
  readonly limits: readonly Limit[];
}

/**
 * The work that one run has spent on one limit. `cycles` counts the passes over the cache's leaves, and `searches` the searches, both
 * since the limit's last eviction.
 */
interface Effort {
  readonly limit: Limit;
  cycles: number;
  searches: number;
  steppedAtMs: number;
}

/** Whether the limit has no key left to evict. That takes two cycles, because the first may only fill the sample of leaves. */
function isExhausted({ limit, cycles, searches }: Effort): boolean {
  return limit.queue.length === 0 && (cycles >= 2 || searches >= SEARCHES_MAX);
}

export class Evictor {
  readonly recency: Recency;
  readonly deletes: Deletes;
  readonly #options: EvictorOptions;
  readonly #counters = newCounters(EVICTION_COUNTERS);
  readonly #gauges: Gauges;
  readonly #pacer: Pacer;
  readonly #victims: Victims;
  readonly #sizes: CacheSizes;
  #cache: Cache | undefined;
  #state: 'idle' | 'evicting' | 'behind' | 'paused' = 'idle';
  #resource: Limit['resource'] | undefined;
  #keptUpAtMs = 0;
  #evictedAtMs: number | undefined;
  #isRunning = false;
  /** The last run has left no excess, so the next need not wait for a tick. */
  #mayWake = false;
  #roundKeys = ROUND.keysMin;

  constructor(options: EvictorOptions) {
    this.#options = options;
    this.#gauges = new Gauges(options);
    this.#pacer = new Pacer(options);
    this.#victims = new Victims(options);
    this.deletes = new Deletes(options);
    this.#sizes = new CacheSizes(options, () => this.#wake());
    this.recency = new Recency({ ...options, links: () => options.peers.links() });
    options.settings.observe(CACHE_KEYS_SETTING, (text) => this.#declare(CacheKeys.of(text)));
  }

  onTick(nowMs: number): void {
    const cache = this.#cache;
    if (cache === undefined) return;
    this.recency.onTick(nowMs);
    this.#gauges.onTick();
    this.#sizes.onTick();
    const canEvict = nowMs >= cache.sinceMs + WARM_UP_MS && this.#canMeasure();
    cache.limits.forEach(canEvict ? lowerTolerance : tolerateExcess);
    const { evicted } = this.#counters;
    this.#pacer.onTick(nowMs, {
      fill: highestFill(cache.limits),
      evicted,
      reachableReserves: this.#gauges.reachableReserves(cache.capacities.disk.limit),
      isPaused: this.#state === 'paused',
    });
    if (!canEvict) return;
    this.#adjust(cache, nowMs);
    if (this.#state === 'idle') this.#mayWake = true;
    else this.#start();
  }

  /** Starts a run without waiting for the next tick, because a small cache can far outgrow its size within one tick. */
  #wake(): void {
    if (!this.#mayWake) return;
    this.#mayWake = false;
    this.#options.clock.defer(() => this.#start());
  }

  #start(): void {
    const { clock, log } = this.#options;
    const cache = this.#cache;
    if (this.#isRunning || cache === undefined || clock.monotonicMs() < cache.sinceMs + WARM_UP_MS) return;
    this.#mayWake = false;
    this.#isRunning = true;
    this.#run(cache)
      .catch((error) => {
        log.debug('an eviction round failed', { error: messageOrCrash(clock, error) });
      })
      .finally(() => {
        this.#isRunning = false;
      });
  }

  status(): NodeStatus['eviction'] {
    const state = this.#cache === undefined ? 'off' : this.#state;
    const nowMs = this.#options.clock.monotonicMs();
    return {
      state,
      resource: this.#resource ?? '',
      patterns: this.#cache?.keys.names ?? [],
      sinceEvictionMs: this.#evictedAtMs === undefined ? null : Math.round(nowMs - this.#evictedAtMs),
      sizes: this.#sizes.status(),
      ...this.#pacer.status(this.#resource),
      ...this.#counters,
    };
  }

  #declare(keys: CacheKeys): void {
    const { clock, graceMs, memory } = this.#options;
    this.recency.follow(keys);
    this.#pacer.follow(keys);
    this.#sizes.follow(keys.sized);
    this.#cache = undefined;
    this.#state = 'idle';
    this.#resource = undefined;
    memory.isEvicting = false;
    if (keys.ranges.length === 0) return;
    const periodMs = graceMs * GRACE_PERIODS;
    const capacities = { memory: new Capacity(periodMs), disk: new Capacity(periodMs) };
    this.#cache = {
      keys,
      sinceMs: clock.monotonicMs(),
      capacities,
      limits: this.#limitsOf(keys, capacities),
    };
  }

  #limitsOf(keys: CacheKeys, capacities: Cache['capacities']): Limit[] {
    const options = this.#options;
    const limitOf = (resource: Limit['resource'], ranges: readonly KeyRange[], read: Limit['read']) => {
      const candidates = new Candidates(options, this.recency, keys, ranges, options.random.next());
      return { resource, read, candidates, queue: [], tolerated: 1 };
    };
    const ofNode = (resource: Resource) =>
      limitOf(resource, keys.ranges, () => {
        const { limit } = capacities[resource];
        if (limit === Infinity) return undefined;
        const gauge = this.#gauges.read().find((one) => one.resource === resource);
        return gauge && { ...gauge, limit, toFree: gauge.size - limit };
      });
    const sizes = keys.sized.map((pattern) =>
      limitOf('size', [prefixRange(pattern.from)], () => ({
        ...this.#sizes.fillOf(pattern),
        sizeOf: ({ bytes }) => bytes,
      })),
    );
    return [ofNode('memory'), ofNode('disk'), ...sizes];
  }

  /**
   * The counts of records and tombstones come from the Merkle trees, which are rebuilt after a crash. A slot in doubt may have no
   * tree for long, and eviction does not wait for it.
   */
  #canMeasure(): boolean {
    const { storage, scheduler, trees, coordinator } = this.#options;
    if (storage.isFailed || scheduler.isStopped) return false;
    return ALL_SLOTS.every(
      (slot) =>
        trees.isBuilt(slot) || trees.doubtful.has(slot) || !hasSelf(coordinator.placement.owners(slot)),
    );
  }

  #adjust(cache: Cache, nowMs: number): void {
    const gauges = this.#gauges.read();
    const pressed = gauges.filter(({ pressure }) => pressure !== 'none');
    const canCollect = pressed.length === 0 || this.#canCollect();
    for (const gauge of gauges)
      cache.capacities[gauge.resource].update(gauge, canCollect, HEARTBEAT_INTERVAL_MS);
    const behind = cache.limits.find((limit) => excessOf(limit)?.isLarge);
    if (behind === undefined) this.#keptUpAtMs = nowMs;
    const isFull = cache.keys.sized.some(
      (one) => this.#sizes.fillOf(one).size >= one.limitBytes * FULL_SHARE,
    );
    this.#resource = pressed[0]?.resource ?? (isFull ? 'size' : undefined);
    if (this.#resource === undefined) this.#state = 'idle';
    else if (!canCollect && pressed.some(({ needsCollection }) => needsCollection)) this.#state = 'paused';
    else this.#state = nowMs - this.#keptUpAtMs > BEHIND_MS ? 'behind' : 'evicting';
    if (this.#state === 'behind') this.#resource = behind?.resource;
    this.#options.memory.isEvicting = this.#state === 'evicting' && this.#resource === 'memory';
  }

  /** Tombstone GC needs every replica of a slot that is not excused. */
  #canCollect(): boolean {
    const { placement } = this.#options.coordinator;
    return ALL_SLOTS.every((slot) => {
      const owners = collectorsOf(placement, slot);
      return owners.every(({ isLive }) => isLive) || !hasSelf(owners);
    });
  }

  /** Measures before each step, so that the evictions of the other replicas count too. The exceeded limits take turns. */
  async #run(cache: Cache): Promise<void> {
    const { committer, clock } = this.#options;
    const efforts = cache.limits.map((limit): Effort => ({ limit, cycles: 0, searches: 0, steppedAtMs: 0 }));
    for (;;) {
      await committer.whenCommitted();
      if (cache !== this.#cache || !this.#canMeasure()) return;
      const excesses = efforts.map(({ limit }) => excessOf(limit));
      if (!excesses.some((excess) => excess?.isLarge)) this.#keptUpAtMs = clock.monotonicMs();
      this.#mayWake = excesses.every((excess) => excess === undefined);
      // An exhausted limit searches again after a tick's time. It cannot wait for the next run, because another limit may keep this
      // run going indefinitely.
      for (const effort of efforts)
        if (isExhausted(effort) && clock.monotonicMs() > effort.steppedAtMs + HEARTBEAT_INTERVAL_MS)
          effort.cycles = effort.searches = 0;
      const at = efforts.findIndex((effort, i) => excesses[i] !== undefined && !isExhausted(effort));
      if (at < 0 || !(await this.#step(efforts[at]!, excesses[at]!))) return;
      efforts[at]!.steppedAtMs = clock.monotonicMs();
      efforts.push(...efforts.splice(at, 1));
    }
  }

  /**
   * Runs one round of deletes for a limit, and a search if its queue is empty. On a busy node, each await lasts as long as a client's
   * whole pipeline. A node with a large excess therefore takes larger rounds, searches while it deletes, and does not wait for the
   * scheduler.
   * @returns false if the deletes have failed.
   */
  async #step(effort: Effort, excess: Excess): Promise<boolean> {
    const { limit } = effort;
    const counters = this.#counters;
    const before = { ...counters };
    const keys = excess.isLarge ? this.#roundKeys : ROUND.keysMin;
    const victims = await this.#victims.take(limit.queue, keys, excess.shareOf);
    const round = this.#round(victims);
    const isSearchDue = limit.queue.length === 0 && (victims.length === 0 || excess.isLarge);
    const search = isSearchDue ? this.#search(limit, keys * SEARCHED_PER_VICTIM, excess.measure) : 0;
    await Promise.allSettled([round, search]);
    await round;
    effort.cycles += await search;
    effort.searches += Number(isSearchDue);
    const written = counters.evicted - before.evicted;
    if (written > 0) effort.cycles = effort.searches = 0;
    else if (counters.failed > before.failed) return false;
    if (effort.cycles >= 2 && limit.queue.length === 0) this.#pacer.onExhausted(limit.resource);
    if (isExhausted(effort)) tolerateExcess(limit);
    if (excess.isLarge && written > 0) return true;
    const work = excess.isLarge ? {} : { read: counters.examined - before.examined, written };
    await this.#options.scheduler.turn('eviction', work);
    return true;
  }

  /** Refills the queue. @returns the search's progress. */
  async #search(limit: Limit, keys: number, measure: Measure): Promise<number> {
    const { candidates, keysRead, progress } = await limit.candidates.search(keys, measure);
    this.#counters.examined += keysRead;
    this.#enqueue(limit, candidates);
    return progress;
  }

  /** A node starts with the keys whose first replica it is, so replicas that have found the same candidates take different ones. */
  #enqueue(limit: Limit, candidates: readonly UsedKey[]): void {
    const { placement } = this.#options.coordinator;
    limit.queue = candidates
      .map(({ key, usedAtMs }) => {
        const rank = placement.owners(slotOf(key.hashHi)).findIndex(({ isSelf }) => isSelf);
        return { key, usedAtMs, rank };
      })
      .filter(({ rank }) => rank >= 0)
      .sort((a, b) => a.rank - b.rank || a.usedAtMs - b.usedAtMs);
  }

  /**
   * The declaration is loaded after the versions were read. However late a delete arrives, it therefore cannot remove a value that was
   * written after its key had left the cache.
   */
  async #round(victims: readonly Victim[]): Promise<void> {
    if (victims.length === 0) return;
    const { settings, coordinator, clock } = this.#options;
    const [unused] = await Promise.all([this.recency.stillUnused(victims), settings.load()]);
    const declared = unused.filter(({ key, expiryMs }) => this.#cache?.keys.mayEvict(key, expiryMs));
    this.#counters.spared += victims.length - declared.length;
    const startMs = clock.monotonicMs();
    await this.deletes.run(declared, (victim, outcome) => this.#count(victim, outcome));
    if (clock.monotonicMs() - startMs > coordinator.roundTrips.requestTimeoutMs * ROUND.timeoutShare)
      this.#roundKeys = Math.max(ROUND.keysMin, this.#roundKeys >> 1);
    else this.#roundKeys = Math.min(ROUND.keysMax, this.#roundKeys + (declared.length >> 1));
  }

  #count(victim: Victim, outcome: Outcome): void {
    this.#counters[outcome]++;
    if (outcome !== 'evicted') return;
    this.#evictedAtMs = this.#options.clock.monotonicMs();
    this.#gauges.onEvicted(victim.key.length, victim.bytes);
    this.#options.coordinator.events?.publish([[latin1(victim.key.key()), 'evicted']]);
  }
}
