/**
 * Chooses one master for the clients that expect all sentinels to name the same: the fit node that has been fit for longest. A node that
 * returns from a restart, a stall or a partition ranks last, so its return moves no client.
 *
 * Only a node sets its own rank, and it sends each change to its peers. Nodes that reach each other therefore choose alike, without a vote.
 * A disagreement is harmless, because every fit node is a correct master. A node sends nothing until it has such a client, or a sentinel or
 * cluster port. The same message carries the state of `cluster-map.ts`.
 */
import { type AnnouncedLink, Announcements } from '../../links/announcements.ts';
import { addressProblem } from '../../membership/config/cluster-config.ts';
import { HEARTBEAT_INTERVAL_MS, SILENCE_SUSPECT_MS } from '../../membership/heartbeat.ts';
import { NO_REACH } from '../../membership/reach.ts';
import type { Clock } from '../../ports/clock.ts';
import { handle, peerRpc, type RequestOf } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import type { ClientRouting, RoutedNode } from './client-routing.ts';

const ADDRESS = s.where(s.string, (address) => addressProblem(address) === undefined);

export const SENTINEL_STATE = peerRpc('SENTINEL_STATE', 0xa8, {
  request: s.map({
    rank: s.optional(s.count),
    address: s.lenient(ADDRESS),
    cluster: s.lenient(s.map({ address: ADDRESS, mapId: s.count })),
  }),
  reply: s.empty,
});

const TIMEOUT_MS = 5000;
/** How long a node without a master waits for its remaining links, one of which may lead to the master. */
const LINKS_MS = 4 * HEARTBEAT_INTERVAL_MS;

/** A state holds for one connection, because the peer may have restarted before the next. */
type State = RequestOf<typeof SENTINEL_STATE> & { readonly generation: number };

type ClusterState = NonNullable<State['cluster']>;

export interface CommonMasterOptions {
  readonly clock: Clock;
  readonly routing: ClientRouting;
  /** Undefined for this node. */
  readonly peer: (name: string) => AnnouncedLink | undefined;
}

export class CommonMaster {
  readonly handlers = [
    handle(SENTINEL_STATE, (state, peer: AnnouncedLink) => {
      this.#received.set(peer, { ...state, generation: peer.generation });
      if (state.cluster !== undefined) this.onClusterState();
      return {};
    }),
  ];
  onSwitch: (from: RoutedNode, to: RoutedNode) => void = () => {};
  onClusterState: () => void = () => {};
  readonly #options: CommonMasterOptions;
  readonly #received = new WeakMap<AnnouncedLink, State>();
  readonly #announcements = new Announcements({
    rpc: SENTINEL_STATE,
    timeoutMs: TIMEOUT_MS,
    version: () => `${this.#rank} ${this.#cluster?.mapId}`,
    whole: () => [{ rank: this.#rank, address: this.#address, cluster: this.#cluster }],
  });
  #isUsed = false;
  #address: string | undefined;
  #cluster: ClusterState | undefined;
  /** The lowest wins. Undefined while this node is not fit. */
  #rank: number | undefined;
  #target: RoutedNode | undefined;
  #lastTarget: RoutedNode | undefined;
  #updatedMs = 0;
  #anyFitSinceMs: number | undefined;
  #unlinkedSinceMs: number | undefined;

  constructor(options: CommonMasterOptions) {
    this.#options = options;
  }

  /** Undefined if clients should ask another node. */
  get target(): RoutedNode | undefined {
    return this.#target;
  }

  /** @param address the advertised address of this node's sentinel port. */
  onSentinelPort(address: string): void {
    this.#address = address;
    this.#isUsed = true;
  }

  /** Sends the state of this node's cluster port to each peer that lacks it. */
  announceCluster(state: ClusterState): void {
    const { routing, peer } = this.#options;
    this.#cluster = state;
    this.#isUsed = true;
    for (const link of routing.nodes.flatMap(({ name }) => peer(name) ?? [])) this.inform(link);
  }

  /** Undefined for this node, and for a peer that has announced no cluster port on its present link. */
  clusterStateOf(name: string): ClusterState | undefined {
    return this.#stateOf(name)?.cluster;
  }

  /** The current target, for a client. From now on this node takes part in the choice. */
  ask(): RoutedNode | undefined {
    this.#isUsed = true;
    this.#options.routing.update();
    this.update();
    return this.#target;
  }

  /** A peer's sentinel port. While the peer is down, the last one known. */
  sentinelAddressOf(name: string): string | undefined {
    const peer = this.#options.peer(name);
    return (peer?.isUp === false ? this.#received.get(peer) : this.#stateOf(name))?.address;
  }

  /** Call it at every tick, after the routing's update. */
  update(): void {
    const { clock, routing, peer } = this.#options;
    const nowMs = clock.monotonicMs();
    const hasStalled = nowMs - this.#updatedMs >= SILENCE_SUSPECT_MS;
    this.#updatedMs = nowMs;
    const { nodes } = routing;
    const fit = nodes.filter(({ reach, isLeaving }) => reach !== NO_REACH && !isLeaving);
    this.#anyFitSinceMs = fit.length > 0 ? (this.#anyFitSinceMs ?? nowMs) : undefined;
    if (!this.#isUsed) return;
    if (hasStalled || !routing.isFit) this.#rank = undefined;
    if (routing.isFit) this.#rank ??= this.#lastRank(nodes);
    const peers = nodes.flatMap(({ name }) => peer(name) ?? []);
    for (const each of peers) this.inform(each);
    const lacksLinks =
      peers.some(({ isLive }) => !isLive) && nowMs - (this.#anyFitSinceMs ?? nowMs) < LINKS_MS;
    if (this.#target === undefined ? !lacksLinks : !this.#awaitsReconnect(this.#target, fit, nowMs))
      this.#choose(fit);
  }

  /** Sends this node's state, unless the peer has it. Call it for a new link too, so that a restarted peer knows before its clients ask. */
  inform(peer: AnnouncedLink): void {
    if (this.#isUsed) void this.#announcements.inform(peer);
  }

  /** The time puts it behind the ranks that this node has not received, too. */
  #lastRank(nodes: readonly RoutedNode[]): number {
    const ranks = nodes.map(({ name }) => this.#stateOf(name)?.rank ?? 0);
    return Math.max(Math.floor(this.#options.clock.wallMs()), ...ranks) + 1;
  }

  /** Whether the link to the target, or this node's quorum, was lost so recently that it may return at once. */
  #awaitsReconnect({ name }: RoutedNode, fit: readonly RoutedNode[], nowMs: number): boolean {
    const { routing } = this.#options;
    if (routing.isFit && routing.offeredReach === NO_REACH) return true;
    const [peer, state] = [this.#options.peer(name), this.#stateOf(name)];
    const hasResigned = state !== undefined && state.rank === undefined;
    if (peer === undefined || hasResigned) return false;
    const isStateStale = state === undefined && this.#received.has(peer);
    if (!isStateStale && fit.some((node) => node.name === name)) return false;
    this.#unlinkedSinceMs ??= nowMs;
    // The first heartbeat on a new link still reports the reach without that link.
    return nowMs - this.#unlinkedSinceMs < routing.reconnectMs + (peer.isLive ? HEARTBEAT_INTERVAL_MS : 0);
  }

  #choose(fit: RoutedNode[]): void {
    const rankOf = ({ name }: RoutedNode): number =>
      (this.#options.peer(name) === undefined ? this.#rank : this.#stateOf(name)?.rank) ?? Number.MAX_VALUE;
    const [to] = fit.sort((a, b) => rankOf(a) - rankOf(b) || (a.name < b.name ? -1 : 1));
    const from = this.#lastTarget;
    this.#target = to;
    this.#lastTarget = to ?? from;
    this.#unlinkedSinceMs = undefined;
    if (from !== undefined && to !== undefined && from.address !== to.address) this.onSwitch(from, to);
  }

  #stateOf(name: string): State | undefined {
    const peer = this.#options.peer(name);
    const state = peer && this.#received.get(peer);
    return state?.generation === peer?.generation ? state : undefined;
  }
}
