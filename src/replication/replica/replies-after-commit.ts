/**
 * Holds replies until a batch is in the log. Every promise waits here, so the copies are pooled. Plain acknowledgements
 * do not come here: they wait in the committer.
 */
import { recycleMemory } from '../../base/spare-memory.ts';
import type { CommitListener, Commits } from '../../storage/commit/group-committer.ts';
import { Reply } from '../reply.ts';
import type { ReplicaClient } from './replica-client.ts';

const POOL_MAX = 4096;
/** The copy of a larger record is not pooled. */
const RECORD_BYTES_KEPT = 1024;
/** About the memory of a waiting reply, without its record. */
const REPLY_BYTES = 256;

/** A copy of one reply, and its recipient. */
class Waiting implements CommitListener {
  client: ReplicaClient | undefined;
  id = 0;
  bytes = 0;
  readonly reply = new Reply();
  readonly #onCommit: (waiting: Waiting, ok: boolean) => void;

  constructor(onCommit: (waiting: Waiting, ok: boolean) => void) {
    this.#onCommit = onCommit;
  }

  onCommit(_a: number, _b: number, ok: boolean): void {
    this.#onCommit(this, ok);
  }
}

export class RepliesAfterCommit {
  readonly #committer: Commits;
  readonly #pool: Waiting[] = [];
  readonly #lost = new Reply().plain('lost');
  #size = 0;
  #bytes = 0;
  readonly #send = (waiting: Waiting, ok: boolean): void => {
    const { client, id, reply } = waiting;
    this.#size--;
    this.#bytes -= waiting.bytes;
    client!.onReply(id, ok ? reply : this.#lost);
    waiting.client = undefined;
    if (reply.record.length > RECORD_BYTES_KEPT) recycleMemory(reply.record.bytes);
    else if (this.#pool.length < POOL_MAX) this.#pool.push(waiting);
  };

  constructor(committer: Commits) {
    this.#committer = committer;
  }

  get size(): number {
    return this.#size;
  }

  /** About the memory that the waiting replies take. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Sends the reply once batch `seq` is in the log. The reply is copied. */
  add(seq: number, client: ReplicaClient, id: number, reply: Reply): void {
    const waiting = this.#pool.pop() ?? new Waiting(this.#send);
    waiting.client = client;
    waiting.id = id;
    waiting.reply.copyFrom(reply);
    waiting.bytes = REPLY_BYTES + (reply.kind === 'record' ? reply.record.length : 0);
    this.#size++;
    this.#bytes += waiting.bytes;
    this.#committer.wait(seq, waiting, 0, 0);
  }
}
