/**
 * Decides when a run may end after the operator's request. One complete round that began after the request is enough if the
 * writers have stopped. The waits only serve to notice a writer that has not.
 */
import type { Round } from './rounds.js';

export type Verdict = 'done' | 'wait' | 'still changing' | 'give up';

/** The source must show no change for this long after the last writes were copied, and for longer once it has shown one. */
const QUIET_MS = 1000;
const QUIET_AFTER_CHANGE_MS = 5000;

export class CutOver {
  readonly requestedAtMs: number;
  readonly #timeoutMs: number;
  #quietUntilMs = 0;
  #hasCopiedLastWrites = false;
  /** A comparison of all keys takes as long as it takes, so the timeout counts from the first obstacle after it. */
  #blockedSinceMs: number | undefined;

  constructor(requestedAtMs: number, timeoutMs: number) {
    this.requestedAtMs = requestedAtMs;
    this.#timeoutMs = timeoutMs;
  }

  /** The round must have begun after the request. */
  onRound(round: Round & { readonly isPassRunning: boolean }, startedMs: number, nowMs: number): Verdict {
    const isStillChanging = round.changed.length > 0 && this.#hasCopiedLastWrites;
    // These rounds may copy a change without counting it, so they do not show that the source is quiet.
    if (!this.#hasCopiedLastWrites || !round.isComplete || round.hasFailures)
      this.#quietUntilMs = Math.max(this.#quietUntilMs, nowMs + QUIET_MS);
    this.#hasCopiedLastWrites = true;
    if (isStillChanging) this.#quietUntilMs = nowMs + QUIET_AFTER_CHANGE_MS;
    if (round.isPassRunning) this.#blockedSinceMs = undefined;
    else if ((isStillChanging || round.hasFailures || !round.isComplete) && this.isOverdue(nowMs))
      return 'give up';
    if (isStillChanging) return 'still changing';
    return startedMs >= this.#quietUntilMs ? 'done' : 'wait';
  }

  /** Records an obstacle, and returns whether they have lasted for the timeout. */
  isOverdue(nowMs: number): boolean {
    this.#blockedSinceMs ??= nowMs;
    return nowMs - this.#blockedSinceMs >= this.#timeoutMs;
  }
}
