/**
 * Schedules a node's anti-entropy: builds its Merkle trees and compares them with each live peer in turn, so that
 * replicas converge even for keys that are never read. See `src/docs/repair.md`.
 *
 * About every {@link INTERVAL_MS}, a round runs one exchange with the next peer over the slots that both replicate.
 * Both nodes of a pair initiate rounds. A small cluster finds a difference within seconds, one of thirty nodes within
 * about 90 s. A round that finds no difference is one small RPC.
 *
 * Rounds and manual repairs run one exchange at a time. Those for recovery and slot moves do not wait for them. No
 * round starts during another exchange, while storage has failed or while the event loop is lagging.
 */

import { ANTI_ENTROPY_COUNTERS, newCounters } from '../../base/counters.ts';
import type { NodeStatus } from '../../base/node-status.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { Random } from '../../ports/random.ts';
import { SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import { StopSignal } from '../../scheduling/stop-signal.ts';
import type { TreeBuilder } from '../../storage/trees/tree-builder.ts';
import type { Coordinator } from '../coordinator.ts';
import { hasSelf, type Placement } from '../peer.ts';
import {
  type ExchangeOptions,
  type ExchangePeer,
  type ExchangePorts,
  type ExchangeResult,
  exchange,
} from './exchange.ts';

/** The time between rounds, with ±25 % jitter. */
export const INTERVAL_MS = 5000;
/** The delay before differing hashes are compared again. Writes in flight have usually reached all replicas by then. */
export const RECHECK_MS = 250;
/** A slot that was unsettled in this many consecutive rounds with a peer is read, because a hot key may hide a missed write. */
export const UNSETTLED_ROUNDS_MAX = 5;
/** A rebuild counts as running for this long after an exchange that made progress. It covers the gap before the next. */
const REBUILD_GAP_MS = 1000;
/** With more event-loop lag than this, the node is too busy for a round. */
const LAG_MS_MAX = 200;
/** A slot's tree is rebuilt after this many consecutive rounds in which the trees differ but the keys do not. */
const SUSPECT_ROUNDS_MAX = 3;
/** Maps the time to a starting point. The golden ratio spreads out even times that are close together. */
const START_STEP = 0.618;
/** Slots between two progress reports of a manual repair. */
const REPAIR_SLOTS = 256;

export interface AntiEntropyPeer extends ExchangePeer {
  readonly isLive: boolean;
}

export interface AntiEntropyOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly ports: Omit<ExchangePorts, 'stopSignal'>;
  readonly builder: TreeBuilder;
  readonly coordinator: Coordinator;
  readonly peers: () => Iterable<AntiEntropyPeer>;
  /** Whether this node has an absence mark. Its peers then refuse its records, and their own rounds repair it. */
  readonly isMarked: () => boolean;
  /** Called when the peer has every record of these slots that is in the local log. */
  readonly onPeerRepaired: (peer: string, slots: readonly Slot[]) => void;
}

export interface RepairProgress {
  readonly peer: string;
  /** Out of the slots shared with this peer. */
  readonly slotsDone: number;
  readonly slots: number;
  /** This and the following are totals over all peers so far. */
  readonly slotsDiffering: number;
  readonly keysFetched: number;
  readonly keysSent: number;
  readonly bytesMoved: number;
}

export interface RepairResult extends Omit<RepairProgress, 'peer' | 'slotsDone' | 'slots'> {
  /** The peers that took part. */
  readonly peers: readonly string[];
  /** Slots that could not be repaired with at least one peer. */
  readonly slotsFailed: number;
  /** One error message per peer whose exchange ended early. */
  readonly problems: readonly string[];
}

export class AntiEntropy {
  readonly #options: AntiEntropyOptions;
  readonly #stopSignal: StopSignal;
  /** The last exchange in the queue of rounds and manual repairs. */
  #tail: Promise<unknown> = Promise.resolve();
  /** The exchanges that are running or queued. */
  readonly #pending = new Map<Promise<unknown>, ExchangeOptions>();
  #rebuildsUntilMs = -Infinity;
  /** By peer and slot, the number of consecutive rounds in which the slot was unsettled. */
  readonly #unsettledRounds = new Map<string, ReadonlyMap<Slot, number>>();
  #nextMs = Infinity;
  #lastPeer = '';
  /** Cache of the shared slots by peer, valid for one placement. */
  readonly #shared = new Map<string | undefined, readonly Slot[]>();
  #sharedPlacement: Placement | undefined;
  readonly #suspectRounds = new Map<Slot, number>();
  readonly #divergent = new Set<Slot>();
  /** Per slot, the monotonic time of the last completed comparison; 0 if there was none. */
  readonly #equalMs = new Float64Array(SLOT_COUNT);
  #lastRound: NodeStatus['antiEntropy']['lastRound'] = null;
  readonly #totals = newCounters(ANTI_ENTROPY_COUNTERS);

  constructor(options: AntiEntropyOptions) {
    this.#options = options;
    this.#stopSignal = new StopSignal(options.clock);
  }

  start(): void {
    // Tree building starts at the next tick. Peer links are usually up by then, so corrupt records that it finds can be
    // repaired.
    this.#scheduleRound(0.5);
  }

  onTick(nowMs: number, ownLagMs: number): void {
    if (this.#stopSignal.isStopped) return;
    this.#options.builder.wake();
    if (nowMs < this.#nextMs || !this.#canStartRound(ownLagMs)) return;
    this.#scheduleRound(1);
    const peer = this.#nextPeer();
    if (peer !== undefined) void this.#round(peer);
  }

  async stop(): Promise<void> {
    this.#stopSignal.stop();
    await this.#options.builder.stop();
    await Promise.all(this.#pending.keys());
  }

  /** Whether this node is busy copying slots to restore lost redundancy. False while the rebuild is blocked. */
  get isRebuilding(): boolean {
    if (this.#options.clock.monotonicMs() < this.#rebuildsUntilMs) return true;
    return [...this.#pending.values()].some(({ task }) => task === 'rebuild');
  }

  /** Runs one exchange. Never rejects. */
  exchange(
    peer: ExchangePeer,
    slots: readonly Slot[],
    options: ExchangeOptions = {},
  ): Promise<ExchangeResult> {
    const { task = 'antiEntropy' } = options;
    const run = () =>
      exchange({ ...this.#options.ports, stopSignal: this.#stopSignal }, peer, slots, options);
    const result = task === 'antiEntropy' ? this.#tail.then(run) : run();
    if (task === 'antiEntropy') this.#tail = result;
    this.#pending.set(result, options);
    return result.then((done) => {
      this.#pending.delete(result);
      if (task === 'rebuild' && done.completed.length > 0)
        this.#rebuildsUntilMs = this.#options.clock.monotonicMs() + REBUILD_GAP_MS;
      if (options.direction !== 'pull') this.#options.onPeerRepaired(peer.name, done.completed);
      this.#account(slots, done);
      return done;
    });
  }

  /**
   * Manual repair: compares the given slots (all by default) with every live peer now. Reports progress every few
   * hundred slots.
   */
  async repair(
    slots: readonly Slot[] | undefined,
    onProgress: (progress: RepairProgress) => void = () => {},
  ): Promise<RepairResult> {
    const sum = { slotsDiffering: 0, keysFetched: 0, keysSent: 0, bytesMoved: 0 };
    const problems: string[] = [];
    const peers: string[] = [];
    const failed = new Set<Slot>();
    for (const peer of this.#livePeers()) {
      const shared = this.#sharedWith(peer.name).filter(
        (slot) => slots === undefined || slots.includes(slot),
      );
      if (shared.length === 0) continue;
      peers.push(peer.name);
      for (let at = 0; at < shared.length; at += REPAIR_SLOTS) {
        const batch = shared.slice(at, at + REPAIR_SLOTS);
        const result = await this.exchange(peer, batch, { unbuilt: 'list' });
        sum.slotsDiffering += result.slotsDiffering;
        sum.keysFetched += result.keysFetched;
        sum.keysSent += result.keysSent;
        sum.bytesMoved += result.bytesMoved;
        const completed = new Set(result.completed);
        for (const slot of batch) if (!completed.has(slot)) failed.add(slot);
        onProgress({ ...sum, peer: peer.name, slotsDone: at + batch.length, slots: shared.length });
        if (result.problem === undefined) continue;
        problems.push(`${peer.name}: ${result.problem}`);
        break;
      }
    }
    return { ...sum, peers, slotsFailed: failed.size, problems };
  }

  /** Whether the slot's last comparison failed to repair it. */
  differs(slot: Slot): boolean {
    return this.#divergent.has(slot);
  }

  /** For the node status. Timestamps are Unix milliseconds. */
  status(): Omit<NodeStatus['antiEntropy'], 'repair'> {
    const { builder, ports } = this.#options;
    const own = this.ownSlots();
    let [built, divergent] = [0, 0];
    for (const slot of own) {
      if (!ports.trees.isBuilt(slot)) continue;
      built++;
      if (this.#divergent.size > 0 && this.#divergent.has(slot)) divergent++;
    }
    return {
      lastRound: this.#lastRound,
      totals: { ...this.#totals },
      slots: {
        replicated: own.length,
        inSync: built - divergent,
        divergent,
        unbuilt: own.length - built,
      },
      trees: {
        bytes: ports.trees.bytes,
        building: builder.isBusy,
        slotsBuilt: builder.builtSlots,
        recordsRead: builder.recordsRead,
        slotsWaiting: builder.restingSlots,
      },
      divergentForMs: Math.round(this.lagsMs().reduce((longest, lagMs) => Math.max(longest, lagMs), 0)),
    };
  }

  /** For each divergent slot, the time since it was last in sync, or since the node started. */
  lagsMs(): number[] {
    const nowMs = this.#options.clock.monotonicMs();
    return Array.from(this.#divergent, (slot) => nowMs - this.#equalMs[slot]!);
  }

  async #round(peer: AntiEntropyPeer): Promise<void> {
    const { clock, ports, log } = this.#options;
    const slots = this.#sharedWith(peer.name).filter((slot) => ports.trees.isBuilt(slot));
    if (slots.length === 0) return;
    const startedMs = clock.monotonicMs();
    // Varies by node and round, so that two nodes repairing a third start at different slots.
    const startAt = (this.#options.clock.monotonicMs() * START_STEP) % 1;
    const unsettled = this.#unsettledRounds.get(peer.name) ?? new Map<Slot, number>();
    const overdue = new Set(slots.filter((slot) => (unsettled.get(slot) ?? 0) >= UNSETTLED_ROUNDS_MAX));
    const result = await this.exchange(peer, slots, { recheckMs: RECHECK_MS, startAt, overdue });
    this.#unsettledRounds.set(
      peer.name,
      new Map(result.unsettled.map((slot) => [slot, (unsettled.get(slot) ?? 0) + 1])),
    );
    const { keysFetched, keysSent, slotsDiffering, bytesMoved, problem } = result;
    this.#totals.rounds++;
    this.#lastRound = {
      at: Math.round(clock.wallMs()),
      peer: peer.name,
      slots: slots.length,
      slotsDiffering,
      keysFetched,
      keysSent,
      bytes: bytesMoved,
      tookMs: Math.round(clock.monotonicMs() - startedMs),
      problem: problem ?? null,
    };
    this.#rebuildSuspectTrees(new Set(result.suspect), new Set(result.completed));
    if (problem !== undefined) log.debug('anti-entropy exchange ended early', { peer: peer.name, problem });
    if (keysFetched + keysSent > 0) {
      log.info('anti-entropy repaired differences', {
        event: 'repair',
        peer: peer.name,
        slots: slotsDiffering,
        keysFetched,
        keysSent,
      });
    }
  }

  /** Rebuilds a tree that repeatedly differs from the peers' trees although the keys are equal. */
  #rebuildSuspectTrees(suspect: ReadonlySet<Slot>, compared: ReadonlySet<Slot>): void {
    // A round with a peer that does not replicate the slot says nothing about it.
    for (const slot of this.#suspectRounds.keys())
      if (compared.has(slot) && !suspect.has(slot)) this.#suspectRounds.delete(slot);
    for (const slot of suspect) {
      const rounds = (this.#suspectRounds.get(slot) ?? 0) + 1;
      this.#suspectRounds.set(slot, rounds);
      if (rounds < SUSPECT_ROUNDS_MAX) continue;
      this.#suspectRounds.delete(slot);
      this.#totals.treesDoubted++;
      this.#options.ports.trees.forget(slot);
    }
  }

  #account(slots: readonly Slot[], result: ExchangeResult): void {
    this.#totals.slotsDiffering += result.slotsDiffering;
    this.#totals.keysFetched += result.keysFetched;
    this.#totals.keysSent += result.keysSent;
    this.#totals.bytes += result.bytesMoved;
    const requested = new Set(slots);
    const nowMs = this.#options.clock.monotonicMs();
    for (const slot of result.completed) this.#equalMs[slot] = nowMs;
    if (this.#divergent.size > 0) for (const slot of result.completed) this.#divergent.delete(slot);
    for (const slot of result.failed) if (requested.has(slot)) this.#divergent.add(slot);
  }

  #canStartRound(ownLagMs: number): boolean {
    const { ports, isMarked } = this.#options;
    return (
      this.#pending.size === 0 &&
      !isMarked() &&
      !this.isRebuilding &&
      !ports.storage.isFailed &&
      ownLagMs <= LAG_MS_MAX
    );
  }

  #scheduleRound(fraction: number): void {
    const jitter = 0.75 + this.#options.random.next() / 2;
    this.#nextMs = this.#options.clock.monotonicMs() + INTERVAL_MS * fraction * jitter;
  }

  #livePeers(): AntiEntropyPeer[] {
    return [...this.#options.peers()].filter(({ isLive }) => isLive);
  }

  /** The next live peer in name order, so that every peer gets a turn even as members come and go. */
  #nextPeer(): AntiEntropyPeer | undefined {
    const live = this.#livePeers().sort((a, b) => (a.name < b.name ? -1 : 1));
    const next = live.find(({ name }) => name > this.#lastPeer) ?? live[0];
    this.#lastPeer = next?.name ?? '';
    return next;
  }

  /** The slots that this node replicates. */
  ownSlots(): readonly Slot[] {
    return this.#sharedWith(undefined);
  }

  /**
   * Cached per placement, because it examines every slot.
   * @param peer undefined for all slots that this node replicates.
   */
  #sharedWith(peer: string | undefined): readonly Slot[] {
    const { placement } = this.#options.coordinator;
    if (placement !== this.#sharedPlacement) this.#shared.clear();
    this.#sharedPlacement = placement;
    const cached = this.#shared.get(peer);
    if (cached !== undefined) return cached;
    const shared: Slot[] = [];
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const owners = placement.owners(slot);
      if (hasSelf(owners) && (peer === undefined || owners.some(({ name }) => name === peer)))
        shared.push(slot as Slot);
    }
    this.#shared.set(peer, shared);
    return shared;
  }
}
