/**
 * Updates that learn their own outcome. The node acts as a client with request ids (`src/docs/atomic-operations.md`). Its retry
 * changes nothing: it finds the first attempt's receipt, or leaves one that keeps that attempt from running. The result stays
 * on this node, so its size does not matter.
 */

import { definite, KvError, requireKvError } from '../base/errors.ts';
import type { Clock } from '../ports/clock.ts';
import { pause } from '../ports/pause.ts';
import type { Random } from '../ports/random.ts';
import type { AtomicOperation } from '../replication/atomic/operation.ts';
import type { Coordinator } from '../replication/coordinator.ts';
import type { Body } from '../wire/body.ts';
import { type OpenRequest, REFUSALS_MAX, RequestIssuer, stampAbove } from '../wire/request-issuer.ts';
import { stepTermsOf } from './protocol/read-responder.ts';
import type { Registers, StepOptions, Update } from './protocol/registers.ts';

export interface SettledUpdatesParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly coordinator: Coordinator;
  readonly registers: Registers;
}

/** The replies in the receipts of a first attempt and of a retry. */
const APPLIED = Uint8Array.of(1);
const FENCED = Uint8Array.of(0);
const RETRY_PAUSE_MS = 100;

/** As a client would receive it. `applied` says that the first attempt has a receipt. */
type Answer = Body & { readonly refused?: boolean; readonly applied?: boolean };

export class SettledUpdates {
  readonly #parts: SettledUpdatesParts;
  readonly #issuer: RequestIssuer;

  constructor(parts: SettledUpdatesParts) {
    this.#parts = parts;
    this.#issuer = new RequestIssuer(parts.clock, parts.random);
  }

  /**
   * Like {@link Registers.update} for a step that waits for intents.
   * @throws KvError, which is indeterminate only if the key stays unreachable, or plain writes erase its receipts.
   */
  async update<T>(key: Uint8Array, update: Update<T>, options: StepOptions): Promise<T> {
    const { coordinator, registers } = this.#parts;
    let result!: T;
    const apply: AtomicOperation['apply'] = (found, nowMs) => {
      const outcome = update(found, nowMs);
      result = outcome.result;
      return outcome.next;
    };
    for (let refusals = 0; refusals < REFUSALS_MAX; refusals++) {
      const open = this.#issuer.open(key, stampAbove(coordinator.stampClock()));
      const step = { apply, request: this.#issuer.attempt(open, false), replyBytes: () => APPLIED };
      let answer: Answer | undefined;
      try {
        answer = await this.#execute(key, step, options).catch((error) =>
          this.#settle(key, open, requireKvError(error)),
        );
        if (answer.refused !== true) return result;
      } finally {
        this.#issuer.close(open, answer);
      }
    }
    return registers.update(key, update, options);
  }

  /** Resolves if the first attempt has taken effect. @throws KvError */
  async #settle(key: Uint8Array, open: OpenRequest, cause: KvError): Promise<Answer> {
    if (cause.definite) throw cause;
    const { clock, coordinator } = this.#parts;
    const deadlineMs = clock.monotonicMs() + coordinator.roundTrips.requestTimeoutMs;
    const step = {
      apply: () => undefined,
      request: this.#issuer.attempt(open, true),
      replyBytes: () => FENCED,
    };
    do {
      const answer = await this.#execute(key, step, {}).catch(requireKvError);
      if (answer instanceof KvError) await pause(clock, RETRY_PAUSE_MS);
      else if (answer.applied === true) return answer;
      else throw answer.refused === true ? cause : definite(cause.code, cause.message, cause);
    } while (clock.monotonicMs() < deadlineMs);
    throw cause;
  }

  #execute(
    key: Uint8Array,
    step: Pick<AtomicOperation, 'apply' | 'request' | 'replyBytes'>,
    options: StepOptions,
  ): Promise<Answer> {
    const { coordinator, registers } = this.#parts;
    const { timeoutMs = 0, wantsFoundVersion = false } = options;
    return new Promise((resolve, reject) => {
      const operation: AtomicOperation = {
        ...step,
        terms: stepTermsOf(options),
        wantsFoundVersion,
        onDone: ({ time, node }, fast) => resolve({ version: [time, node], fast }),
        onDuplicate: (reply) => resolve({ applied: reply[0] === APPLIED[0] }),
        onRefused: () => resolve({ refused: true }),
        onError: (code, message, isDefinite) => reject(new KvError(code, message, { definite: isDefinite })),
      };
      coordinator.executeAtomic(registers.keyRef(key), operation, timeoutMs);
    });
  }
}
