/**
 * The values that a key may have. Requests on a key never overlap, so that is the last one seen, or the result of a write whose outcome
 * is unknown. Values are integers: each set writes a new multiple of {@link STRIDE}, and 0 stands for an absent key.
 */
export const STRIDE = 1000;

export class Register {
  current = 0;
  /** When {@link current} last changed. */
  changedMs = 0;
  readonly #written = new Set([0]);
  readonly #inDoubt = new Set<number>();
  #increments = 0;
  #incrementsInDoubt = 0;

  /** Whether a read may return this value if nothing is lost. */
  allows(value: number): boolean {
    return [this.current, ...this.#inDoubt].some(
      (base) => value >= base && value <= base + this.#incrementsInDoubt,
    );
  }

  /** Whether any subset of the writes can produce this value. No loss excuses another one. */
  canHaveHeld(value: number): boolean {
    const increments = value % STRIDE;
    return this.#written.has(value - increments) && increments <= this.#increments;
  }

  onSeen(value: number, nowMs: number): void {
    if (value !== this.current) this.changedMs = nowMs;
    this.current = value;
  }

  /** A set, or a delete for 0. */
  onWrite(value: number, outcome: 'done' | 'in doubt', nowMs: number): void {
    this.#written.add(value);
    if (outcome === 'done') this.onSeen(value, nowMs);
    else this.#inDoubt.add(value);
  }

  /** @param result undefined if the outcome is unknown. */
  onIncrement(result: number | undefined, nowMs: number): void {
    this.#increments++;
    if (result === undefined) this.#incrementsInDoubt++;
    else this.onSeen(result, nowMs);
  }
}
