/**
 * Fetches pages from other nodes by name. A name contains the page's checksum, so any node may supply it, with or
 * without a vote. The caller has reserved the memory.
 */
import { requireKvError } from '../../base/errors.ts';
import type { PageRef } from '../../collections/tree/page-source.ts';
import { checkPage } from '../../collections/tree/refs.ts';
import { within } from '../../ports/pause.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import type { TaskName } from '../../scheduling/scheduler.ts';
import { hasSelf, type Placement, type RemotePeer, type ReplicaPeer, replicaSets } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';
import type { RoundTrips } from '../round-trips.ts';
import { batchesOf, inLanes } from './batches.ts';
import { PAGES_FETCH } from './rpcs.ts';

const LANES = 4;
const RPC_TIMEOUT_MS = 10_000;
/** The wait before the next peer is asked too. A peer paces the fetches of a task, so those take longer. */
const HEDGE_MS = 50;
const TASK_HEDGE_MS = 1000;
const HEDGE_ROUND_TRIPS = 3;

export interface PageFetcherOptions extends Parts<'clock' | 'pages' | 'space'> {
  readonly roundTrips: RoundTrips;
  readonly placement: () => Placement;
}

export interface FetchOptions {
  /** The peer to ask first. */
  readonly from?: ReplicaPeer | undefined;
  /** The task under which the peer paces its work; none if a request waits. */
  readonly task?: TaskName | undefined;
}

/** Undefined for each page that no peer supplied. */
type Fetched = (Uint8Array | undefined)[];

export class PageFetcher {
  readonly #options: PageFetcherOptions;

  constructor(options: PageFetcherOptions) {
    this.#options = options;
  }

  /** Fetches for a request. A replica also stores the pages, which repairs any that it has lost. */
  async fetch(key: KeyRef, refs: readonly PageRef[], from?: ReplicaPeer): Promise<Fetched> {
    const { pages, space, placement } = this.#options;
    const batches: Fetched[] = [];
    await inLanes(LANES, batchesOf(refs), async (batch, index) => {
      const fetched = await this.fetchBatch(key, batch, { from });
      batches[index] = fetched;
      if (space.refusesCopies || !hasSelf(placement().owners(slotOf(key.hashHi)))) return;
      for (const [i, bytes] of fetched.entries())
        if (bytes !== undefined) pages.put(key, { name: batch[i]!.name, bytes });
    });
    return batches.flat();
  }

  /** Asks one peer after another for what is still missing of a batch (`batches.ts`). It stores nothing. */
  async fetchBatch(key: KeyRef, refs: readonly PageRef[], { from, task }: FetchOptions): Promise<Fetched> {
    const { clock, roundTrips } = this.#options;
    const hedgeMs = roundTrips.waitMs(task === undefined ? HEDGE_MS : TASK_HEDGE_MS, HEDGE_ROUND_TRIPS);
    const fetched: Fetched = refs.map(() => undefined);
    const unasked = this.sources(key, from);
    const pending = new Map<RemotePeer, Promise<unknown>>();
    const sourceCount = unasked.length;
    while (fetched.includes(undefined)) {
      const peer = unasked.shift();
      if (peer !== undefined)
        pending.set(
          peer,
          this.#ask(peer, { key, refs, task }, fetched).finally(() => pending.delete(peer)),
        );
      else if (pending.size === 0) break;
      // A page that one peer lacks was probably freed everywhere. A newer root is then quicker than a stalled peer.
      else if (task === undefined && pending.size < sourceCount && [...pending.keys()].every(isStalled))
        break;
      if (task === undefined) for (const { replyTimes } of pending.keys()) replyTimes.onAsked();
      await within(clock, hedgeMs, Promise.race(pending.values()));
    }
    return [...fetched];
  }

  /** The live peers that may have pages of the key, the most promising first. */
  sources(key: KeyRef, from?: ReplicaPeer): RemotePeer[] {
    const owners = replicaSets(this.#options.placement(), slotOf(key.hashHi)).flat();
    owners.sort((a, b) => a.roundTripMs - b.roundTripMs);
    const peers = [...new Set(from === undefined ? owners : [from, ...owners])];
    return peers
      .filter((peer): peer is RemotePeer => !peer.isSelf && peer.isLive)
      .sort((a, b) => Number(a.replyTimes.isSlow) - Number(b.replyTimes.isSlow));
  }

  async #ask(
    peer: RemotePeer,
    { key, refs, task }: { key: KeyRef; refs: readonly PageRef[]; task: TaskName | undefined },
    fetched: Fetched,
  ): Promise<void> {
    const indexes = [...refs.keys()].filter((i) => fetched[i] === undefined);
    const request = { key: key.key(), refs: indexes.map((i) => refs[i]!), task };
    const reply = await peer
      .call(PAGES_FETCH, request, RPC_TIMEOUT_MS)
      .catch((error) => void requireKvError(error));
    for (const [at, i] of indexes.entries()) {
      const { name, length } = refs[i]!;
      const page = reply?.pages[at];
      if (page?.length === length && checkPage(name, page, key.hashLo)) fetched[i] ??= page;
    }
  }
}

function isStalled({ replyTimes }: ReplicaPeer): boolean {
  return replyTimes.isStalled;
}
