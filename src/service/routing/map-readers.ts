/**
 * Remembers which slot map each client was last given. A request does not name its client's map, and clients read the map on other
 * connections, often from another node. A *reader* is therefore a client library on one host, and a node that has not given it the
 * current map asks its peers.
 */
import { RecencyMap } from '../../base/recency-map.ts';
import type { Clock } from '../../ports/clock.ts';
import { handle, peerRpc, type RpcPeer } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import type { ClusterMap } from './cluster-map.ts';
import type { SlotMap } from './slot-map.ts';

/** Only a peer that has announced a cluster port gets it, which takes the place of a link feature. */
export const MAP_READER = peerRpc('MAP_READER', 0xaf, {
  request: s.map({ reader: s.string, mapId: s.count, withinMs: s.optional(s.count) }),
  reply: s.map({ hasRead: s.boolean }),
});

/** A reader that is forgotten must read the map again. */
const READERS_MAX = 10_000;
const TIMEOUT_MS = 2000;

export interface MapReadersOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly cluster: ClusterMap;
  /** The live peers that have announced a cluster port. */
  readonly peers: () => readonly RpcPeer[];
}

export class MapReaders {
  readonly handlers = [
    handle(MAP_READER, ({ reader, mapId, withinMs = Number.POSITIVE_INFINITY }) => {
      const { map } = this.#options.cluster;
      const last = this.#last.get(reader);
      return { hasRead: map.id === mapId && last?.map === map && this.#ageOf(last) <= withinMs };
    }),
  ];
  readonly #options: MapReadersOptions;
  readonly #last = new RecencyMap<string, { readonly map: SlotMap; readonly atMs: number }>();

  constructor(options: MapReadersOptions) {
    this.#options = options;
  }

  onRead(reader: string, map: SlotMap): void {
    this.#last.set(reader, { map, atMs: this.#options.clock.monotonicMs() });
    if (this.#last.size > READERS_MAX) this.#last.delete(this.#last.oldest!.key);
  }

  /** Whether a node has given this map to the reader, and this node no other one since. Never rejects. */
  async hasRead(reader: string, map: SlotMap): Promise<boolean> {
    const last = this.#last.get(reader);
    if (last?.map === map) return true;
    const request = { reader, mapId: map.id, withinMs: last && Math.floor(this.#ageOf(last)) };
    const replies = await Promise.allSettled(
      this.#options.peers().map((peer) => peer.call(MAP_READER, request, TIMEOUT_MS)),
    );
    return replies.some((reply) => reply.status === 'fulfilled' && reply.value.hasRead);
  }

  #ageOf({ atMs }: { readonly atMs: number }): number {
    return this.#options.clock.monotonicMs() - atMs;
  }
}
