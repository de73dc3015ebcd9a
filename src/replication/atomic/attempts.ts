/**
 * The attempts of one batch: when the next may start, and whether their conflicts mark the key as *contended*. Operations on
 * such a key are forwarded to one node. Reused with the pooled proposer.
 */
import { COUNTER_LIMIT, type Version } from '../../version/version.ts';
import type { Request, RequestContext } from '../coordinator/request.ts';
import type { AtomicBatch } from './batch.ts';
import type { FastPath } from './fast-path.ts';

/** Attempts that are retried without backoff. */
const IMMEDIATE_RETRIES = 3;
const BACKOFF_MS_MAX = 64;
const BACKOFF_ROUND_TRIPS = 1;
/** A base that another proposer wrote this recently counts as contention. Slow rounds widen the window. */
const CONTENTION_MS = 50;

export class Attempts {
  count = 0;
  /** Monotonic. */
  backoffUntilMs = 0;
  /** A minority may hold an earlier, dead proposal, and a read with R = 1 may have returned it. No error is definite then. */
  mayHaveBeenSeen = false;
  #hasNotedConflict = false;
  readonly #request: Request;
  readonly #context: RequestContext;
  readonly #fastPath: FastPath;

  constructor(request: Request, context: RequestContext, fastPath: FastPath) {
    this.#request = request;
    this.#context = context;
    this.#fastPath = fastPath;
  }

  reset(): void {
    this.count = this.backoffUntilMs = 0;
    this.mayHaveBeenSeen = this.#hasNotedConflict = false;
  }

  /** Proposers that take turns reject no ballot, so the author and age of the base also reveal a conflict. */
  onBase({ time, node }: Version): void {
    const { clock, hybridClock } = this.#context;
    // The window grows by three times this batch's duration. A version time has COUNTER_LIMIT ticks per millisecond.
    const windowMs = CONTENTION_MS + 3 * (clock.monotonicMs() - this.#request.startMs);
    const isRecent = hybridClock.current() - time < windowMs * COUNTER_LIMIT;
    if (isRecent && this.#fastPath.isFromOtherProposer(node)) this.onConflict();
  }

  /** The immediate retries of a batch count as one conflict. */
  onConflict(): void {
    if (!this.#hasNotedConflict) this.#context.contended.note(this.#request.key);
    this.#hasNotedConflict = true;
  }

  /** An attempt has lost. */
  onLost(batch: AtomicBatch): void {
    const { contended, counters } = this.#context;
    const { key } = this.#request;
    counters.resends++;
    // A proposer that keeps losing never finishes a batch, so counting once per batch would never detect its starvation.
    if (this.count > IMMEDIATE_RETRIES) contended.note(key);
    this.reroute(batch);
  }

  /** On a contended key, the operations that can be forwarded leave the batch. Call it only while no attempt is in flight. */
  reroute(batch: AtomicBatch): void {
    const { key } = this.#request;
    if (!this.mayHaveBeenSeen && this.#context.contended.has(key)) batch.reroute(key.key());
  }

  /** Starts a jittered exponential backoff. @returns false if the next attempt may start at once instead. */
  backOff(): boolean {
    if (this.count <= IMMEDIATE_RETRIES) return false;
    const { clock, random, roundTrips } = this.#context;
    const longestMs = roundTrips.waitMs(Math.min(BACKOFF_MS_MAX, 2 ** this.count), BACKOFF_ROUND_TRIPS);
    this.backoffUntilMs = clock.monotonicMs() + (random.u32() / 2 ** 32) * longestMs;
    return true;
  }
}
