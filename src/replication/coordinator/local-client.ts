/** Delivers the local replica's replies to the coordinator, as a peer link does for remote replicas. */

import type { ReplicaPeer } from '../peer.ts';
import { ReplicaClient } from '../replica/replica-client.ts';
import type { Reply } from '../reply.ts';

interface ReplyReceiver {
  isInFlight(id: number): boolean;
  onReply(peer: ReplicaPeer, id: number, reply: Reply): void;
}

export class LocalClient extends ReplicaClient {
  readonly #coordinator: ReplyReceiver;
  readonly #self: ReplicaPeer;

  constructor(coordinator: ReplyReceiver, self: ReplicaPeer) {
    super();
    this.#coordinator = coordinator;
    this.#self = self;
  }

  override awaits(id: number): boolean {
    return this.#coordinator.isInFlight(id);
  }

  override onReply(id: number, reply: Reply): void {
    this.#coordinator.onReply(this.#self, id, reply);
  }
}
