/**
 * The nodes known to the client: its seed addresses and the members of the ring. Routes requests and opens connections
 * on demand.
 *
 * A member first reached at a different address (`localhost`, a forwarded port) is matched by name and keeps the
 * address that works. A node that leaves the ring is disconnected. Seeds remain as a fallback for when no member is
 * reachable.
 */
import { definite, type KvError } from '../../base/errors.ts';
import type { ClusterConfig, Member } from '../../membership/config/cluster-config.ts';
import { type Address, isWildcard, withReachedHost } from '../../ports/network.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { buildRing, type Ring } from '../../ring/ring.ts';
import { slotOf } from '../../ring/slot.ts';
import { POST } from '../../wire/message-type.ts';
import { type ClientConnection, ClientNode, type NodeListener, type NodeSettings } from './client-node.ts';
import type { Welcome } from './node-connection.ts';
import { Proximity } from './proximity.ts';
import { Refusals } from './refusals.ts';
import { NO_SLOT, type Request } from './request.ts';
import { RELOGIN_DELAY_MS_MAX } from './retry.ts';
import { chooseNode, ownerToOpen } from './routing.ts';

/**
 * Concurrent connection attempts while none is up: enough to get past dead nodes, few enough not to flood a restarting
 * cluster.
 */
const OPENING_MAX = 5;

/** How long a redirect holds. Each return to the near node makes the coordinators conflict for a few seconds. */
const REDIRECT_MS = 60_000;

const NO_NODES: readonly ClientNode[] = [];

export interface PoolSettings extends NodeSettings {
  readonly zone: string | undefined;
}

export class NodePool {
  readonly proximity: Proximity;
  readonly #settings: NodeSettings;
  readonly #listener: NodeListener;
  readonly #hasher: KeyHasher;
  readonly #seeds: readonly Address[];
  readonly #nodes = new Map<Address, ClientNode>();
  #config: ClusterConfig | undefined;
  #ring: Ring | undefined;
  /** In the order of the configuration's members. */
  #members: readonly ClientNode[] = NO_NODES;
  /** All candidates: the members, then the seeds that are not members. */
  #all: readonly ClientNode[];
  /** The owners of each slot, nearest first. Filled lazily. */
  #owners: (readonly ClientNode[] | undefined)[] = [];
  /** By slot, until when its atomic operations ignore distance (monotonic). */
  readonly #redirectedUntilMs = new Map<number, number>();
  /** Round-robin position for requests without a key. */
  #roundRobin = 0;
  /** The same among equally near nodes. */
  #turn = 0;
  /** Published messages keep their order by staying on one connection. */
  #publishing: ClientConnection | undefined;
  /** The refused connections since the client last had one to its cluster. */
  readonly #refusals = new Refusals();
  #isClosed = false;

  constructor(seeds: readonly Address[], hasher: KeyHasher, settings: PoolSettings, listener: NodeListener) {
    this.proximity = new Proximity(settings.zone);
    this.#settings = settings;
    this.#listener = listener;
    this.#hasher = hasher;
    this.#seeds = seeds;
    this.#all = seeds.map((address) => this.#nodeAt(address));
  }

  /** The newest known configuration. */
  get config(): ClusterConfig | undefined {
    return this.#config;
  }

  /** The members, then the seeds that are not members. */
  get nodes(): readonly ClientNode[] {
    return this.#all;
  }

  /** A node with one connection of its own. The pool neither routes to it nor closes it. */
  separateNode(address: Address, listener: NodeListener): ClientNode {
    return new ClientNode(address, { ...this.#settings, connectionsPerNode: 1 }, listener);
  }

  /** The connection for `request`; undefined if no eligible node is connected. */
  route(request: Request, nowMs: number): ClientConnection | undefined {
    if (request.pinned !== undefined) return request.pinned.pinnedConnection();
    if (request.tried !== undefined) return this.#untriedConnection(request, request.tried, nowMs);
    if (request.type !== POST) return this.#bestConnection(request, nowMs);
    const last = this.#publishing;
    if (
      last === undefined ||
      last.inFlight === 0 ||
      last.node === request.avoid ||
      !last.node.isReadyOn(last)
    )
      this.#publishing = this.#bestConnection(request, nowMs);
    return this.#publishing;
  }

  #bestConnection(request: Request, nowMs: number): ClientConnection | undefined {
    const owners = this.#ownersOf(request);
    const node = this.#choose(request, owners);
    const { avoid } = request;
    const isFirst = node !== undefined && node === owners[0] && node !== avoid;
    if (!isFirst || node.health !== 'ready' || node.needsConnections)
      ownerToOpen(owners, nowMs, avoid)?.open();
    return node?.connection();
  }

  /** Also connects to all owners, so that a later attempt need not wait. A node that is cut off reports them as down. */
  #untriedConnection(request: Request, tried: Set<ClientNode>, nowMs: number): ClientConnection | undefined {
    const owners = this.#ownersOf(request);
    for (const owner of owners) if (owner.canOpen(nowMs)) owner.open();
    const isUntried = (node: ClientNode) => node.health === 'ready' && !tried.has(node);
    const node = owners.find(isUntried) ?? this.#all.find(isUntried) ?? this.#leastRecent(tried);
    if (node === undefined) return this.#bestConnection(request, nowMs);
    tried.delete(node);
    tried.add(node);
    return node.connection();
  }

  #leastRecent(tried: ReadonlySet<ClientNode>): ClientNode | undefined {
    return [...tried].find((node) => node.health === 'ready');
  }

  onRedirected(request: Request, nowMs: number): void {
    request.ignoresDistance = true;
    this.#redirectedUntilMs.set(request.slot, nowMs + REDIRECT_MS);
  }

  routesByDistance(request: Request): boolean {
    return this.proximity.hasPreference && !request.ignoresDistance;
  }

  /** Whether a ready node other than `current` could take the request. */
  hasBetter(request: Request, current: ClientNode): boolean {
    const node = chooseNode(this.#ownersOf(request), this.#all, 0, current);
    return node !== undefined && node !== current && node.health === 'ready';
  }

  /**
   * Opens connections for a request that no connected node can take. Returns `nowMs` if some are being opened. If all
   * candidates are in backoff, returns the time at which the first may be tried again.
   *
   * After a refused login the request tries each node only once. Another node may accept the password, because a new
   * password file reaches the nodes one by one.
   */
  openConnections(request: Request, nowMs: number): number {
    // A pinned request that has been sent looks for a node on which to start over.
    const pinned = request.connection === undefined ? request.pinned : undefined;
    const all = pinned === undefined ? this.#candidates(request) : [pinned];
    const isRefused = this.refusalOf(request) !== undefined;
    const candidates = isRefused ? all.filter((node) => node.failedAtMs <= request.startMs) : all;
    let opening = candidates.filter((node) => node.isOpening).length;
    let openAtMs = Number.POSITIVE_INFINITY;
    for (const node of candidates) {
      if (opening >= OPENING_MAX) break;
      if (node.canOpen(nowMs, node.urgentOpenAtMs) && (!node.isStandby || opening === 0)) {
        node.open();
        opening++;
      }
      openAtMs = Math.min(openAtMs, node.urgentOpenAtMs);
    }
    return opening > 0 ? nowMs : openAtMs;
  }

  /** A login that a candidate node refused during the request, or so shortly before that it is still in backoff. */
  refusalOf(request: Request): KvError | undefined {
    const sinceMs = request.startMs - RELOGIN_DELAY_MS_MAX;
    const nodes = request.pinned === undefined ? this.#all : [request.pinned];
    return nodes.find((node) => node.refusal !== undefined && node.failedAtMs > sinceMs)?.refusal;
  }

  /** Why the nodes keep refusing the client, once waiting for them is pointless. */
  get finalRefusal(): KvError | undefined {
    return this.#refusals.verdict(this.#all);
  }

  /** An attempt to connect has ended, with `error` unless the node can now take requests. */
  onConnectEnded(node: ClientNode, error: KvError | undefined, nowMs: number): void {
    if (!this.#all.includes(node)) return;
    if (error === undefined) this.#refusals.onAccepted();
    else if (this.#all.every(({ health }) => health === 'down'))
      this.#refusals.onFailed(node.address, error, nowMs);
  }

  /** The last connection error of the first node that has one. */
  lastError(): KvError | undefined {
    return this.#all.find((node) => node.lastError !== undefined)?.lastError;
  }

  /** An address whose name lookup keeps `request` waiting for a connection, if there is one. */
  pendingLookup(request: Request): Address | undefined {
    if (request.state.kind !== 'parked') return undefined;
    return (request.pinned === undefined ? this.#all : [request.pinned]).find((node) => node.isLookingUp)
      ?.address;
  }

  /** Finds a node by member name, or else by address. The address need not belong to a member. */
  nodeOf(nameOrAddress: string): ClientNode {
    const index = this.#config?.members.findIndex((member) => member.name === nameOrAddress) ?? -1;
    return this.#members[index] ?? this.#nodeAt(nameOrAddress);
  }

  /**
   * Replaces a wildcard host in a member's addresses with the host at which this client has reached it. The node cannot do that, because it
   * does not know the name or the port mapping that the client has used.
   */
  locate<T extends { readonly name: string; readonly address: Address; readonly http?: Address | undefined }>(
    member: T,
  ): T {
    const { name, address, http } = member;
    if (!isWildcard(address)) return member;
    const reached = [...this.#nodes.values()].find(
      (node) => node.name === name && !isWildcard(node.address),
    )?.address;
    if (reached === undefined) return member;
    return {
      ...member,
      address: reached,
      ...(http !== undefined && { http: withReachedHost(http, reached) }),
    };
  }

  /** Rejects a node that belongs to a different cluster. */
  checkWelcome(node: ClientNode, welcome: Welcome): KvError | undefined {
    const ours = this.#config?.clusterId;
    if (ours === undefined || welcome.clusterId === '' || welcome.clusterId === ours) return undefined;
    const message = `${welcome.node} (${node.address}) belongs to another cluster; create a new client to use it`;
    return definite('PROTOCOL', message);
  }

  /**
   * Applies a ring reported by a node, unless a newer one is known or it is of another cluster. `live` and `failed` list member names.
   * @returns whether it was applied.
   */
  adopt(
    config: ClusterConfig,
    live: readonly string[],
    isDispersed: boolean,
    failed: readonly string[] = [],
  ): boolean {
    const known = this.#config;
    if (this.#isClosed || (known !== undefined && known.epoch > config.epoch)) return false;
    // A founder that lost its disk starts a cluster of one, and may then rejoin its original cluster.
    if (known !== undefined && known.clusterId !== config.clusterId && known.members.length > 1) return false;
    if (known === undefined || known.epoch < config.epoch) this.#rebuild(config);
    this.#members.forEach((node, i) => {
      node.isLive = live.includes(config.members[i]!.name);
      node.hasFailedStorage = failed.includes(config.members[i]!.name);
      node.zone = config.members[i]!.zone;
    });
    this.proximity.onRing(this.#members, isDispersed, this.#settings.io.clock.monotonicMs());
    this.#rank();
    return true;
  }

  onRoundTrip(node: ClientNode): void {
    if (node.needsSamples) this.proximity.measure(node);
    this.#rank();
  }

  close(reason: KvError): void {
    this.#isClosed = true;
    for (const node of this.#nodes.values()) node.close(reason);
  }

  #rank(): void {
    if (this.proximity.update()) this.#owners = [];
  }

  #rebuild(config: ClusterConfig): void {
    this.#ring = buildRing(config.members, config.replicas, this.#hasher);
    this.#owners = [];
    this.#config = config;
    this.#members = config.members.map((member) => this.#nodeOfMember(this.locate(member)));
    const members = new Set(this.#members);
    const standby = this.#seeds.map((address) => this.#nodeAt(address)).filter((node) => !members.has(node));
    this.#all = [...members, ...standby];
    for (const [address, node] of this.#nodes) {
      node.isStandby = !members.has(node);
      if (!node.isStandby) continue;
      if (!standby.includes(node)) this.#nodes.delete(address);
      node.isLive = false;
      node.retire();
    }
  }

  #nodeOfMember(member: Member): ClientNode {
    const byAddress = this.#nodes.get(member.address);
    if (byAddress !== undefined) return byAddress;
    for (const node of this.#nodes.values()) {
      if (node.name === member.name && node.health !== 'down') return node;
    }
    const node = this.#nodeAt(member.address);
    node.name = member.name;
    return node;
  }

  #nodeAt(address: Address): ClientNode {
    return this.#nodes.getOrInsertComputed(
      address,
      () => new ClientNode(address, this.#settings, this.#listener),
    );
  }

  #choose(request: Request, owners: readonly ClientNode[]): ClientNode | undefined {
    const first = owners[0];
    // The common case, which skips the more expensive search.
    if (first !== undefined && first !== request.avoid && first.health === 'ready') return first;
    const start = request.slot === NO_SLOT ? this.#roundRobin++ : request.slot;
    return chooseNode(owners, this.#all, start, request.avoid);
  }

  /** The nodes that the request prefers, in order. */
  #ownersOf(request: Request): readonly ClientNode[] {
    if (this.#ring === undefined) return NO_NODES;
    if (request.key.length === 0)
      return this.routesByDistance(request) ? this.proximity.members(this.#turn++) : NO_NODES;
    if (request.slot === NO_SLOT) {
      this.#hasher.hash(request.key);
      request.slot = slotOf(this.#hasher.hi);
    }
    if (request.isAtomic() && request.startMs < (this.#redirectedUntilMs.get(request.slot) ?? -Infinity))
      request.ignoresDistance = true;
    if (request.ignoresDistance) return this.#preferenceList(request.slot);
    let owners = this.#owners[request.slot];
    if (owners === undefined) {
      owners = this.proximity.nearestFirst(this.#preferenceList(request.slot));
      this.#owners[request.slot] = owners;
    }
    return owners;
  }

  #preferenceList(slot: number): ClientNode[] {
    return this.#ring!.owners(slot).map((index) => this.#members[index]!);
  }

  /** Owners first, then nodes believed to be up, then the other members, and seeds last. */
  #candidates(request: Request): ClientNode[] {
    const live = this.#all.filter((node) => node.isLive);
    const start = live.length === 0 ? 0 : this.#roundRobin++ % live.length;
    return [
      ...new Set([...this.#ownersOf(request), ...live.slice(start), ...live.slice(0, start), ...this.#all]),
    ];
  }
}
