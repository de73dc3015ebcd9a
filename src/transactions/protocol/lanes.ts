/**
 * Hands out the ids of pending transaction records. A *lane* is the key of a record that this node reuses: when an attempt
 * has ended, the Begin for a future one replaces its record. That saves a step and a tombstone, keeps the key on the fast
 * path, and takes the Begin out of the client's wait.
 *
 * A replica writes one batch at a time, so a Begin that has an fsync to itself delays the next attempt's locks. While transactions follow
 * each other, a freed lane therefore waits, and its Begin travels with the releases of the next attempt.
 */
import { copyBytes, latin1, setU32At, u32At, viewOf, writeU64 } from '../../base/bytes.ts';
import { assert } from '../../base/errors.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import { crashOnAssertion } from '../../ports/fatal-assertion.ts';
import type { Random } from '../../ports/random.ts';
import type { RoundTrips } from '../../replication/round-trips.ts';
import { ID_BYTES, LANE_BYTES, type TransactionId } from './intent.ts';
import type { StepOptions } from './registers.ts';
import type { Steps } from './steps.ts';
import { recordKeyOf } from './transaction-record.ts';

/** The record of a lane that is unused for this long is deleted. */
const IDLE_MS = 500;
/** Opening a lane takes two round trips, so a lane lasts longer where they are slow. */
const IDLE_ROUND_TRIPS = 40;
/** A freed lane waits this long at most, because the sweeper takes its record for abandoned. */
const FREED_MS_MAX = 100;
const SEQUENCE_MAX = 0xffffffff;
/** The most keys that are tried to find one that this node stores. */
const CANDIDATES_MAX = 256;

export interface LanesOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Whether this node is a replica of the key, which the fast path requires. */
  readonly isLocal: (key: Uint8Array) => boolean;
  readonly steps: Steps;
  readonly roundTrips: RoundTrips;
}

export class Lanes {
  readonly #options: LanesOptions;
  /** The pending id of each spare lane, least recently used first. */
  readonly #spare: { readonly id: TransactionId; readonly sinceMs: number }[] = [];
  /** The ids that are spare or being begun, in Latin-1. */
  readonly #reserved = new Set<string>();
  /** The last id of each lane whose next Begin has not started. */
  readonly #freed: TransactionId[] = [];
  #lastTaken: TransactionId | undefined;
  #freedTimer: Timer | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: LanesOptions) {
    this.#options = options;
  }

  /** Whether this node keeps the id for a future attempt. */
  isReserved(id: TransactionId): boolean {
    return this.#reserved.has(latin1(id));
  }

  /** An id that no attempt has used, and whose Begin was acknowledged. @throws KvError */
  async take(options: StepOptions): Promise<TransactionId> {
    const id = this.#spare.pop()?.id ?? (await this.begin(this.#newLane(), options));
    assert(this.isReserved(id), 'an id serves one attempt');
    this.#reserved.delete(latin1(id));
    this.#lastTaken = id;
    return id;
  }

  /**
   * Call it only if the record may be deleted. The sweeper deletes the record of a lane that is never freed.
   * @param hasPages such a lane is not reused, because further uploads would keep its pages from being freed.
   */
  free(last: TransactionId, hasPages = false): void {
    assert(!this.isReserved(last), 'only a taken lane is freed');
    if (hasPages || this.#isClosed || u32At(last, LANE_BYTES) === SEQUENCE_MAX) return this.#delete(last);
    // The next attempt would find no lane, and none is under way that the Begin could delay.
    if (this.#reserved.size === 0 && last === this.#lastTaken) return this.#reuse(last);
    this.#freed.push(last);
    this.#freedTimer ??= this.#options.clock.setTimer(FREED_MS_MAX, () => this.beginFreed());
  }

  /** Call it in the turn in which an attempt starts its releases. */
  beginFreed(): void {
    for (const last of this.#takeFreed()) this.#reuse(last);
  }

  #takeFreed(): TransactionId[] {
    if (this.#freedTimer !== undefined) this.#options.clock.clearTimer(this.#freedTimer);
    this.#freedTimer = undefined;
    return this.#freed.splice(0);
  }

  #reuse(last: TransactionId): void {
    const id = copyBytes(last);
    setU32At(id, LANE_BYTES, u32At(last, LANE_BYTES) + 1);
    // A lane whose Begin may still arrive is abandoned.
    this.begin(id, {}).then(
      () => this.#keep(id),
      (error) => crashOnAssertion(this.#options.clock, error),
    );
  }

  /** @throws KvError */
  async begin(id: TransactionId, options: StepOptions): Promise<TransactionId> {
    assert(!this.isReserved(id), 'a Begin is never repeated');
    this.#reserved.add(latin1(id));
    try {
      await this.#options.steps.begin(id, options);
      return id;
    } catch (error) {
      this.#reserved.delete(latin1(id));
      throw error;
    }
  }

  /** Deletes the records of all spare and freed lanes, and keeps none from now on. */
  close(): void {
    if (this.#timer !== undefined) this.#options.clock.clearTimer(this.#timer);
    this.#timer = undefined;
    this.#isClosed = true;
    this.#retire(this.#spare.length);
    for (const last of this.#takeFreed()) this.#delete(last);
  }

  #keep(id: TransactionId): void {
    if (this.#isClosed) return this.#delete(id);
    this.#spare.push({ id, sinceMs: this.#options.clock.monotonicMs() });
    this.#checkLater();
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
    const { clock, roundTrips } = this.#options;
    if (this.#timer !== undefined || this.#spare.length === 0) return;
    this.#timer = clock.setTimer(IDLE_MS, () => {
      this.#timer = undefined;
      const idleSinceMs = clock.monotonicMs() - roundTrips.waitMs(IDLE_MS, IDLE_ROUND_TRIPS);
      const firstBusy = this.#spare.findIndex(({ sinceMs }) => sinceMs > idleSinceMs);
      this.#retire(firstBusy < 0 ? this.#spare.length : firstBusy);
      this.#checkLater();
    });
  }

  #retire(count: number): void {
    for (const { id } of this.#spare.splice(0, count)) this.#delete(id);
  }

  #delete(id: TransactionId): void {
    this.#reserved.delete(latin1(id));
    // The sweeper deletes a record that this fails to.
    this.#options.steps.deleteRecord(id).catch((error) => crashOnAssertion(this.#options.clock, error));
  }
}
