/** Bounds how long claims that follow each other keep tombstone GC waiting. */

/** GC waits at most this long, until there has been no claim for a while. */
const DEFERRAL_MS_MAX = 300_000;
const GAP_MS = 30_000;

export class Deferral {
  #firstMs = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  /** Call it when GC meets a claim. @returns whether GC should wait. */
  extend(nowMs: number): boolean {
    if (nowMs - this.#lastMs > GAP_MS) this.#firstMs = nowMs;
    this.#lastMs = nowMs;
    return nowMs - this.#firstMs < DEFERRAL_MS_MAX;
  }
}
