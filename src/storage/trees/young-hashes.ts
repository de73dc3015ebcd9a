/**
 * The part of each slot's Merkle root that comes from recent versions, split by interval of version time. Tombstone GC
 * needs a hash of a slot's records up to a time. That is the root with all later intervals XORed out, so no record has
 * to be read. The tombstones up to that time are counted in the same way. This file does no I/O.
 */
import { SLOT_COUNT } from '../../ring/slot.ts';

/** Intervals kept, at 54 KiB each. */
const INTERVALS_MAX = 24;
const RECENT = 32;
/** A pending update: the slot, and the two words to XOR into it. */
const CHANGE_WORDS = 3;
const CHANGES_MAX = 512;

/** Two words per slot. Updates are applied in batches, which share their cache misses. */
class Interval {
  /** Per slot. */
  readonly tombstones = new Int32Array(SLOT_COUNT);
  readonly #words = new Int32Array(SLOT_COUNT * 2);
  readonly #changes = new Int32Array(CHANGES_MAX * CHANGE_WORDS);
  #changesEnd = 0;
  readonly number: number;

  constructor(number: number) {
    this.number = number;
  }

  toggle(slot: number, a: number, b: number): void {
    if (this.#changesEnd === CHANGES_MAX * CHANGE_WORDS) this.words();
    const at = this.#changesEnd;
    this.#changes[at] = slot;
    this.#changes[at + 1] = a;
    this.#changes[at + 2] = b;
    this.#changesEnd = at + CHANGE_WORDS;
  }

  /** Applies the pending updates first. */
  words(): Int32Array {
    const words = this.#words;
    const changes = this.#changes;
    for (let at = 0; at < this.#changesEnd; at += CHANGE_WORDS) {
      const first = changes[at]! * 2;
      words[first]! ^= changes[at + 1]!;
      words[first + 1]! ^= changes[at + 2]!;
    }
    this.#changesEnd = 0;
    return words;
  }
}

export class YoungHashes {
  /** The length of an interval, in version time. Interval n ends with the time n × length. */
  readonly #length: number;
  /** Every record above this time is in its interval. */
  #completeAbove: number;
  /** The intervals that have had a record, by number. */
  readonly #intervals = new Map<number, Interval>();
  /** The same by the low bits of their number. An overwrite touches two intervals, and a lookup in the map costs more than its hash. */
  readonly #recent: (Interval | undefined)[] = new Array(RECENT).fill(undefined);

  /** @param storedUpTo an upper bound on the version times of the records that are already stored. */
  constructor(length: number, storedUpTo: number) {
    this.#length = length;
    this.#completeAbove = storedUpTo;
  }

  get bytes(): number {
    return this.#intervals.size * (SLOT_COUNT * 12 + CHANGES_MAX * CHANGE_WORDS * 4);
  }

  /**
   * Adds a record's hash, or takes it out again. Its version time comes in signed halves, which V8 passes without boxing them.
   * @param tombstones the change in their number: 1, 0 or −1.
   */
  toggle(slot: number, timeHigh: number, timeLow: number, a: number, b: number, tombstones: number): void {
    const time = timeHigh * 2 ** 32 + (timeLow >>> 0);
    if (time <= this.#completeAbove) return;
    const number = Math.ceil(time / this.#length);
    let interval = this.#recent[number & (RECENT - 1)];
    if (interval === undefined || interval.number !== number) {
      interval = this.#intervals.get(number) ?? this.#open(number);
      this.#recent[number & (RECENT - 1)] = interval;
    }
    interval.toggle(slot, a, b);
    if (tombstones !== 0) interval.tombstones[slot]! += tombstones;
  }

  clear(slot: number): void {
    for (const interval of this.#intervals.values()) {
      interval.words().fill(0, slot * 2, slot * 2 + 2);
      interval.tombstones[slot] = 0;
    }
  }

  /**
   * The XOR of the slot's records above `time`, and the number of tombstones among them. Undefined unless an interval ends
   * there, and all later ones are kept.
   */
  above(slot: number, time: number): readonly [a: number, b: number, tombstones: number] | undefined {
    if (time < this.#completeAbove || time % this.#length !== 0) return undefined;
    let [a, b, tombstones] = [0, 0, 0];
    for (const [number, interval] of this.#intervals) {
      if (number * this.#length <= time) continue;
      const words = interval.words();
      a ^= words[slot * 2]!;
      b ^= words[slot * 2 + 1]!;
      tombstones += interval.tombstones[slot]!;
    }
    return [a, b, tombstones];
  }

  #open(number: number): Interval {
    const intervals = this.#intervals;
    const interval = new Interval(number);
    intervals.set(number, interval);
    if (intervals.size > INTERVALS_MAX) {
      const oldest = Math.min(...intervals.keys());
      intervals.delete(oldest);
      this.#recent.fill(undefined);
      this.#completeAbove = oldest * this.#length;
    }
    return interval;
  }
}
