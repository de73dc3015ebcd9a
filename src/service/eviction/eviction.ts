/**
 * Evicts keys of the declared cache while this node's live data exceeds its capacity (`src/docs/eviction.md`). Without a declaration, it
 * does nothing.
 */
import { latin1 } from '../../base/bytes.js';
import { EVICTION_COUNTERS, newCounters } from '../../base/counters.js';
import { messageOf } from '../../base/errors.js';
import type { NodeStatus } from '../../base/node-status.js';
import { HEARTBEAT_INTERVAL_MS } from '../../membership/heartbeat.js';
import { crashOnAssertion } from '../../ports/fatal-assertion.js';
import { collectorsOf, hasSelf } from '../../replication/peer.js';
import { ALL_SLOTS, slotOf } from '../../ring/slot.js';
import type { Resource } from '../../storage/space.js';
import type { ClusterParts, ClusterPorts } from '../cluster/parts.js';
import type { ClusterSettings } from '../system/cluster-settings.js';
import { CACHE_KEYS_SETTING, CacheKeys } from './cache-keys.js';
import { Candidates } from './candidates.js';
import { Capacity } from './capacity.js';
import { Deletes, type Outcome } from './deletes.js';
import { type Footprint, type GaugeParts, Gauges } from './gauges.js';
import { Recency, type UsedKey } from './recency.js';
import { type Victim, Victims } from './victims.js';

/** After a declaration or a start, all keys look unused. The hot ones get this long to show. */
const WARM_UP_MS = 5000;
/** A tombstone is collected within about this many grace periods. */
const GRACE_PERIODS = 1.5;
/** With this much more than its capacity, a node no longer gives way to requests. It warns if that lasts. */
const BEHIND_SHARE = 0.02;
const BEHIND_MS = 10_000;
/** Rounds grow while they take less than this share of the request timeout. Longer ones would make the clients' requests time out. */
const ROUND = { keysMin: 128, keysMax: 1024, timeoutShare: 1 / 4 };
const SEARCHED_PER_VICTIM = 6;
/** After this many searches without an eviction, the node waits for the next tick. */
const SEARCHES_MAX = 128;

export interface EvictionOptions extends Omit<ClusterParts, 'slots' | 'joinWaits'>, GaugeParts, ClusterPorts {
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
  readonly candidates: Candidates;
  queue: UsedKey[];
}

interface Excess {
  readonly isLarge: boolean;
  readonly shareOf: (data: Footprint) => number;
}

export class Eviction {
  readonly recency: Recency;
  readonly deletes: Deletes;
  readonly #options: EvictionOptions;
  readonly #counters = newCounters(EVICTION_COUNTERS);
  readonly #gauges: Gauges;
  readonly #victims: Victims;
  #cache: Cache | undefined;
  #state: 'idle' | 'evicting' | 'behind' | 'paused' = 'idle';
  #resource: Resource | undefined;
  #keptUpAtMs = 0;
  #isRunning = false;
  #roundKeys = ROUND.keysMin;

  constructor(options: EvictionOptions) {
    this.#options = options;
    this.#gauges = new Gauges(options);
    this.#victims = new Victims(options);
    this.deletes = new Deletes(options);
    this.recency = new Recency({ ...options, links: () => options.peers.links() });
    options.settings.observe(CACHE_KEYS_SETTING, (text) => this.#declare(CacheKeys.of(text)));
  }

  onTick(nowMs: number): void {
    const cache = this.#cache;
    if (cache === undefined) return;
    const { clock, log } = this.#options;
    this.recency.onTick(nowMs);
    this.#gauges.onTick();
    if (nowMs < cache.sinceMs + WARM_UP_MS || !this.#canMeasure()) return;
    this.#adjust(cache, nowMs);
    if (this.#isRunning || this.#state === 'idle') return;
    this.#isRunning = true;
    this.#run(cache)
      .catch((error) => {
        crashOnAssertion(clock, error);
        log.debug('an eviction round failed', { error: messageOf(error) });
      })
      .finally(() => {
        this.#isRunning = false;
      });
  }

  status(): NodeStatus['eviction'] {
    const state = this.#cache === undefined ? 'off' : this.#state;
    return { state, resource: this.#resource ?? '', ...this.#counters };
  }

  #declare(keys: CacheKeys): void {
    const { clock, random, graceMs, memory } = this.#options;
    this.recency.follow(keys);
    this.#cache = undefined;
    this.#state = 'idle';
    this.#resource = undefined;
    memory.isEvicting = false;
    if (keys.ranges.length === 0) return;
    const periodMs = graceMs * GRACE_PERIODS;
    this.#cache = {
      keys,
      sinceMs: clock.monotonicMs(),
      capacities: { memory: new Capacity(periodMs), disk: new Capacity(periodMs) },
      candidates: new Candidates(this.#options, this.recency, keys.ranges, random.next()),
      queue: [],
    };
  }

  /** The counts of records and tombstones come from the Merkle trees, which are rebuilt after a crash. */
  #canMeasure(): boolean {
    const { committer, scheduler, trees, coordinator } = this.#options;
    if (committer.isFailed || scheduler.isStopped) return false;
    return ALL_SLOTS.every((slot) => trees.isBuilt(slot) || !hasSelf(coordinator.placement.owners(slot)));
  }

  #adjust(cache: Cache, nowMs: number): void {
    const gauges = this.#gauges.read();
    const pressed = gauges.filter(({ pressure }) => pressure !== 'none');
    const canCollect = pressed.length === 0 || this.#canCollect();
    for (const gauge of gauges)
      cache.capacities[gauge.resource].update(gauge, canCollect, HEARTBEAT_INTERVAL_MS);
    if (this.#excess(cache, gauges)?.isLarge !== true) this.#keptUpAtMs = nowMs;
    this.#resource = pressed[0]?.resource;
    if (pressed.length === 0) this.#state = 'idle';
    else if (!canCollect && pressed.some(({ needsCollection }) => needsCollection)) this.#state = 'paused';
    else this.#state = nowMs - this.#keptUpAtMs > BEHIND_MS ? 'behind' : 'evicting';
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

  #excess({ capacities }: Cache, gauges = this.#gauges.read()): Excess | undefined {
    const over = gauges
      .map(({ resource, size, sizeOf }) => ({ size, sizeOf, limit: capacities[resource].limit }))
      .filter(({ size, limit }) => size > limit);
    if (over.length === 0) return undefined;
    return {
      isLarge: over.some(({ size, limit }) => size > limit * (1 + BEHIND_SHARE)),
      shareOf: (data) => Math.min(...over.map(({ size, sizeOf, limit }) => sizeOf(data) / (size - limit))),
    };
  }

  /**
   * Measures before each step, so that the evictions of the other replicas count too. On a busy node, each wait takes as long as a client's
   * whole pipeline. A node that is behind therefore takes large steps, searches during its rounds, and does not wait for its turn.
   */
  async #run(cache: Cache): Promise<void> {
    const { scheduler, committer, clock } = this.#options;
    const counters = this.#counters;
    // Both count from the last eviction. The first cycle may only complete the sample.
    let [cycles, searches] = [0, 0];
    while (cache.queue.length > 0 || (cycles < 2 && searches < SEARCHES_MAX)) {
      await committer.whenCommitted();
      const excess = cache === this.#cache && this.#canMeasure() ? this.#excess(cache) : undefined;
      if (excess?.isLarge !== true) this.#keptUpAtMs = clock.monotonicMs();
      if (excess === undefined) return;
      const before = { ...counters };
      const keys = excess.isLarge ? this.#roundKeys : ROUND.keysMin;
      const victims = await this.#victims.take(cache.queue, keys, excess.shareOf);
      const round = this.#round(victims);
      const isSearchDue = cache.queue.length === 0 && (victims.length === 0 || excess.isLarge);
      const search = isSearchDue ? this.#search(cache, keys * SEARCHED_PER_VICTIM) : 0;
      await Promise.allSettled([round, search]);
      await round;
      cycles += await search;
      searches += Number(isSearchDue);
      const written = counters.evicted - before.evicted;
      if (written > 0) [cycles, searches] = [0, 0];
      else if (counters.failed > before.failed) return;
      if (excess.isLarge && written > 0) continue;
      await scheduler.turn(
        'eviction',
        excess.isLarge ? {} : { read: counters.examined - before.examined, written },
      );
    }
  }

  /** Refills the queue. @returns the search's progress. */
  async #search(cache: Cache, keys: number): Promise<number> {
    const { candidates, keysRead, progress } = await cache.candidates.search(keys);
    this.#counters.examined += keysRead;
    this.#enqueue(cache, candidates);
    return progress;
  }

  /** A node starts with the keys whose first replica it is, so replicas that have found the same candidates take different ones. */
  #enqueue(cache: Cache, candidates: readonly UsedKey[]): void {
    const { placement } = this.#options.coordinator;
    cache.queue = candidates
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
    const declared = unused.filter(({ key }) => this.#cache?.keys.has(key));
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
    this.#gauges.onEvicted(victim.key.length);
    this.#options.coordinator.events?.publish([[latin1(victim.key.key()), 'evicted']]);
  }
}
