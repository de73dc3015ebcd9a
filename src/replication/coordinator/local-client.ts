/** Brings the answers of this node's own replica to its coordinator, as a link brings those of the others. */

import type { ReplicaPeer } from '../peer.js';
import { ReplicaClient } from '../replica/replica-client.js';
import type { Reply } from '../reply.js';

interface ReplyReceiver {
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

  override onReply(id: number, reply: Reply): void {
    this.#coordinator.onReply(this.#self, id, reply);
  }
}
