/**
 * A *barrier* waits until the waiters of all nodes have what some keys hold for them (`src/docs/notify.md`). It only improves the
 * order, so it never fails, and gives up after a bounded time.
 */

import { latin1Bytes } from '../../../base/bytes.ts';
import type { BlockingCounters } from '../../../base/counters.ts';
import type { Clock } from '../../../ports/clock.ts';
import { within } from '../../../ports/pause.ts';
import type { RoundTrips } from '../../../replication/round-trips.ts';
import type { KeyHasher } from '../../../ring/hash.ts';
import type { WaiterBarriers } from '../../../service/waiter-barriers.ts';
import { NO_INTEREST, READING, TAKING, tagOf } from '../../../service/waiter-barriers.ts';
import type { Waiters } from '../../../transactions/yielding.ts';
import { handle } from '../../../wire/peer-rpc.ts';
import type { PeerInterests } from './peer-interests.ts';
import { SERVE_WAITERS, TAGS_PER_MESSAGE } from './rpcs.ts';
import type { WaitedKeys } from './waited-keys.ts';

export interface BarrierParts {
  readonly clock: Clock;
  readonly hasher: KeyHasher;
  readonly roundTrips: RoundTrips;
  readonly counts: BlockingCounters;
}

const WAIT_MS = 500;
const WAIT_ROUND_TRIPS = 20;

export class Barriers implements Waiters, WaiterBarriers {
  readonly handler = handle(SERVE_WAITERS, ({ tags }) => this.#own.served(tags).then(() => ({})));
  readonly #parts: BarrierParts;
  readonly #own: WaitedKeys;
  readonly #peers: PeerInterests;
  /** By tag, the barriers that start at the end of this turn. One that has started may predate a request's earlier write. */
  readonly #next = new Map<number, Promise<unknown>>();

  constructor(parts: BarrierParts, own: WaitedKeys, peers: PeerInterests) {
    this.#parts = parts;
    this.#own = own;
    this.#peers = peers;
  }

  get isEmpty(): boolean {
    return this.#own.byTag.size === 0 && this.#peers.peerCounts.size === 0;
  }

  tagOf(key: Uint8Array): number {
    const { hasher } = this.#parts;
    hasher.hash(key);
    return tagOf(hasher.lo);
  }

  interestIn(tag: number): number {
    let interest = this.#own.interestIn(tag);
    if (this.#peers.peerCounts.has(tag))
      for (const each of this.#peers.byPeer.values())
        interest = Math.max(interest, each.get(tag) ?? NO_INTEREST);
    return interest;
  }

  precede(name: string, use: 'read' | 'write'): boolean {
    return this.interestIn(this.tagOf(latin1Bytes(name))) >= (use === 'read' ? TAKING : READING);
  }

  serve(tag: number, timeoutMs: number, after?: Promise<unknown>): Promise<unknown> {
    return this.#bounded(after?.then(() => this.#share(tag)) ?? this.#share(tag), timeoutMs);
  }

  serveKeys(names: readonly string[], timeoutMs: number): Promise<unknown> {
    const tags = names.map((name) => this.tagOf(latin1Bytes(name)));
    return this.#bounded(tags.length === 1 ? this.#share(tags[0]!) : this.#askAll(tags), timeoutMs);
  }

  serveAllKeys(): Promise<unknown> {
    return this.#bounded(this.#askAll(undefined), 0);
  }

  serveOnPeers(tag: number): Promise<unknown> | undefined {
    return this.#peers.peerCounts.has(tag) ? this.#bounded(this.#askPeers([tag]), 0) : undefined;
  }

  async #bounded(served: Promise<unknown>, timeoutMs: number): Promise<void> {
    const { clock, roundTrips, counts } = this.#parts;
    const waitMs = Math.min(roundTrips.waitMs(WAIT_MS, WAIT_ROUND_TRIPS), (timeoutMs || Infinity) / 2);
    counts.barriers++;
    const isServed = served.then(() => true);
    if (!(await within(clock, waitMs, isServed))) counts.barrierTimeouts++;
  }

  #share(tag: number): Promise<unknown> {
    const served =
      this.#next.get(tag) ??
      new Promise((resolve) =>
        this.#parts.clock.defer(() => {
          this.#next.delete(tag);
          resolve(this.#askAll([tag]));
        }),
      );
    this.#next.set(tag, served);
    return served;
  }

  #askAll(tags: readonly number[] | undefined): Promise<unknown> {
    return Promise.all([this.#own.served(tags), this.#askPeers(tags)]);
  }

  #askPeers(tags: readonly number[] | undefined): Promise<unknown> {
    const calls: Promise<unknown>[] = [];
    for (const [peer, interests] of this.#peers.byPeer) {
      const wanted = tags?.filter((tag) => interests.has(tag));
      if (wanted?.length === 0 || !peer.isLive) continue;
      const isForAll = wanted === undefined || wanted.length > TAGS_PER_MESSAGE;
      calls.push(peer.call(SERVE_WAITERS, isForAll ? {} : { tags: wanted }));
    }
    return Promise.allSettled(calls);
  }
}
