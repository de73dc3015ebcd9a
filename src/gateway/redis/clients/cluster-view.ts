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
const OUTDATED = 'CLUSTERDOWN the slot map has changed; refresh it, and repeat the command on every master';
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
  /** As given to CLIENT SETINFO. */
  readonly libraryName: string;
}

export class ClusterView {
  /** The address at which the client reaches this node's cluster port. */
  readonly address: string;
  readonly #cluster: ClusterMap;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** This node's Redis slots when the client connected. */
  readonly #firstSlots: SlotRange | undefined;
  /** The map that the client is taken to have. */
  #known: SlotMap;
  /** The slots that have been redirected under one map. */
  #moved: { readonly map: SlotMap; readonly slots: Set<number> } | undefined;
  /** The last state in which {@link hasLostChannel} looked at the channels. */
  #checked: { readonly map: SlotMap; readonly channels: number } | undefined;
  #selfRedirectedMs = Number.NEGATIVE_INFINITY;

  constructor(address: string, cluster: ClusterMap, clock: Pick<Clock, 'monotonicMs'>) {
    this.address = address;
    this.#cluster = cluster;
    this.#clock = clock;
    cluster.refresh();
    this.#known = cluster.map;
    this.#firstSlots = cluster.own?.redisSlots;
  }

  /** The map, for a reply to the client. It is empty if this node knows no serving node. */
  read(): SlotMap {
    this.#known = this.#cluster.read();
    return this.#known;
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
  redirectionOf({ key, isLone, isRead, libraryName }: RoutedRequest): string | undefined {
    const { map, own } = this.#cluster;
    const slot = redisSlotOf(key);
    if (own !== undefined && isInRange(own.redisSlots, slot)) return undefined;
    // Lettuce fails a command that is redirected to a node that it does not know. A redirection to this node makes it refresh too.
    if (libraryName.startsWith('Lettuce'))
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
   * The shares of all masters cover each key once only if all use the client's map. After a change, a connection is therefore refused
   * once, and for as long as no client has read the new map.
   * @param pattern one with a hash tag belongs whole to the tag's node, because some clients send it only there.
   * @throws ReplyError
   */
  share(pattern?: Uint8Array): Share {
    const cluster = this.#cluster;
    cluster.refresh();
    const { map, own } = cluster;
    if (own === undefined) throw new ReplyError(NOT_SERVING);
    if (!cluster.isAgreed) throw new ReplyError(DISAGREEMENT);
    if (this.#known !== map) {
      if (cluster.isRead) this.#known = map;
      throw new ReplyError(OUTDATED);
    }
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
