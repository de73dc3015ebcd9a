/**
 * What the node knows about the slot map of a client on the cluster port.
 *
 * Most clients read the map again only after an error. Keys work with any map, but a client with an outdated one would leave a new node
 * idle, and would miss a share of the commands that it sends to every master.
 */
import { latin1Bytes } from '../../../base/bytes.ts';
import { userKey } from '../../../base/databases.ts';
import type { Clock } from '../../../ports/clock.ts';
import { splitAddress } from '../../../ports/network.ts';
import { SLOT_COUNT } from '../../../ring/slot.ts';
import type { ClusterMap } from '../../../service/routing/cluster-map.ts';
import type { MapReaders } from '../../../service/routing/map-readers.ts';
import {
  hashTagOf,
  isInRange,
  redisSlotOf,
  type SlotMap,
  type SlotRange,
} from '../../../service/routing/slot-map.ts';
import { ReplyError } from '../errors.ts';

export const NOT_SERVING =
  'CLUSTERDOWN this node is starting, leaving or cut off from its cluster; ask another node';
const DISAGREEMENT = 'TRYAGAIN the nodes do not agree on the slot map yet';
const OUTDATED =
  "CLUSTERDOWN this client's slot map may be outdated; refresh it, and repeat the command on every master";
/** Lettuce limits the rate of its refreshes, so it may ignore a redirection. */
const SELF_REDIRECTION_MS = 5000;

/** This node's part of a command that the client sends to every master. */
export interface Share extends SlotRange {
  readonly map: SlotMap;
}

export interface RoutedRequest {
  /** Its first key. */
  readonly key: Uint8Array;
  /** No other request of the connection is in flight, or has arrived behind it. */
  readonly isLone: boolean;
  readonly isRead: boolean;
}

interface ClusterHost {
  readonly clusterMap: ClusterMap;
  readonly mapReaders: MapReaders;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

interface ClusterClient {
  readonly connection: { readonly remote: string };
  /** As given to CLIENT SETINFO. */
  readonly libraryName: string;
}

export class ClusterView {
  /** The address at which the client reaches this node's cluster port. */
  readonly address: string;
  readonly #cluster: ClusterMap;
  readonly #readers: MapReaders;
  readonly #client: ClusterClient;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** This node's Redis slots when the client connected. */
  readonly #firstSlots: SlotRange | undefined;
  /** The map when the connection opened, read the map, or last asked for a share. */
  #lastSeen: SlotMap;
  /** The last map that the client is known to have read, on any connection. */
  #confirmed: SlotMap | undefined;
  /** The slots that have been redirected under one map. */
  #moved: { readonly map: SlotMap; readonly slots: Set<number> } | undefined;
  /** The last state in which {@link hasLostChannel} looked at the channels. */
  #checked: { readonly map: SlotMap; readonly channels: number } | undefined;
  #selfRedirectedMs = Number.NEGATIVE_INFINITY;

  constructor(
    address: string,
    { clusterMap: cluster, mapReaders, clock }: ClusterHost,
    client: ClusterClient,
  ) {
    this.address = address;
    this.#cluster = cluster;
    this.#readers = mapReaders;
    this.#client = client;
    this.#clock = clock;
    cluster.refresh();
    this.#lastSeen = cluster.map;
    this.#firstSlots = cluster.own?.redisSlots;
  }

  /** The map, for a reply to the client. It is empty if this node knows no serving node. */
  read(): SlotMap {
    this.#cluster.refresh();
    this.#lastSeen = this.#cluster.map;
    this.#readers.onRead(this.#reader(), this.#lastSeen);
    return this.#lastSeen;
  }

  /** The client's host and library. A framework may add to the library's name on some connections only. */
  #reader(): string {
    const { connection, libraryName } = this.#client;
    const host = splitAddress(connection.remote).host.replace(/^::ffff:/, '');
    return `${host} ${/^[a-z]{0,32}/i.exec(libraryName)![0]}`;
  }

  /** Whether the map gives this key or channel to this node. */
  owns(key: Uint8Array): boolean {
    const { own } = this.#cluster;
    return own !== undefined && isInRange(own.redisSlots, redisSlotOf(key));
  }

  /**
   * A cluster client listens for keyspace events on every master, so each sends those of its own slots. A connection also keeps its first
   * slots, because the client may not listen to the node that has taken them.
   */
  reportsEventsOf(storedKey: Uint8Array): boolean {
    const key = userKey(storedKey);
    return (
      this.owns(key) || (this.#firstSlots !== undefined && isInRange(this.#firstSlots, redisSlotOf(key)))
    );
  }

  /** Whether an agreed map gives one of the connection's shard channels to another node. */
  hasLostChannel(channels: ReadonlySet<string>): boolean {
    const { map, isAgreed } = this.#cluster;
    if (!isAgreed || (this.#checked?.map === map && this.#checked.channels === channels.size)) return false;
    this.#checked = { map, channels: channels.size };
    return channels.values().some((channel) => !this.owns(latin1Bytes(channel)));
  }

  /** Whether {@link redirectionOf} can return anything. */
  mayRedirect(isLone: boolean): boolean {
    return this.#cluster.isAgreed && (isLone || this.#moved?.map === this.#cluster.map);
  }

  /**
   * A MOVED error for a key of another node, which makes the client refresh its map. Only a lone request starts a redirection, because
   * several clients fail or repeat a pipeline that is redirected in part. Later requests for its slot follow, so that none overtakes it.
   */
  redirectionOf({ key, isLone, isRead }: RoutedRequest): string | undefined {
    const { map, own } = this.#cluster;
    const slot = redisSlotOf(key);
    if (own !== undefined && isInRange(own.redisSlots, slot)) return undefined;
    // Lettuce fails a command that is redirected to a node that it does not know. A redirection to this node makes it refresh too.
    if (this.#client.libraryName.startsWith('Lettuce'))
      return isRead && this.#takeSelfRedirection() ? moved(slot, this.address) : undefined;
    if (this.#moved?.map !== map) this.#moved = { map, slots: new Set() };
    if (isLone) this.#moved.slots.add(slot);
    return this.#moved.slots.has(slot) ? moved(slot, map.ownerOf(slot)!.address) : undefined;
  }

  #takeSelfRedirection(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#selfRedirectedMs < SELF_REDIRECTION_MS) return false;
    this.#selfRedirectedMs = nowMs;
    return true;
  }

  /**
   * The shares of all masters cover each key once only if all use the client's map. A client is therefore refused until it has
   * read the current one. After a change, each connection is also refused once, because its client may have asked other masters before.
   * @param pattern one with a hash tag belongs whole to the tag's node, because some clients send it only there.
   * @throws ReplyError
   */
  async share(pattern?: Uint8Array): Promise<Share> {
    const cluster = this.#cluster;
    cluster.refresh();
    const { map, own } = cluster;
    if (own === undefined) throw new ReplyError(NOT_SERVING);
    if (!cluster.isAgreed) throw new ReplyError(DISAGREEMENT);
    const hasChanged = this.#lastSeen !== map;
    this.#lastSeen = map;
    if (hasChanged) throw new ReplyError(OUTDATED);
    if (this.#confirmed !== map && (await this.#readers.hasRead(this.#reader(), map))) this.#confirmed = map;
    if (this.#confirmed !== map || cluster.map !== map) throw new ReplyError(OUTDATED);
    if (pattern === undefined || hashTagOf(pattern) === undefined) return { ...own.share, map };
    return { first: 0, end: this.owns(pattern) ? SLOT_COUNT : 0, map };
  }
}

/** As in Redis, an IPv6 address has no brackets. */
export function endpointOf(address: string): string {
  const { host, port } = splitAddress(address);
  return `${host}:${port}`;
}

function moved(slot: number, address: string): string {
  return `MOVED ${slot} ${endpointOf(address)}`;
}
