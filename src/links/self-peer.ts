/** Represents the local node in a list of replicas. */

import { FLOAT_ZERO } from '../base/float-zero.ts';
import type { Clock } from '../ports/clock.ts';
import type { ReplicaPeer } from '../replication/peer.ts';
import type { Replica } from '../replication/replica/replica.ts';
import { ReplyTimes } from '../replication/reply-times.ts';
import type { EvictionNotice } from '../storage/space/eviction-notice.ts';
import type { Resource } from '../storage/space/space.ts';
import type { Outbox } from '../wire/outbox.ts';

export class SelfPeer implements ReplicaPeer {
  readonly isSelf = true;
  readonly isSuspect = false;
  readonly isConnecting = false;
  readonly name: string;
  readonly address: string;
  readonly roundTripMs = 0;
  latencyMs = FLOAT_ZERO;
  unsureUntilMs = FLOAT_ZERO;
  /** Times only writes, which show a slow disk. */
  readonly replyTimes: ReplyTimes;
  readonly #replica: Replica;

  constructor(name: string, address: string, replica: Replica, clock: Clock) {
    this.replyTimes = new ReplyTimes(clock);
    this.name = name;
    this.address = address;
    this.#replica = replica;
  }

  get isLive(): boolean {
    return this.#replica.isServing;
  }

  get shortage(): Resource | undefined {
    return this.#replica.space.shortage;
  }

  get eviction(): EvictionNotice {
    return this.#replica.space.eviction;
  }

  get outbox(): Outbox {
    throw new Error('a node cannot send frames to itself');
  }
}
