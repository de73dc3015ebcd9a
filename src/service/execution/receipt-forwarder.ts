/** Both ends of CHANGES. The sender acts as a client: it gives each batch a request id, and follows the same rules. */

import { indefinite, KvError } from '../../base/errors.ts';
import { within } from '../../ports/pause.ts';
import type { Random } from '../../ports/random.ts';
import { hasGivenUp } from '../../replication/atomic/operation.ts';
import { isResponsive, type RemotePeer } from '../../replication/peer.ts';
import type { Inquiries, SentRequest } from '../../transactions/forwarding/inquiries.ts';
import type { Body } from '../../wire/body.ts';
import type { RequestOf } from '../../wire/peer-rpc.ts';
import type { RequestId } from '../../wire/request-id.ts';
import { type OpenRequest, REFUSALS_MAX, RequestIssuer, stampAbove } from '../../wire/request-issuer.ts';
import type { Executor, RetryIdentity } from './executor.ts';
import {
  ANSWER_BYTES_MAX,
  batchOf,
  CHANGES,
  executeBatch,
  type ForwardedBatch,
  forwardingTarget,
  retryBatch,
  treeTarget,
} from './forwarded-batch.ts';

/** Room for the map around the answers. */
const ENVELOPE_BYTES = 32;
/** How often the target is checked within the timeout. The first check sends a probe, and a later one finds it unanswered. */
const CHECKS = 4;

export class ReceiptForwarder {
  readonly #executor: Executor;
  readonly #issuer: RequestIssuer;
  readonly #inquiries: Inquiries;

  constructor(executor: Executor, random: Random, inquiries: Inquiries) {
    this.#executor = executor;
    this.#issuer = new RequestIssuer(executor.clock, random);
    this.#inquiries = inquiries;
  }

  /**
   * @param timeoutMs for the target's reply.
   * @param deadlineMs for the retry on this node, should that reply not arrive (monotonic).
   * @returns the reply, whose `answers` each have a `version`; undefined if the batch has definitely not run.
   * @throws KvError
   */
  async forward(batch: ForwardedBatch, timeoutMs: number, deadlineMs: number): Promise<Body | undefined> {
    const { key, changes, wantsVersion } = batch;
    const executor = this.#executor;
    for (let refusals = 0; refusals <= REFUSALS_MAX; refusals++) {
      const target = forwardingTarget(executor, key) ?? treeTarget(executor, key);
      if (target === undefined) return undefined;
      const opening = this.#inquiries.open(target)?.then(() => true);
      if (opening !== undefined && !(await within(executor.clock, timeoutMs / 2, opening))) return undefined;
      const clock = refusals < REFUSALS_MAX ? executor.coordinator.stampClock() : undefined;
      const request = clock && this.#issuer.open(key, stampAbove(clock));
      const body = { key, changes, wantsVersion, request: request && this.#issuer.attempt(request, false) };
      const sent = this.#inquiries.send(target, CHANGES, body, this.#replyTimeoutMs(timeoutMs, deadlineMs));
      let reply: Body | undefined;
      try {
        reply = await this.#whileResponsive(sent.reply, target, timeoutMs / CHECKS, deadlineMs);
        if (reply.refused !== true) return reply;
      } catch (error) {
        if (isDefinite(error)) return undefined;
        if (request === undefined) return await inquire(sent, error);
        return await this.#retry(batch, request, sent, deadlineMs);
      } finally {
        sent.close();
        if (request !== undefined) this.#issuer.close(request, reply);
      }
    }
    return undefined;
  }

  /** A distant target can be slow without having failed. A retry would compete with it. */
  #replyTimeoutMs(timeoutMs: number, deadlineMs: number): number {
    const { clock, coordinator } = this.#executor;
    const isDistant = coordinator.roundTrips.farthestMs > 0;
    return isDistant ? Math.max(timeoutMs, deadlineMs - clock.monotonicMs()) : timeoutMs;
  }

  /** @throws KvError as soon as the target stops answering. */
  async #whileResponsive(
    reply: Promise<Body>,
    target: RemotePeer,
    intervalMs: number,
    deadlineMs: number,
  ): Promise<Body> {
    const { clock } = this.#executor;
    while (clock.monotonicMs() + intervalMs < deadlineMs && !(await within(clock, intervalMs, reply))) {
      if (!isResponsive(target)) throw indefinite('TIMEOUT', `${target.name} did not respond in time`);
      void this.#inquiries.members.isAnswering(target);
    }
    return reply;
  }

  async #retry(
    batch: ForwardedBatch,
    request: OpenRequest,
    sent: SentRequest<Body>,
    deadlineMs: number,
  ): Promise<Body | undefined> {
    const identity = identityOf(this.#issuer.attempt(request, true));
    try {
      return await retryBatch(this.#executor, bounded(batch), identity, deadlineMs);
    } catch (error) {
      if (error instanceof KvError && hasGivenUp(error.cause)) return undefined;
      // The first attempt's outcome is the batch's only if the retry has had no effect.
      if (error instanceof KvError && isDefinite(error.cause)) return inquire(sent, error);
      throw error;
    }
  }

  /** Executes a batch that a peer has forwarded. */
  onChanges(body: RequestOf<typeof CHANGES>, sender: string): Promise<Body> {
    return this.#inquiries.serve(sender, CHANGES, body.ticket, () => this.#execute(body));
  }

  async #execute(body: RequestOf<typeof CHANGES>): Promise<Body> {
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

/** @returns undefined if the batch has not run, and never will. @throws `doubt` if the target cannot tell. */
async function inquire(sent: SentRequest<Body>, doubt: unknown): Promise<Body | undefined> {
  const reply = await sent.inquire();
  if (reply === 'unknown') throw doubt;
  return reply === 'never' || reply.refused === true ? undefined : reply;
}

function isDefinite(error: unknown): boolean {
  return error instanceof KvError && error.definite;
}

function bounded(batch: ForwardedBatch): ForwardedBatch {
  return { ...batch, answerBytesMax: ANSWER_BYTES_MAX };
}

function identityOf(request: RequestId): RetryIdentity {
  return { request, answerBytesMax: ANSWER_BYTES_MAX + ENVELOPE_BYTES };
}
