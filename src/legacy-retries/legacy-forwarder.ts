/**
 * Both ends of CHANGES at feature level 1, with legacy ids.
 *
 * A batch must not arrive after the replicas have forgotten its retry. So the receiver hands out tickets (the `stamp` field) from its own
 * clock, and executes only batches that carry a recent one.
 */

import { setU32At } from '../base/bytes.js';
import { KvError } from '../base/errors.js';
import type { Random } from '../ports/random.js';
import type { RemotePeer } from '../replication/peer.js';
import type { Executor, RetryIdentity } from '../service/execution/executor.js';
import {
  batchOf,
  CHANGES,
  executeBatch,
  type ForwardedBatch,
  type Forwarder,
  forwardingTarget,
  retryBatch,
} from '../service/execution/forwarded-batch.js';
import type { Body } from '../wire/body.js';
import type { RequestOf } from '../wire/peer-rpc.js';
import { LEGACY_ID_BYTES } from './attempt-table.js';
import { idField, legacyIdOf } from './legacy-id.js';

const ANSWERS_BYTES_MAX = 65_536;
/** The sender uses a ticket for this long, and the receiver accepts it for longer. */
const TICKET_USED_MS = 1000;
const TICKET_ACCEPTED_MS = 3000;

export class LegacyForwarder implements Forwarder {
  readonly #executor: Executor;
  readonly #random: Random;
  /** The latest ticket of each peer, and when it was requested (monotonic). */
  readonly #tickets = new WeakMap<RemotePeer, { readonly ticket: unknown; readonly atMs: number }>();
  /** Distinguishes the tickets of this process from those of earlier ones. */
  #run = 0;

  constructor(executor: Executor, random: Random) {
    this.#executor = executor;
    this.#random = random;
  }

  async forward(batch: ForwardedBatch, timeoutMs: number, deadlineMs: number): Promise<Body | undefined> {
    const id = new Uint8Array(LEGACY_ID_BYTES);
    for (let i = 0; i < LEGACY_ID_BYTES; i += 4) setU32At(id, i, this.#random.u32());
    const sentMs = this.#executor.clock.monotonicMs();
    try {
      return await this.#send(batch, id, timeoutMs);
    } catch (error) {
      if (error instanceof KvError && error.definite) return undefined;
      return retryBatch(this.#executor, batch, identityOf(id, batch, sentMs, true), deadlineMs);
    }
  }

  async #send(
    { key, changes }: ForwardedBatch,
    id: Uint8Array,
    timeoutMs: number,
  ): Promise<Body | undefined> {
    const { clock } = this.#executor;
    // The first exchange may only fetch a ticket.
    for (let exchange = 0; exchange < 2; exchange++) {
      const target = forwardingTarget(this.#executor, key);
      if (target === undefined) return undefined;
      const atMs = clock.monotonicMs();
      const known = this.#tickets.get(target);
      const stamp = known !== undefined && atMs - known.atMs < TICKET_USED_MS ? known.ticket : null;
      const reply = await target.call(CHANGES, { key, id, changes, stamp }, timeoutMs);
      this.#tickets.set(target, { ticket: reply.stamp, atMs });
      if (reply.answers !== undefined) return reply;
    }
    return undefined;
  }

  /** Executes a batch that another node has forwarded, if its ticket is recent. */
  async onChanges(body: RequestOf<typeof CHANGES>): Promise<Body> {
    const [batch, id] = [batchOf(body), idField(body)];
    if (!this.#isRecent(body.stamp)) return { stamp: this.#ticket() };
    const identity = identityOf(id, batch, this.#executor.clock.monotonicMs(), false);
    const { answers } = await executeBatch(this.#executor, batch, identity);
    return { stamp: this.#ticket(), answers };
  }

  #ticket(): readonly [number, number] {
    if (this.#run === 0) this.#run = this.#random.u32() || 1;
    return [this.#run, Math.floor(this.#executor.clock.monotonicMs())];
  }

  #isRecent(ticket: unknown): boolean {
    if (!Array.isArray(ticket)) return false;
    const [run, atMs] = ticket as unknown[];
    if (run !== this.#run || typeof atMs !== 'number') return false;
    return this.#executor.clock.monotonicMs() - atMs < TICKET_ACCEPTED_MS;
  }
}

function identityOf(
  id: Uint8Array,
  { key, changes }: ForwardedBatch,
  sentMs: number,
  isRetry: boolean,
): RetryIdentity {
  return { legacyId: legacyIdOf(id, [key, changes], sentMs, isRetry), answerBytesMax: ANSWERS_BYTES_MAX };
}
