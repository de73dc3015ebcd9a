/**
 * The running flushes that this node has heard of (`src/docs/eviction.md`). An atomic operation must not carry a key's contents past a
 * fence, because its result would outlive the flush.
 *
 * The node's proposers consult the fences, and so does its acceptor, for the sake of proposers that have not heard of a flush. The
 * acceptor *guards* a fence as long as it names the fence in every promise that could pass it.
 */
import { databaseOf } from '../../base/databases.ts';
import { FLOAT_ZERO } from '../../base/float-zero.ts';
import { isSystemKey } from '../../base/system-keys.ts';
import type { Clock } from '../../ports/clock.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { FLUSH_NODE, type Version } from '../../version/version.ts';
import type { RoundTrips } from '../round-trips.ts';

/** Half the default timeout, so that the held operations still succeed if the flush has failed. */
const HOLD_MS = 1000;
const HOLD_ROUND_TRIPS = 15;
/** A fence lapses if it is not renewed for this long. */
export const FENCE_LEASE_MS = 10_000;
/** A fence that has lapsed for this long counts as breached, so that proposers need not check it for ever. */
const LAPSED_MS_MAX = 600_000;
/** A flush counts as deleting for this long after it has sent keys. */
const DELETING_MS = 3000;

export interface FlushScope {
  readonly id: string;
  /** Undefined for all databases. */
  readonly database?: number | undefined;
}

interface Entry extends FlushScope {
  /** Undefined during the hold. */
  readonly time?: number;
  /** Monotonic. */
  readonly untilMs: number;
  readonly isHeld: boolean;
  isGuarded: boolean;
}

export type FenceReport = {
  /** The hold is in force, or was until the fence replaced it. */
  readonly held: boolean;
  /** An atomic operation may have built on an old key while the fence had lapsed. */
  readonly breached: boolean;
  /** The acceptor has granted no promise that could pass the fence without naming it. */
  readonly guarded: boolean;
};

export function holdMsOf(roundTrips: RoundTrips): number {
  return roundTrips.waitMs(HOLD_MS, HOLD_ROUND_TRIPS);
}

/** The version of a flush's tombstones: above every other version up to the fence's time. */
export function flushVersion(time: number): Version {
  return { time, node: FLUSH_NODE };
}

/** Whether a flush of this database, or of all, deletes the stored key `bytes[start, start + length)`. */
export function isFlushed(
  database: number | undefined,
  bytes: Uint8Array,
  start = 0,
  length = bytes.length,
): boolean {
  if (isSystemKey(bytes, start, length)) return false;
  return database === undefined || database === databaseOf(bytes, start, length);
}

export class FlushFences {
  readonly #clock: Clock;
  readonly #running = new Map<string, Entry>();
  /** Only a flush whose end this node misses leaves its id here. */
  readonly #breached = new Set<string>();
  /** When to forget each ended flush, oldest first. A relayed renewal can arrive after the end. */
  readonly #ended = new Map<string, number>();
  /** The time of the latest fence for each scope, also after its flush has ended. */
  readonly #latest = new Map<FlushScope['database'], number>();
  /** The fence's time of the flush that has last deleted keys here. */
  #deleting = { time: 0, untilMs: 0 };
  /** No ballot that the acceptor has promised has a later time. */
  #promisedTime = FLOAT_ZERO;

  /** @param promisedTime a bound on the ballots that this node has promised before it started. */
  constructor(clock: Clock, promisedTime: number) {
    this.#clock = clock;
    this.#promisedTime = promisedTime;
  }

  /** Delays new proposals until the flush's fence is {@link set}, or for `holdMs`. */
  hold({ id, database }: FlushScope, holdMs: number): void {
    if (!this.#running.has(id))
      this.#put({ id, database, untilMs: this.#clock.monotonicMs() + holdMs, isHeld: true, isGuarded: true });
  }

  /** Sets or renews a fence. The hybrid clock must have reached its time. */
  set({ id, database }: FlushScope, time: number): void {
    const { held, guarded } = this.reportOn(id);
    this.#put({
      id,
      database,
      time,
      untilMs: this.#clock.monotonicMs() + FENCE_LEASE_MS,
      isHeld: held,
      isGuarded: this.#running.has(id) ? guarded : this.#promisedTime <= time,
    });
    this.#latest.set(database, Math.max(time, this.#latest.get(database) ?? 0));
  }

  /** Whether any hold or fence is in force. */
  get isFlushing(): boolean {
    const nowMs = this.#clock.monotonicMs();
    return [...this.#running.values()].some(({ untilMs }) => untilMs > nowMs);
  }

  reportOn(id: string): FenceReport {
    this.#expire();
    const { isHeld = false, isGuarded = false } = this.#running.get(id) ?? {};
    return { held: isHeld, breached: this.#breached.has(id), guarded: isGuarded };
  }

  end(id: string): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [each, untilMs] of this.#ended) {
      if (untilMs > nowMs) break;
      this.#ended.delete(each);
    }
    this.#running.delete(id);
    this.#breached.delete(id);
    if (!this.#ended.has(id)) this.#ended.set(id, nowMs + FENCE_LEASE_MS);
  }

  /** Whether a proposer must wait before it takes a version for this key, and the acceptor before it promises one. */
  holds(key: KeyRef): boolean {
    return this.#running.size > 0 && this.#covering(key).some(({ time }) => time === undefined);
  }

  /**
   * The time of a fence that deletes the key's records of time `from`, and spares those of time `to`. Without one, the caller builds on
   * such a record, and so breaches any fence that has lapsed.
   */
  between(key: KeyRef, from: number, to = Number.POSITIVE_INFINITY): number | undefined {
    if (this.#running.size === 0) return undefined;
    const nowMs = this.#clock.monotonicMs();
    const fences = this.#fencesBetween(key, from, to);
    const inForce = fences.find(({ untilMs }) => untilMs > nowMs);
    if (inForce === undefined) for (const { id } of fences) this.#breach(id);
    return inForce?.time;
  }

  /**
   * The acceptor promises a ballot for a key whose record has the time `heldTime`.
   * @returns the time of the latest fence between the two, for the reply; 0 if none is in force.
   */
  onPromise(key: KeyRef, heldTime: number, ballotTime: number): number {
    if (ballotTime > this.#promisedTime) this.#promisedTime = ballotTime;
    if (this.#running.size === 0) return 0;
    const nowMs = this.#clock.monotonicMs();
    let latest = 0;
    for (const fence of this.#fencesBetween(key, heldTime, ballotTime)) {
      if (fence.untilMs > nowMs) latest = Math.max(latest, fence.time!);
      else fence.isGuarded = false;
    }
    return latest;
  }

  /** Whether this node has had a fence for the stored key at or above this version time. */
  hasFencedSince(key: Uint8Array, time: number): boolean {
    return [...this.#latest].some(([database, latest]) => latest >= time && isFlushed(database, key));
  }

  onDelete(time: number): void {
    this.#deleting = { time, untilMs: this.#clock.monotonicMs() + DELETING_MS };
  }

  /** Whether a flush is adding tombstones at or below this version time. */
  isDeletingUpTo(time: number): boolean {
    return this.#deleting.time <= time && this.#clock.monotonicMs() < this.#deleting.untilMs;
  }

  #put(entry: Entry): void {
    if (!this.#ended.has(entry.id)) this.#running.set(entry.id, entry);
  }

  #breach(id: string): void {
    this.#running.delete(id);
    this.#breached.add(id);
  }

  #expire(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const { id, time, untilMs } of this.#running.values()) {
      if (time === undefined && untilMs <= nowMs) this.#running.delete(id);
      else if (untilMs + LAPSED_MS_MAX <= nowMs) this.#breach(id);
    }
  }

  #fencesBetween(key: KeyRef, from: number, to: number): Entry[] {
    return this.#covering(key).filter(({ time }) => time !== undefined && from <= time && time < to);
  }

  #covering({ bytes, start, length }: KeyRef): Entry[] {
    this.#expire();
    return [...this.#running.values()].filter(({ database }) => isFlushed(database, bytes, start, length));
  }
}
