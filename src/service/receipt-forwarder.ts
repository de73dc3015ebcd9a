/** Both ends of CHANGES from feature level 2 on. The sender acts as a client: it gives each batch a request id, and follows the same rules. */

import { indefinite, KvError } from '../base/errors.js';
import type { Random } from '../ports/random.js';
import { endsWithin } from '../transactions/deadline.js';
import type { Body } from '../wire/body.js';
import type { RequestOf } from '../wire/peer-rpc.js';
import type { RequestId } from '../wire/request-id.js';
import { type OpenRequest, REFUSALS_MAX, RequestIssuer, stampAbove } from '../wire/request-issuer.js';
import type { Executor, RetryIdentity } from './executor.js';
import {
  ANSWER_BYTES_MAX,
  type Batch,
  batchOf,
  CHANGES,
  executeBatch,
  type Forwarder,
  forwardingTarget,
  retryBatch,
  treeTarget,
} from './forwarded-batch.js';

/** Room for the map around the answers. */
const ENVELOPE_BYTES = 32;

export class ReceiptForwarder implements Forwarder {
  readonly #executor: Executor;
  readonly #issuer: RequestIssuer;

  constructor(executor: Executor, random: Random) {
    this.#executor = executor;
    this.#issuer = new RequestIssuer(executor.clock, random);
  }

  async forward(batch: Batch, timeoutMs: number, deadlineMs: number): Promise<Body | undefined> {
    for (let refusals = 0; refusals <= REFUSALS_MAX; refusals++) {
      const clock = refusals < REFUSALS_MAX ? this.#executor.coordinator.stampClock() : undefined;
      const request = clock && this.#issuer.open(batch.key, stampAbove(clock));
      let reply: Body | undefined;
      try {
        reply = await this.#send(batch, request, timeoutMs, deadlineMs);
        if (reply?.refused !== true) return reply;
      } catch (error) {
        if (error instanceof KvError && error.definite) return undefined;
        if (request === undefined) throw error;
        return await retryBatch(
          this.#executor,
          bounded(batch),
          identityOf(this.#issuer.attempt(request, true)),
          deadlineMs,
        );
      } finally {
        if (request !== undefined) this.#issuer.close(request, reply);
      }
    }
    return undefined;
  }

  /** Undefined if the key no longer has a forwarding target. */
  #send(
    { key, changes, wantsVersion }: Batch,
    open: OpenRequest | undefined,
    timeoutMs: number,
    deadlineMs: number,
  ): Promise<Body> | undefined {
    const request = open && this.#issuer.attempt(open, false);
    const { clock, coordinator } = this.#executor;
    const target = forwardingTarget(this.#executor, key) ?? treeTarget(this.#executor, key);
    const body = { key, changes, wantsVersion, request };
    if (target === undefined || coordinator.roundTrips.farthestMs === 0)
      return target?.call(CHANGES, body, timeoutMs);
    // A distant target can be slow without having failed. A retry would compete with it, and may find no receipt.
    const reply = target.call(CHANGES, body, Math.max(timeoutMs, deadlineMs - clock.monotonicMs()));
    return endsWithin(clock, timeoutMs, reply).then((hasEnded) => {
      if (hasEnded || !(target.isSuspect || target.replyTimes.isStalled)) return reply;
      throw indefinite('TIMEOUT', `${target.name} did not respond in time`);
    });
  }

  async onChanges(body: RequestOf<typeof CHANGES>): Promise<Body> {
    const { request } = body;
    try {
      const batch = bounded(batchOf(body));
      // This node may see no conflict itself, and its own plain writes would then erase the batches' receipts.
      this.#executor.coordinator.noteContention(this.#executor.keyRef(batch.key));
      return await executeBatch(this.#executor, batch, request && identityOf(request));
    } catch (error) {
      return this.#executor.refusalOf(error);
    }
  }
}

function bounded(batch: Batch): Batch {
  return { ...batch, answerBytesMax: ANSWER_BYTES_MAX };
}

function identityOf(request: RequestId): RetryIdentity {
  return { request, answerBytesMax: ANSWER_BYTES_MAX + ENVELOPE_BYTES };
}
