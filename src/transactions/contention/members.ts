/** The other members, as the advisory messages of `contention/` see them. No failure here affects safety. */
import type { Clock } from '../../ports/clock.js';
import type { RemotePeer } from '../../replication/peer.js';
import type { ReplyOf, RequestOf } from '../../wire/peer-rpc.js';
import { endsWithin } from '../deadline.js';
import { CONTEND } from './rpcs.js';

/** A request that waits for an event is answered after this long anyway, and is then repeated. */
export const POLL_MS = 150;
/** A member that has not answered within this time counts as dead. */
export const PATIENCE_MS = 700;

export interface MembersOptions {
  readonly name: string;
  readonly clock: Clock;
  readonly peers: () => readonly RemotePeer[];
}

export class Members {
  readonly ownName: string;
  readonly #options: MembersOptions;

  constructor(options: MembersOptions) {
    this.#options = options;
    this.ownName = options.name;
  }

  get live(): RemotePeer[] {
    return this.#options.peers().filter((peer) => peer.isLive && peer.supports(CONTEND));
  }

  /** The member that gives out turns: the responsive one with the lowest name. Undefined for this node. */
  get arbiter(): RemotePeer | undefined {
    let best: RemotePeer | undefined;
    for (const peer of this.live)
      if (!peer.isSuspect && !peer.replyTimes.isStalled && peer.name < (best?.name ?? this.ownName))
        best = peer;
    return best;
  }

  /** @returns undefined if the member did not answer in time. */
  async ask(
    peer: RemotePeer,
    request: RequestOf<typeof CONTEND>,
  ): Promise<ReplyOf<typeof CONTEND> | undefined> {
    const reply = peer.call(CONTEND, request, PATIENCE_MS).catch(() => undefined);
    return (await endsWithin(this.#options.clock, PATIENCE_MS, reply)) ? reply : undefined;
  }

  tell(peer: RemotePeer, request: RequestOf<typeof CONTEND>): void {
    peer.call(CONTEND, request, PATIENCE_MS).catch(() => {});
  }
}
