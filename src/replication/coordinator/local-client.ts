/** Brings the answers of this node's own replica to its coordinator, as a link brings those of the others. */

import type { Coordinator } from '../coordinator.js';
import type { ReplicaPeer } from '../peer.js';
import { ReplicaClient } from '../replica/replica-client.js';
import type { Reply } from '../reply.js';

export class LocalClient extends ReplicaClient {
  readonly #coordinator: Coordinator;
  readonly #self: ReplicaPeer;

  constructor(coordinator: Coordinator, self: ReplicaPeer) {
    super();
    this.#coordinator = coordinator;
    this.#self = self;
  }

  override onReply(id: number, reply: Reply): void {
    this.#coordinator.onReply(this.#self, id, reply);
  }
}
