/**
 * Chooses the node to which this node sends clients that use one node at a time: its target, which Sentinel calls the master.
 *
 * Any node that reaches a quorum is a correct target, so the nodes need no agreement. A node's first target is itself. The target changes
 * only when it is no longer fit, never because another node has recovered, so healthy clients stay where they are.
 */
import { HEARTBEAT_INTERVAL_MS } from '../../membership/heartbeat.ts';
import { NO_REACH, type Reach } from '../../membership/reach.ts';
import type { Clock } from '../../ports/clock.ts';
import type { RoundTrips } from '../../replication/round-trips.ts';

export interface RoutedNode {
  readonly name: string;
  readonly address: string;
  readonly zone: string;
  /** For a peer, what its last heartbeat offered; none unless it is live. */
  readonly reach: Reach;
  readonly isLeaving: boolean;
}

export interface ClientRoutingOptions {
  readonly clock: Clock;
  readonly roundTrips: RoundTrips;
  readonly self: () => RoutedNode;
  readonly peers: () => readonly RoutedNode[];
}

/** Long enough for a broken link to reconnect. */
const NO_REACH_GRACE_MS = HEARTBEAT_INTERVAL_MS / 2;
/** Long enough for the peers to notice the same failure, and to say so. */
const LESS_REACH_GRACE_MS = 4 * HEARTBEAT_INTERVAL_MS;
/** A reconnect takes five with TLS and a peer login. */
const GRACE_ROUND_TRIPS = 7;

export class ClientRouting {
  /** The clients of `from` should move. If no node is known to be fit, `to` is a guess. */
  onSwitch: (from: RoutedNode, to: RoutedNode) => void = () => {};
  readonly #options: ClientRoutingOptions;
  #self: RoutedNode;
  #peers: readonly RoutedNode[] = [];
  #target: RoutedNode | undefined;
  /** Since when this node has had no reach, or less than a peer. */
  #behindSinceMs: number | undefined;
  #isCutOff = true;
  #isStopping = false;

  constructor(options: ClientRoutingOptions) {
    this.#options = options;
    this.#self = options.self();
  }

  /** Undefined if clients should ask another node. */
  get target(): RoutedNode | undefined {
    return this.#target;
  }

  /** This node with the reach that it offers, and then its peers. */
  get nodes(): readonly RoutedNode[] {
    return [{ ...this.#self, reach: this.offeredReach }, ...this.#peers];
  }

  /** This node has no quorum, or fails requests that a peer could serve. */
  get isCutOff(): boolean {
    return this.#isCutOff;
  }

  /** What this node's heartbeats report. It is none if the node wants no clients. */
  get offeredReach(): Reach {
    return this.isFit ? this.#self.reach : NO_REACH;
  }

  /** Whether clients should use this node. */
  get isFit(): boolean {
    return !this.#isCutOff && !this.#isStopping && !this.#self.isLeaving;
  }

  /** How long a broken link may take to reconnect before clients are moved. */
  get reconnectMs(): number {
    return this.#options.roundTrips.waitMs(NO_REACH_GRACE_MS, GRACE_ROUND_TRIPS);
  }

  /** Reads the current state of the cluster. Call it at every tick and new configuration, and before answering a client. */
  update(): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#self = this.#options.self();
    this.#peers = this.#options.peers();
    const { reach, isLeaving } = this.#self;
    const isBehind = reach === NO_REACH || this.#peers.some((peer) => peer.reach > reach);
    this.#behindSinceMs = isBehind ? (this.#behindSinceMs ?? nowMs) : undefined;
    const floorMs = reach === NO_REACH ? NO_REACH_GRACE_MS : LESS_REACH_GRACE_MS;
    const graceMs = this.#options.roundTrips.waitMs(floorMs, GRACE_ROUND_TRIPS);
    this.#isCutOff = isBehind && (this.#isCutOff || isLeaving || nowMs - this.#behindSinceMs! >= graceMs);
    this.#chooseTarget();
  }

  /** Sends the clients to another node, before this one shuts down. */
  stop(): void {
    this.#isStopping = true;
    this.update();
  }

  #chooseTarget(): void {
    const from = this.#target;
    const own = this.isFit ? [this.#self] : [];
    // A starting or recovering node that named a peer would keep that target, and never get its share of the clients.
    const successors = from === undefined && !this.#self.isLeaving ? [] : this.#successors();
    const fit = [...own, ...successors.filter(({ reach }) => reach !== NO_REACH)];
    this.#target = fit.find(({ name }) => name === from?.name) ?? fit[0];
    const to = this.#target ?? successors.find(({ name }) => name !== from?.name);
    if (from !== undefined && to !== undefined && to.address !== from.address) this.onSwitch(from, to);
  }

  /** The peers that stay in the cluster: those in this node's zone first, and each group in name order from this node on. */
  #successors(): RoutedNode[] {
    const { name, zone } = this.#self;
    const rank = (peer: RoutedNode): number => (peer.zone === zone ? 0 : 2) + (peer.name > name ? 0 : 1);
    const staying = this.#peers.filter(({ isLeaving }) => !isLeaving);
    return staying.sort((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1));
  }
}
