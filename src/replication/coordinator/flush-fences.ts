/**
 * The running flushes that this node has heard of (`src/docs/flush.md`). An atomic operation must not carry a key's contents past a
 * fence, because its result would outlive the flush.
 */
import { databaseOf } from '../../base/databases.js';
import { isSystemKey } from '../../base/system-keys.js';
import type { Clock } from '../../ports/clock.js';
import type { KeyRef } from '../../ring/key-ref.js';
import { FLUSH_NODE, type Version } from '../../version/version.js';

/** A fence ends by itself if it is not renewed for this long. */
const LEASE_MS = 10_000;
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
  /** When to forget each ended flush, oldest first. A relayed renewal can arrive after the end. */
  readonly #ended = new Map<string, number>();
  /** The fence's time of the flush that has last deleted keys here. */
  #deleting = { time: 0, untilMs: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Delays new proposals until the flush's fence is {@link set}, or for `holdMs`. */
  hold({ id, database }: FlushScope, holdMs: number): void {
    if (!this.#running.has(id)) this.#put({ id, database, untilMs: this.#clock.monotonicMs() + holdMs });
  }

  /** Sets or renews a fence. The hybrid clock must have reached its time. */
  set({ id, database }: FlushScope, time: number): void {
    this.#put({ id, database, time, untilMs: this.#clock.monotonicMs() + LEASE_MS });
  }

  end(id: string): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [each, untilMs] of this.#ended) {
      if (untilMs > nowMs) break;
      this.#ended.delete(each);
    }
    this.#running.delete(id);
    if (!this.#ended.has(id)) this.#ended.set(id, nowMs + LEASE_MS);
  }

  /** Whether a proposer must wait before it takes a version for this key. */
  holds(key: KeyRef): boolean {
    return this.#running.size > 0 && this.#covering(key).some(({ time }) => time === undefined);
  }

  /** The time of a fence that deletes the key's records of time `from`, and spares those of time `to`. */
  between(key: KeyRef, from: number, to = Number.POSITIVE_INFINITY): number | undefined {
    if (this.#running.size === 0) return undefined;
    return this.#covering(key).find(({ time }) => time !== undefined && from <= time && time < to)?.time;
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

  #covering({ bytes, start, length }: KeyRef): Entry[] {
    const nowMs = this.#clock.monotonicMs();
    for (const { id, untilMs } of this.#running.values()) if (untilMs <= nowMs) this.#running.delete(id);
    return [...this.#running.values()].filter(({ database }) => isFlushed(database, bytes, start, length));
  }
}
