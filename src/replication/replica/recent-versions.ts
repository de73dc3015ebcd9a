/**
 * A bounded set of key versions, each kept for the lifetime of a request.
 *
 * The entries form a queue in typed arrays, so a flood of them creates no garbage. When the queue is full, the oldest
 * entry is dropped early. For the rest of that entry's lifetime, its slot keeps the highest dropped version time. The
 * set thus stays exact for other slots and for later versions, whatever the clocks that issued them.
 */
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import { SLOT_COUNT, slotOf } from '../../ring/slot.ts';
import { HashIndex } from '../../storage/tables/hash-index.ts';

/** The fields of an entry. */
const HASH_HI = 0;
const HASH_LO = 1;
const TIME = 2;
const NODE = 3;
/** Its monotonic expiry time, or {@link REPLACED}. */
const UNTIL_MS = 4;
const FIELDS = 5;
/** The version was added again, so a later entry holds it. */
const REPLACED = -Infinity;

const CAPACITY_MIN = 16;
/** Positions count the entries ever added, modulo a multiple of every capacity, so they survive the queue's growth. */
const POSITION_MASK = 2 ** 29 - 1;

export class RecentVersions {
  readonly #clock: Clock;
  readonly #entriesMax: number;
  readonly #index = new HashIndex();
  #entries = new Float64Array(FIELDS * CAPACITY_MIN);
  #capacity = CAPACITY_MIN;
  /** The position of the oldest entry. */
  #head = 0;
  #length = 0;
  /** Per slot, the highest version time dropped early, and when the last such entry would have expired. */
  #dropped: { readonly time: Float64Array; readonly untilMs: Float64Array } | undefined;

  constructor(clock: Clock, entriesMax: number) {
    this.#clock = clock;
    this.#entriesMax = entriesMax;
  }

  get size(): number {
    return this.#index.count;
  }

  /** Adding a version again restarts its lifetime. */
  add(hashHi: number, hashLo: number, time: number, node: number): void {
    const nowMs = this.#clock.monotonicMs();
    const hash = hashOf(hashLo, time, node);
    const earlier = this.#find(hashHi, hashLo, time, node);
    if (earlier >= 0) {
      this.#index.delete(hash, earlier);
      this.#entries[this.#offsetOf(earlier) + UNTIL_MS] = REPLACED;
    }
    this.#makeRoom(nowMs);
    const position = (this.#head + this.#length++) & POSITION_MASK;
    const entries = this.#entries;
    const at = this.#offsetOf(position);
    entries[at + HASH_HI] = hashHi | 0;
    entries[at + HASH_LO] = hashLo | 0;
    entries[at + TIME] = time;
    entries[at + NODE] = node | 0;
    entries[at + UNTIL_MS] = nowMs + REQUEST_TIMEOUT_MS_MAX;
    this.#index.insert(hash, position);
  }

  has(hashHi: number, hashLo: number, time: number, node: number): boolean {
    return this.#length > 0 && this.#find(hashHi, hashLo, time, node) >= 0;
  }

  /** Whether a version of this key with this time may have been dropped before the end of its lifetime. */
  mayHaveDropped(hashHi: number, time: number): boolean {
    const dropped = this.#dropped;
    if (dropped === undefined) return false;
    const slot = slotOf(hashHi);
    return time <= dropped.time[slot]! && this.#clock.monotonicMs() < dropped.untilMs[slot]!;
  }

  /** Removes the entries without counting them as dropped. */
  clear(): void {
    this.#index.clear();
    this.#length = 0;
  }

  /** @returns the entry's position, or −1. */
  #find(hashHi: number, hashLo: number, time: number, node: number): number {
    const index = this.#index;
    const entries = this.#entries;
    const hash = hashOf(hashLo, time, node);
    for (let found = index.first(hash); found >= 0; found = index.next(found, hash)) {
      const position = index.positionAt(found);
      const at = this.#offsetOf(position);
      const isKey = entries[at + HASH_HI] === (hashHi | 0) && entries[at + HASH_LO] === (hashLo | 0);
      if (isKey && entries[at + TIME] === time && entries[at + NODE] === (node | 0)) return position;
    }
    return -1;
  }

  #makeRoom(nowMs: number): void {
    const entries = this.#entries;
    for (; this.#length > 0; this.#length--, this.#head = (this.#head + 1) & POSITION_MASK) {
      const at = this.#offsetOf(this.#head);
      const time = entries[at + TIME]!;
      const untilMs = entries[at + UNTIL_MS]!;
      if (untilMs > nowMs) {
        if (this.#length < this.#entriesMax) break;
        this.#noteDropped(entries[at + HASH_HI]!, time, untilMs, nowMs);
      }
      if (untilMs !== REPLACED)
        this.#index.delete(hashOf(entries[at + HASH_LO]!, time, entries[at + NODE]!), this.#head);
    }
    if (this.#length === this.#capacity) this.#grow();
  }

  #noteDropped(hashHi: number, time: number, untilMs: number, nowMs: number): void {
    this.#dropped ??= { time: new Float64Array(SLOT_COUNT), untilMs: new Float64Array(SLOT_COUNT) };
    const dropped = this.#dropped;
    const slot = slotOf(hashHi);
    if (time > dropped.time[slot]! || dropped.untilMs[slot]! <= nowMs) dropped.time[slot] = time;
    dropped.untilMs[slot] = untilMs;
  }

  /** Each position maps to its old offset in one of the two halves, so both start as copies. */
  #grow(): void {
    const old = this.#entries;
    this.#entries = new Float64Array(2 * old.length);
    this.#entries.set(old);
    this.#entries.set(old, old.length);
    this.#capacity *= 2;
  }

  #offsetOf(position: number): number {
    return FIELDS * (position & (this.#capacity - 1));
  }
}

/** Includes the version, so that the many versions of a hot key do not collide. */
function hashOf(hashLo: number, time: number, node: number): number {
  const mixed = Math.imul((time | 0) ^ Math.imul(node, 0x85ebca6b), 0x9e3779b1);
  return hashLo ^ mixed ^ (mixed >>> 15);
}
