/**
 * Detects a slow disk from the times of committed batches (`src/docs/storage.md`). Only the status uses the result.
 *
 * A batch's time includes the transfer of its bytes, and waits for the event loop. A batch that these can explain counts neither way.
 */

const SLOW_WRITE_MS = 100;
const SLOW_SYNC_MS = 500;
/** A disk that transfers 10 MB a second is not slow. */
const BYTES_PER_MS = 10_000;
/** A batch takes up to this many turns of the event loop. */
const TURNS = 3;
/** A tick samples the lag at one instant, so a peak fades over several ticks. */
const LAG_DECAY = 0.8;

/** The disk is slow once slow batches outnumber fast ones by this many, and have been ahead for this long. */
const EXCESS_MIN = 3;
const LASTING_MS = 5000;
/** Bounds the number of fast batches that end the warning. */
const EXCESS_MAX = 8;
const FORGET_MS = 60_000;

/** The recent slow batches of one kind. */
class SlowBatches {
  readonly #slowMs: number;
  #excess = 0;
  #firstAtMs = 0;
  #lastAtMs = 0;
  #averageMs = 0;

  constructor(slowMs: number) {
    this.#slowMs = slowMs;
  }

  record(nowMs: number, elapsedMs: number, explainedMs: number): void {
    if (elapsedMs < this.#slowMs && this.#excess > 0) this.#excess--;
    if (elapsedMs < this.#slowMs + explainedMs) return;
    if (this.#excess === 0 || nowMs - elapsedMs - this.#lastAtMs > FORGET_MS) {
      this.#excess = 0;
      this.#firstAtMs = nowMs;
    }
    this.#excess = Math.min(this.#excess + 1, EXCESS_MAX);
    this.#averageMs += (elapsedMs - this.#averageMs) / this.#excess;
    this.#lastAtMs = nowMs;
  }

  /** Their average time; 0 unless they show a slow disk. */
  reportedMs(nowMs: number): number {
    const isLasting = this.#excess >= EXCESS_MIN && this.#lastAtMs - this.#firstAtMs >= LASTING_MS;
    return isLasting && nowMs - this.#lastAtMs <= FORGET_MS ? Math.round(this.#averageMs) : 0;
  }
}

export class DiskLatency {
  readonly #writes = new SlowBatches(SLOW_WRITE_MS);
  readonly #syncs = new SlowBatches(SLOW_SYNC_MS);
  #unsyncedBytes = 0;
  #lagMs = 0;

  /** Called at every heartbeat interval, with how late the tick fired. */
  onLag(lagMs: number): void {
    this.#lagMs = Math.max(lagMs, this.#lagMs * LAG_DECAY);
  }

  onBatch(nowMs: number, elapsedMs: number, bytes: number, isSynced: boolean): void {
    this.#unsyncedBytes += bytes;
    const transferMs = (isSynced ? this.#unsyncedBytes : bytes) / BYTES_PER_MS;
    (isSynced ? this.#syncs : this.#writes).record(nowMs, elapsedMs, transferMs + TURNS * this.#lagMs);
    if (isSynced) this.#unsyncedBytes = 0;
  }

  status(nowMs: number): { slowWriteMs: number; slowSyncMs: number } {
    return { slowWriteMs: this.#writes.reportedMs(nowMs), slowSyncMs: this.#syncs.reportedMs(nowMs) };
  }
}
