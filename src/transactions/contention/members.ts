/** The other members, as the advisory messages of `contention/` see them. No failure here affects safety. */

import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import { within } from '../../ports/pause.ts';
import { isResponsive, type RemotePeer } from '../../replication/peer.ts';
import type { RoundTrips } from '../../replication/round-trips.ts';
import type { PeerRpc, ReplyOf, RequestOf } from '../../wire/peer-rpc.ts';
import { CONTEND } from './rpcs.ts';

/** A request that waits for an event is answered after this long anyway, and is then repeated. */
export const POLL_MS = 150;
/** A member that has not answered within this time counts as dead. */
const PATIENCE_MS = 700;
const PATIENCE_ROUND_TRIPS = 4;
/** Even a member that counts as dead gets this long. */
const WAIT_MS_MIN = 20;
const WAIT_ROUND_TRIPS = 2;
/** No turn has this name, so the request only shows that the member answers. */
const PROBE = { step: 'release', id: '' } as const;

export interface MembersOptions {
  readonly name: string;
  readonly clock: Clock;
  readonly roundTrips: RoundTrips;
  readonly peers: () => readonly RemotePeer[];
  /** Whether this node is slow itself. */
  readonly isSlow: () => boolean;
}

export class Members {
  readonly ownName: string;
  readonly #options: MembersOptions;
  readonly #probes = new Map<RemotePeer, Promise<boolean>>();

  constructor(options: MembersOptions) {
    this.#options = options;
    this.ownName = options.name;
  }

  get live(): RemotePeer[] {
    return this.#options.peers().filter((peer) => peer.isLive);
  }

  get patienceMs(): number {
    return this.#options.roundTrips.waitMs(PATIENCE_MS, PATIENCE_ROUND_TRIPS);
  }

  named(name: string): RemotePeer | undefined {
    return this.live.find((peer) => peer.name === name);
  }

  /** The member that gives out turns and runs contended transactions: the responsive one with the lowest name. Undefined for this node. */
  get arbiter(): RemotePeer | undefined {
    let best: RemotePeer | undefined;
    for (const peer of this.live)
      if (isResponsive(peer) && (best === undefined || peer.name < best.name)) best = peer;
    return best !== undefined && (best.name < this.ownName || this.#options.isSlow()) ? best : undefined;
  }

  /** {@link arbiter} for publishing turns. It does not avoid a member that only lags, so all members agree on it while none fails. */
  get steadyArbiter(): RemotePeer | undefined {
    const { patienceMs } = this;
    let best: RemotePeer | undefined;
    for (const peer of this.live)
      if (peer.replyTimes.unansweredMs < patienceMs && peer.name < (best?.name ?? this.ownName)) best = peer;
    return best;
  }

  /**
   * The patience runs from the member's first unanswered request, so a series of calls does not wait for it again and again.
   * @returns undefined if the member did not answer in time.
   */
  async call<Q, R>(peer: RemotePeer, rpc: PeerRpc<Q, R>, request: NoInfer<Q>): Promise<R | undefined> {
    const { clock, roundTrips } = this.#options;
    const { patienceMs } = this;
    const { replyTimes } = peer;
    if (rpc.mayWait !== true && peer.isLive) replyTimes.onRequest();
    const reply = peer.call(rpc, request, REQUEST_TIMEOUT_MS_MAX).then(
      (body) => {
        replyTimes.onAnswer();
        return body;
      },
      () => undefined,
    );
    const firstMs = Math.max(
      patienceMs - replyTimes.unansweredMs,
      roundTrips.waitMs(WAIT_MS_MIN, WAIT_ROUND_TRIPS),
    );
    const early = await within(clock, firstMs, reply);
    if (early !== undefined || replyTimes.unansweredMs >= patienceMs) return early;
    return within(clock, patienceMs - firstMs, reply);
  }

  ask(peer: RemotePeer, request: RequestOf<typeof CONTEND>): Promise<ReplyOf<typeof CONTEND> | undefined> {
    return this.call(peer, CONTEND, request);
  }

  tell(peer: RemotePeer, request: RequestOf<typeof CONTEND>): void {
    peer.call(CONTEND, request, this.patienceMs).catch(() => {});
  }

  /** Concurrent callers share one request. While it is unanswered, the member becomes stalled. */
  isAnswering(peer: RemotePeer): Promise<boolean> {
    return this.#probes.getOrInsertComputed(peer, () =>
      this.ask(peer, PROBE)
        .then((reply) => reply !== undefined)
        .finally(() => this.#probes.delete(peer)),
    );
  }
}
