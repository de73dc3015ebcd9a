/**
 * Saves a node that is no replica of a paged collection a round trip per level of the tree. During the quorum read, one
 * replica runs the operation on its own record, and returns the pages that it touched. They only fill the cache, so a
 * stale or missing reply cannot change the result.
 */
import { copyBytes, latin1, latin1Bytes } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { requireKey } from '../../base/limits.ts';
import { PAGE_NAME_BYTES, type PageName } from '../../collections/tree/page-source.ts';
import { checkPage } from '../../collections/tree/refs.ts';
import { type FoundKey, foundByRead } from '../../ops/key-view.ts';
import { encodedBytesMax } from '../../ops/sequence.ts';
import { type Operation, parseOperation } from '../../ops/table.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Coordinator } from '../../replication/coordinator.ts';
import { hasSelf, isResponsive, type RemotePeer } from '../../replication/peer.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import { ReplicaClient } from '../../replication/replica/replica-client.ts';
import type { Reply } from '../../replication/reply.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import { holdsCollection, holdsRoot } from '../../version/record.ts';
import { handle, peerRpc, type ReplyOf, type RpcHandler } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import { probe } from './probe.ts';

const OPERATION_BYTES_MAX = 1024;
/** Further reads fetch their pages together, which takes more round trips and less CPU. */
const IN_FLIGHT_MAX = 32;
/** The read then fetches its pages from another replica. */
const TIMEOUT_MS = 50;
const TIMEOUT_ROUND_TRIPS = 2;

const pageName = s.where(s.bytes, ({ length }) => length === PAGE_NAME_BYTES);

export const PAGES_PREFETCH = peerRpc('PAGES_PREFETCH', 0x7d, {
  request: s.map({ key: s.bytes, operation: s.opaqueMap }),
  reply: s.map({ pages: s.array(s.tuple(pageName, s.bytes)) }),
  mayWait: true,
});

export class PagePrefetch {
  readonly #coordinator: Coordinator;
  #inFlight = 0;

  constructor(coordinator: Coordinator) {
    this.#coordinator = coordinator;
  }

  /** @param name the stored key in Latin-1. @returns undefined if nothing was sent. The promise ignores a failed call. */
  start(name: string, operation: Operation): Promise<void> | undefined {
    const { pages, roundTrips } = this.#coordinator;
    if (operation.op !== 'readCollection' || pages.remoteTrees.isEmpty) return undefined;
    if (this.#inFlight >= IN_FLIGHT_MAX || encodedBytesMax(operation) > OPERATION_BYTES_MAX) return undefined;
    const key = pages.keyRef(latin1Bytes(name));
    const peer = pages.remoteTrees.onRequest(key, 'read') ? this.#nearestReplica(key) : undefined;
    if (peer === undefined) return undefined;
    this.#inFlight++;
    return peer
      .call(PAGES_PREFETCH, { key: key.key(), operation }, roundTrips.waitMs(TIMEOUT_MS, TIMEOUT_ROUND_TRIPS))
      .then(
        (reply) => this.#onEnd(key, reply),
        () => this.#onEnd(key, { pages: [] }),
      );
  }

  #nearestReplica(key: KeyRef): RemotePeer | undefined {
    const owners = this.#coordinator.placement.owners(slotOf(key.hashHi));
    if (hasSelf(owners)) return undefined;
    return owners.filter(isResponsive).sort((a, b) => a.latencyMs - b.latencyMs)[0] as RemotePeer | undefined;
  }

  #onEnd(key: KeyRef, reply: ReplyOf<typeof PAGES_PREFETCH>): void {
    const { pages } = this.#coordinator;
    this.#inFlight--;
    for (const [nameBytes, bytes] of reply.pages) {
      const name = latin1(nameBytes);
      const isCached = pages.get(key, { name, length: bytes.length, height: 0 }) !== undefined;
      if (isCached || !checkPage(name, bytes, key.hashLo)) continue;
      pages.remember(key, { name, bytes: bytes });
      pages.remoteTrees.onFetched(key);
    }
  }
}

interface PrefetchParts {
  readonly clock: Clock;
  readonly coordinator: Coordinator;
  readonly replica: Replica;
}

export function pagePrefetchHandler({ clock, coordinator, replica }: PrefetchParts): RpcHandler {
  return handle(PAGES_PREFETCH, async (request) => {
    const [key, nowMs] = [requireKey(request.key), clock.wallMs()];
    const operation = parseOperation(request.operation, nowMs);
    if (operation.op !== 'readCollection')
      throw definite('BAD_REQUEST', 'only reads of collections are prefetched');
    const found = await new Promise<FoundKey | undefined>((resolve) =>
      replica.read(coordinator.pages.keyRef(key), 0, 0, 0, new RootReader(resolve), 0),
    );
    const touched = new Map<PageName, Uint8Array | undefined>();
    if (found !== undefined) await probe(coordinator, { key, operation, found, nowMs }, touched);
    return {
      pages: [...touched].flatMap(([name, bytes]) =>
        bytes === undefined ? [] : [[latin1Bytes(name), bytes] as const],
      ),
    };
  });
}

class RootReader extends ReplicaClient {
  readonly #resolve: (found: FoundKey | undefined) => void;

  constructor(resolve: (found: FoundKey | undefined) => void) {
    super();
    this.#resolve = resolve;
  }

  onReply(_id: number, { kind, record: { bytes, start, length } }: Reply): void {
    const isTree = kind === 'record' && holdsRoot(bytes, start) && holdsCollection(bytes, start);
    this.#resolve(
      isTree ? foundByRead(copyBytes(bytes.subarray(start, start + length)), 0, length) : undefined,
    );
  }
}
