/**
 * Gets one renewal confirmed before its deadline, by whichever node can.
 *
 * A node that is partitioned from its peers still responds to the client, so the dispatcher's failover never leaves it.
 * Renewals are idempotent, so they are hedged instead: an attempt that is overdue stays in flight, and a further one goes to
 * another node. The first reply counts, so a cluster that is merely slow loses no time.
 */
import { asKvError, type KvError } from '../../base/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Random } from '../../ports/random.ts';
import type { Version } from '../../version/version.ts';
import type { Dispatcher } from '../dispatcher.ts';
import type { LeaseSettings } from '../options/lease-options.ts';
import { type Renewal, renewRequest } from '../requests/atomic-requests.ts';
import type { Pauses } from '../timing/pauses.ts';
import type { ClientNode } from '../transport/client-node.ts';
import type { Request } from '../transport/request.ts';
import { retryDelayMs } from '../transport/retry.ts';

/** How many nodes get a turn before the deadline, if none replies. */
const TURNS = 4;
/** A turn across regions lasts this many round trips, unless that leaves no time for a second one. */
const TURN_ROUND_TRIPS = 4;

export interface RenewalPorts {
  readonly dispatcher: Dispatcher;
  readonly clock: Clock;
  readonly pauses: Pauses;
  readonly random: Random;
}

export interface RenewalCall {
  readonly key: Uint8Array;
  readonly version: Version;
  readonly settings: LeaseSettings;
  /** No attempt starts after this time (monotonic). */
  readonly deadlineMs: number;
  readonly signal: AbortSignal;
  /** Called for each failed attempt. */
  readonly onError: (error: KvError) => void;
}

export interface RenewalReply {
  readonly outcome: Renewal;
  /** When the attempt that got the reply was started (monotonic). */
  readonly sentMs: number;
}

export class Renewals {
  readonly #ports: RenewalPorts;
  /** When each node last replied to a renewal, and when that one was sent (monotonic). */
  readonly #lastReplies = new WeakMap<ClientNode, { readonly atMs: number; readonly sentAtMs: number }>();
  #inFlight = 0;

  constructor(ports: RenewalPorts) {
    this.#ports = ports;
  }

  /** Resolves with the first reply, or with undefined after the signal or the deadline. */
  async run(call: RenewalCall): Promise<RenewalReply | undefined> {
    const { dispatcher, clock, pauses, random } = this.#ports;
    const { key, version, settings, deadlineMs } = call;
    const leftMs = deadlineMs - clock.monotonicMs();
    const turnMs = Math.min(leftMs / 2, dispatcher.timeouts.waitMs(leftMs / TURNS, TURN_ROUND_TRIPS));
    const tried = new Set<ClientNode>();
    const ended = new AbortController();
    const { signal } = ended;
    let turn: AbortController | undefined;
    let reply: RenewalReply | undefined;
    const end = (): void => {
      // Without a reason, each abort would build an exception with a stack trace.
      ended.abort(null);
      turn?.abort(null);
    };
    if (call.signal.aborted) return undefined;
    call.signal.addEventListener('abort', end);
    for (let failures = 0; !signal.aborted && clock.monotonicMs() < deadlineMs;) {
      const ownTurn = new AbortController();
      turn = ownTurn;
      const target = { key, options: { ...settings, signal }, timeoutMs: dispatcher.timeouts.requestMs };
      const request = renewRequest(target, version);
      request.tried = tried;
      // A failover would abandon the attempt.
      request.isSingleAttempt = true;
      this.#send(request).then(
        (received) => {
          reply ??= received;
          end();
        },
        (error: unknown) => {
          if (!signal.aborted) call.onError(asKvError(error));
          ownTurn.abort(null);
        },
      );
      await this.#untilOverdue(request, turnMs, ownTurn.signal);
      if (ownTurn.signal.aborted && !signal.aborted)
        await pauses.wait(Math.min(turnMs, retryDelayMs(++failures, random)), signal);
    }
    call.signal.removeEventListener('abort', end);
    end();
    return reply;
  }

  /** Renewals bypass the in-flight limits, which requests to a failed node may have exhausted. */
  async #send(request: Request): Promise<RenewalReply> {
    const { dispatcher, clock } = this.#ports;
    const sentMs = clock.monotonicMs();
    request.background = this.#inFlight++ < dispatcher.spareRequests;
    try {
      const outcome = (await dispatcher.run(request)) as Renewal;
      // A completed request's `avoid` is the node of its last attempt.
      this.#lastReplies.set(request.avoid!, { atMs: clock.monotonicMs(), sentAtMs: request.sentAtMs });
      return { outcome, sentMs };
    } finally {
      this.#inFlight--;
    }
  }

  /** A turn is extended while the node keeps confirming earlier renewals. Duplicates would only add to that backlog. */
  async #untilOverdue(request: Request, turnMs: number, signal: AbortSignal): Promise<void> {
    const { clock, pauses } = this.#ports;
    for (let waitMs = turnMs; waitMs > 0 && !signal.aborted;) {
      await pauses.wait(waitMs, signal);
      const last = request.connection && this.#lastReplies.get(request.connection.node);
      if (last === undefined || last.sentAtMs > request.sentAtMs) return;
      waitMs = last.atMs + turnMs - clock.monotonicMs();
    }
  }
}
