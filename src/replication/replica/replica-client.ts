/** The receiver of a replica's replies: a peer link, which encodes them as frames, or this node's own coordinator. */

import type { CommitListener } from '../../storage/commit/group-committer.ts';
import type { ReplicaPeer } from '../peer.ts';
import { Reply } from '../reply.ts';

export abstract class ReplicaClient implements CommitListener {
  /** No client request waits for the replies, as with hints and anti-entropy. */
  readonly isBackground: boolean = false;
  /** The other node that sends the requests, and may have the pages of their records. */
  peer: ReplicaPeer | undefined;
  readonly #reply = new Reply();

  /** False once its link has closed. */
  get isConnected(): boolean {
    return true;
  }

  /** False once the request has ended or its connection has closed, so that no record need be loaded for it. */
  awaits(_id: number): boolean {
    return this.isConnected;
  }

  /** Called exactly once for each request, during the call or later. */
  abstract onReply(id: number, reply: Reply): void;

  /** The common acknowledgement comes straight from the committer, which saves an allocation per write. */
  onCommit(id: number, existed: number, ok: boolean): void {
    this.onReply(id, ok ? this.#reply.applied(existed === 1) : this.#reply.plain('lost'));
  }
}
