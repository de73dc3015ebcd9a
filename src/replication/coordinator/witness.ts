/**
 * Relates the instants of one caller's reads. A comparison that confirms a read proves the key's state at the instant of the peer's step
 * (`src/docs/quorums.md`). Reads with the same step are therefore a snapshot, and the steps of one peer follow each other.
 */

/** A peer's confirmation of one comparison. */
export interface Step {
  /** Compared by identity. */
  readonly peer: object;
  /** Grows in the order of the peer's steps. */
  readonly number: number;
}

export class Witness {
  /** The peer that the reads ask, while it suits their keys. The coordinator chooses it, and the caller clears it. */
  peer: object | undefined;
  /** Set by the caller: the next read goes into a comparison that has room for this many. */
  room = 1;
  /** Set by the coordinator just before a result. */
  step: Step | undefined;

  /** Call it first for each result. @returns undefined unless a comparison has confirmed that read. */
  takeStep(): Step | undefined {
    const { step } = this;
    this.step = undefined;
    return step;
  }
}

/** Whether the step `later` is known not to precede `earlier`. */
export function isInOrder(earlier: Step | undefined, later: Step | undefined): boolean {
  return earlier !== undefined && later?.peer === earlier.peer && later.number >= earlier.number;
}
