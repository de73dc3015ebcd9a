/**
 * Flow control for hinted handoff, on the target's side.
 *
 * When a node comes back, all its hint holders want to send at once. The target grants credit instead: each holder that
 * asked recently gets a share of the capacity that the target's own load leaves. This bounds the hints in flight
 * regardless of the backlog, and gives client requests priority.
 */
import { assert } from '../../base/errors.ts';
import type { Clock } from '../../ports/clock.ts';

/** Unused credit, over all holders. */
export const CREDIT_TOTAL = 1024;
/** A grant expires after this time, and its holder no longer counts towards the shares. */
export const CREDIT_MS = 3000;
/** No credit is granted while this many operations are queued for the log or, as hints, wait for the scheduler. */
const QUEUED_MAX = 4000;

export interface HintLoad {
  /** Whether the node accepts no writes, because its storage has failed. */
  readonly isClosed: boolean;
  readonly queuedOperations: number;
}

interface Grant {
  left: number;
  untilMs: number;
}

export class HintCredit {
  readonly #clock: Clock;
  readonly #load: () => HintLoad;
  readonly #grants = new Map<string, Grant>();
  /** Hints that have arrived and wait for their turn. */
  #waiting = 0;

  constructor(clock: Clock, load: () => HintLoad) {
    this.#clock = clock;
    this.#load = load;
  }

  /** The number of holders that asked for credit recently. */
  get holders(): number {
    this.#expireGrants();
    return this.#grants.size;
  }

  /** Credit that is granted but unused. */
  get granted(): number {
    this.#expireGrants();
    let sum = 0;
    for (const { left } of this.#grants.values()) sum += left;
    return sum;
  }

  /** Handles an offer of `count` hints. @returns how many the holder may send; 0 means retry later. */
  grant(holder: string, count: number): number {
    this.#expireGrants();
    this.#grants.delete(holder);
    const others = this.granted;
    const share = Math.ceil(CREDIT_TOTAL / (this.#grants.size + 1));
    const left = Math.max(0, Math.min(count, share, CREDIT_TOTAL - others, this.#capacity()));
    assert(others + left <= CREDIT_TOTAL, 'hint holders together get no more than the total credit');
    // Record even an empty grant, so that later grants leave this holder a share.
    this.#grants.set(holder, { left, untilMs: this.#clock.monotonicMs() + CREDIT_MS });
    return left;
  }

  /** Charges received hints to the holder's grant; {@link onTaken} must follow. @returns false if they exceed it. */
  use(holder: string, count: number): boolean {
    this.#expireGrants();
    const grant = this.#grants.get(holder);
    if (grant === undefined || grant.left < count) return false;
    grant.left -= count;
    this.#waiting += count;
    return true;
  }

  /** Received hints no longer wait: they are applied now, or discarded. */
  onTaken(count: number): void {
    this.#waiting -= count;
  }

  #capacity(): number {
    const { isClosed, queuedOperations } = this.#load();
    if (isClosed) return 0;
    return Math.floor(CREDIT_TOTAL * (1 - (queuedOperations + this.#waiting) / QUEUED_MAX));
  }

  #expireGrants(): void {
    const now = this.#clock.monotonicMs();
    for (const [holder, { untilMs }] of this.#grants) if (untilMs <= now) this.#grants.delete(holder);
  }
}
