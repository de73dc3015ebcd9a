/**
 * Decides when a run may end after the operator's request. One complete round that began after the request is enough if the
 * writers have stopped. The waits only serve to notice a writer that has not.
 */
import type { Round } from './rounds.ts';

export type Verdict = 'done' | 'wait' | 'still changing' | 'give up';

/** The source must show no change for this long after the last writes were copied, and for longer once it has shown one. */
const QUIET_MS = 1000;
const QUIET_AFTER_CHANGE_MS = 5000;

export class CutOver {
  readonly requestedAtMs: number;
  readonly #timeoutMs: number;
  #quietUntilMs = 0;
  #hasCopiedLastWrites = false;
  #wasPassRunning = false;
  /** A comparison of all keys takes as long as it takes, so the timeout starts again when one is complete. */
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
    if (this.#wasPassRunning && !round.isPassRunning) this.#blockedSinceMs = undefined;
    this.#wasPassRunning = round.isPassRunning;
    const isBlocked = isStillChanging || round.hasFailures || !round.isComplete;
    if (isBlocked && !round.isPassRunning && this.isOverdue(nowMs)) return 'give up';
    if (isStillChanging) return 'still changing';
    return startedMs >= this.#quietUntilMs ? 'done' : 'wait';
  }

  /** Records an obstacle, and returns whether they have lasted for the timeout. */
  isOverdue(nowMs: number): boolean {
    this.#blockedSinceMs ??= nowMs;
    return nowMs - this.#blockedSinceMs >= this.#timeoutMs;
  }
}
