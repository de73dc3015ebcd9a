/** Represents the local node in a list of replicas. */

import { FLOAT_ZERO } from '../base/float-zero.js';
import type { Clock } from '../ports/clock.js';
import type { ReplicaPeer } from '../replication/peer.js';
import type { Replica } from '../replication/replica/replica.js';
import { ReplyTimes } from '../replication/reply-times.js';
import type { EvictionNotice } from '../storage/space/eviction-notice.js';
import type { Resource } from '../storage/space/space.js';
import type { Outbox } from '../wire/outbox.js';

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
