/**
 * Hands out transaction ids. A *lane* is the key of a transaction record that this node reuses: the next transaction's
 * Begin replaces the last one's record. That saves a step and a tombstone, and keeps the key on the fast path.
 */
import { copyBytes, setU32At, u32At, viewOf, writeU64 } from '../base/bytes.js';
import type { Clock, Timer } from '../ports/clock.js';
import type { Random } from '../ports/random.js';
import { ID_BYTES, LANE_BYTES, type TransactionId } from './intent.js';
import { recordKeyOf } from './transaction-record.js';

/** The record of a lane that is unused for this long is deleted. */
const IDLE_MS = 500;
const SEQUENCE_MAX = 0xffffffff;
/** The most keys that are tried to find one that this node stores. */
const CANDIDATES_MAX = 256;

export interface LanesOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Whether this node is a replica of the key, which the fast path requires. */
  readonly isLocal: (key: Uint8Array) => boolean;
  readonly deleteRecord: (id: TransactionId) => Promise<void>;
}

export class Lanes {
  readonly #options: LanesOptions;
  /** The last id of each free lane, least recently used first. */
  readonly #free: { readonly id: TransactionId; readonly sinceMs: number }[] = [];
  #timer: Timer | undefined;

  constructor(options: LanesOptions) {
    this.#options = options;
  }

  /** An id that has never been used. */
  take(): TransactionId {
    const last = this.#free.pop()?.id;
    if (last === undefined) return this.#newLane();
    const id = copyBytes(last);
    setU32At(id, LANE_BYTES, u32At(last, LANE_BYTES) + 1);
    return id;
  }

  /**
   * Frees a transaction's lane. Call it only if its record may be deleted and its Begin cannot arrive any more. The
   * sweeper deletes the record of a lane that is never freed.
   */
  free(id: TransactionId): void {
    if (u32At(id, LANE_BYTES) === SEQUENCE_MAX) return;
    this.#free.push({ id, sinceMs: this.#options.clock.monotonicMs() });
    this.#checkLater();
  }

  /** Deletes the records of all free lanes. */
  close(): void {
    if (this.#timer !== undefined) this.#options.clock.clearTimer(this.#timer);
    this.#timer = undefined;
    this.#retire(this.#free.length);
  }

  #newLane(): TransactionId {
    const { clock, random, isLocal } = this.#options;
    const id = new Uint8Array(ID_BYTES);
    writeU64(viewOf(id), 0, Math.max(0, Math.floor(clock.wallMs())));
    setU32At(id, 8, random.u32());
    setU32At(id, 12, random.u32());
    // The time leaves its highest byte free.
    while (id[0]! < CANDIDATES_MAX - 1 && !isLocal(recordKeyOf(id))) id[0]!++;
    return id;
  }

  #checkLater(): void {
    const { clock } = this.#options;
    if (this.#timer !== undefined || this.#free.length === 0) return;
    this.#timer = clock.setTimer(IDLE_MS, () => {
      this.#timer = undefined;
      const idleSinceMs = clock.monotonicMs() - IDLE_MS;
      const firstBusy = this.#free.findIndex(({ sinceMs }) => sinceMs > idleSinceMs);
      this.#retire(firstBusy < 0 ? this.#free.length : firstBusy);
      this.#checkLater();
    });
  }

  #retire(count: number): void {
    // The sweeper deletes a record that this fails to.
    for (const { id } of this.#free.splice(0, count)) this.#options.deleteRecord(id).catch(() => {});
  }
}
