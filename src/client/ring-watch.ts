/**
 * Refreshes the client's copy of the ring about every ten seconds while the client is in use, and sooner if it appears
 * stale. There is no timer, so an idle client sends nothing. A stale ring costs an extra hop but never a wrong result,
 * because any node can coordinate any key.
 */
import { majority } from '../membership/config/cluster-config.ts';
import type { Clock } from '../ports/clock.ts';
import type { Random } from '../ports/random.ts';
import { RING_RPC } from '../wire/requests/admin.ts';
import type { Dispatcher, RingObserver } from './dispatcher.ts';
import type { OperationOptions } from './options/options.ts';
import { bodyRequest } from './requests/operations.ts';
import { type RingReply, ringOf } from './requests/views.ts';
import type { NodePool } from './transport/node-pool.ts';

const REFRESH_MS = 10_000;
/** The minimum time between refreshes, since signs of a stale ring arrive in bursts. */
const REFRESH_MS_MIN = 250;

export class RingWatch implements RingObserver {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #timeoutMs: number;
  #dispatcher!: Dispatcher;
  #pool!: NodePool;
  #dueMs = Number.POSITIVE_INFINITY;
  #fetchedMs = Number.NEGATIVE_INFINITY;
  #isRefreshing = false;

  constructor(clock: Clock, random: Random, timeoutMs: number) {
    this.#clock = clock;
    this.#random = random;
    this.#timeoutMs = timeoutMs;
  }

  /** Completes construction. */
  attach(dispatcher: Dispatcher, pool: NodePool): void {
    this.#dispatcher = dispatcher;
    this.#pool = pool;
  }

  /** Fetches the ring now. Rejects like any other operation. */
  async fetch(options: OperationOptions = {}, isBackground = false): Promise<RingReply> {
    const request = bodyRequest({ rpc: RING_RPC, body: {}, result: ringOf }, options, this.#timeoutMs);
    request.background = isBackground;
    // The nearest node may be cut off, and unaware of changes.
    request.ignoresDistance = isBackground;
    this.#fetchedMs = this.#clock.monotonicMs();
    const reply = (await this.#dispatcher.run(request)) as RingReply;
    this.#adopt(reply);
    this.#dueMs = this.#clock.monotonicMs() + REFRESH_MS * (0.75 + this.#random.next() / 2);
    return reply;
  }

  onUse(nowMs: number): void {
    if (nowMs >= this.#dueMs && !this.#isRefreshing) this.#refresh();
  }

  onRingStale(nowMs: number, inUse: boolean): void {
    // The initial fetch has not completed yet.
    if (this.#pool.config === undefined) return;
    this.#dueMs = Math.min(this.#dueMs, Math.max(nowMs, this.#fetchedMs + REFRESH_MS_MIN));
    if (inUse) this.onUse(nowMs);
  }

  #adopt({ config, live, failed, roundTripMs: reportedMs }: RingReply): void {
    const { timeouts } = this.#dispatcher;
    // A node that is cut off no longer measures the distant members.
    const isCutOff = live.length < majority(config.members.length);
    const roundTripMs = isCutOff ? Math.max(reportedMs, timeouts.roundTripMs) : reportedMs;
    if (this.#pool.adopt(config, live, roundTripMs > 0, failed)) timeouts.adopt(roundTripMs);
  }

  #refresh(): void {
    this.#isRefreshing = true;
    // A failed refresh is ignored: user operations report the outage, and the next one triggers another refresh.
    this.#dueMs = this.#clock.monotonicMs() + REFRESH_MS_MIN;
    const done = () => {
      this.#isRefreshing = false;
    };
    this.fetch({}, true).then(done, done);
  }
}
