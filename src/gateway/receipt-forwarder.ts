/** Both ends of CHANGES from feature level 2 on. The sender acts as a client: it gives each batch a request id, and follows the same rules. */
import { indefinite, KvError } from '../base/errors.js';
import type { Random } from '../ports/random.js';
import { arrayField, type Body } from '../wire/body.js';
import { CHANGES } from '../wire/message-type.js';
import { parseRequestId, requestIdField } from '../wire/request-id.js';
import { type OpenRequest, REFUSALS_MAX, RequestIssuer, stampAbove } from '../wire/request-issuer.js';
import { type ChangeHost, refusalOf } from './change-request.js';
import {
  BATCH_ANSWERS_BYTES_MAX,
  executeBatch,
  FORWARD_TIMEOUT_MS,
  type ForwardedBatch,
  type Forwarder,
  forwardingTarget,
  parseBatch,
} from './forwarded-batch.js';

export class ReceiptForwarder implements Forwarder {
  readonly #host: ChangeHost;
  readonly #issuer: RequestIssuer;

  constructor(host: ChangeHost, random: Random) {
    this.#host = host;
    this.#issuer = new RequestIssuer(host.clock, random);
  }

  async forward(batch: ForwardedBatch): Promise<readonly unknown[] | undefined> {
    for (let refusals = 0; refusals <= REFUSALS_MAX; refusals++) {
      const clock = refusals < REFUSALS_MAX ? this.#host.coordinator.stampClock() : undefined;
      const request = clock && this.#issuer.open(batch.key, stampAbove(clock));
      let reply: Body | undefined;
      try {
        reply = await this.#send(batch, request);
        if (reply?.refused !== true) return reply && answersOf(reply, batch);
      } catch (error) {
        if (error instanceof KvError && error.definite) return undefined;
        if (request === undefined) throw error;
        const retry = this.#issuer.attempt(request, true);
        return await batch.retryHere({ request: retry, answerBytesMax: BATCH_ANSWERS_BYTES_MAX });
      } finally {
        if (request !== undefined) this.#issuer.close(request, reply);
      }
    }
    return undefined;
  }

  /** Undefined if the key no longer has a forwarding target. */
  #send(
    { key, changes, timeoutMs }: ForwardedBatch,
    open: OpenRequest | undefined,
  ): Promise<Body> | undefined {
    const request = open && requestIdField(this.#issuer.attempt(open, false));
    return forwardingTarget(this.#host, key)?.call(CHANGES, { key, changes, request }, timeoutMs);
  }

  /** Executes a batch that another node has forwarded. */
  async onChanges(body: Body): Promise<Body> {
    const { key, changes } = parseBatch(body);
    const request = parseRequestId(body);
    const identity = request && { request, answerBytesMax: BATCH_ANSWERS_BYTES_MAX };
    try {
      return await executeBatch(this.#host, key, changes, { budgetMs: FORWARD_TIMEOUT_MS, identity });
    } catch (error) {
      return refusalOf(error, this.#host);
    }
  }
}

function answersOf(reply: Body, { changes }: ForwardedBatch): readonly unknown[] {
  const answers = arrayField(reply, 'answers');
  if (answers?.length === changes.length) return answers;
  throw indefinite('PROTOCOL', 'the reply to forwarded operations is malformed');
}
