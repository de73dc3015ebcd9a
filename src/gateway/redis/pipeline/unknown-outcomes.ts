/**
 * Tracks the commands of one connection that failed with an indeterminate outcome ("it may have happened"). Such a
 * command can still take effect at any time, so every command that must follow it, directly or transitively, is
 * aborted.
 *
 * This applies to requests that arrive before the error is sent. The client may have seen the error before it sent a
 * later request, so the connection is usable again from then on.
 */
import { precedesAll, type Step } from './pipeline-rule.ts';

export interface UnknownOutcome {
  /** The offset of the failed command. Errors are sent in this order. */
  readonly startOffset: number;
  /** Requests that start before this offset are affected. Infinite until the error is sent. */
  untilOffset: number;
}

export class UnknownOutcomes {
  /**
   * The longest-lasting cause for, respectively, commands that follow all others, every command, and commands on a key.
   */
  #latest: UnknownOutcome | undefined;
  #forAll: UnknownOutcome | undefined;
  readonly #byKey = new Map<string, UnknownOutcome>();

  /** Notes that the outcome of `step` is indeterminate. The caller sets `untilOffset` of the result when it sends the error. */
  begin(step: Step): UnknownOutcome {
    const outcome = { startOffset: step.startOffset, untilOffset: Number.POSITIVE_INFINITY };
    this.add(step, outcome);
    return outcome;
  }

  /** Commands that must follow `step` are affected by `cause`: its own outcome, or the one for which it was aborted. */
  add(step: Step, cause: UnknownOutcome): void {
    this.#latest = later(this.#latest, cause);
    if (precedesAll(step.role)) this.#forAll = later(this.#forAll, cause);
    if (!step.hasKey) return;
    const key = keyOf(step);
    const longest = later(this.#byKey.get(key), cause);
    this.#byKey.delete(key);
    this.#byKey.set(key, longest);
  }

  /** The indeterminate outcome that `step` would have to follow, if any. Steps must be passed in the order of their requests. */
  before(step: Step, followsAll: boolean): UnknownOutcome | undefined {
    if (this.#latest === undefined) return undefined;
    this.#expire(step.startOffset);
    if (followsAll) return this.#latest;
    const onKey = this.onKeyOf(step);
    return onKey === undefined ? this.#forAll : later(this.#forAll, onKey);
  }

  onKeyOf(step: Step): UnknownOutcome | undefined {
    if (this.#byKey.size === 0 || !step.hasKey) return undefined;
    return unexpired(this.#byKey.get(keyOf(step)), step.startOffset);
  }

  #expire(offset: number): void {
    this.#latest = unexpired(this.#latest, offset);
    this.#forAll = unexpired(this.#forAll, offset);
    for (const [key, { untilOffset }] of this.#byKey) {
      if (offset < untilOffset) break;
      this.#byKey.delete(key);
    }
  }
}

function unexpired(cause: UnknownOutcome | undefined, offset: number): UnknownOutcome | undefined {
  return cause !== undefined && offset < cause.untilOffset ? cause : undefined;
}

function later(a: UnknownOutcome | undefined, b: UnknownOutcome): UnknownOutcome {
  return a !== undefined && a.startOffset > b.startOffset ? a : b;
}

function keyOf({ key }: Step): string {
  return `${key.hashHi} ${key.hashLo}`;
}
