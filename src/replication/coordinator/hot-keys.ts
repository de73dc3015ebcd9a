/**
 * Which keys this node is asked for most, lately: a top-k sketch (Space-Saving: Metwally, Agrawal and El Abbadi 2005) of some of its requests.
 *
 * A request that is not looked at costs a subtraction. How many are depends on the load: all of them while there are few, some
 * {@link TAKEN_PER_SECOND} a second under load, and each stands for those since the last one. A request counts half after {@link HALF_LIFE_MS}.
 */
import { copyBytes } from '../../base/bytes.js';
import type { Clock } from '../../ports/clock.js';
import { type KeyRef, keyNumber } from '../../ring/key-ref.js';

/** A key with more than one in so many requests is certainly among those that are kept. */
const CELLS = 128;
const TAKEN_PER_SECOND = 1000;
const HALF_LIFE_MS = 30_000;
/** Counts fade in steps of this. */
const STEP_MS = 1000;
/** Room for a key, unless it needs more. */
const KEY_BYTES = 64;
/** What less than this is left of is forgotten. */
const REQUESTS_MIN = 0.5;
const SECOND_MS = 1000;

export interface HotKey {
  readonly key: Uint8Array;
  /** Of all requests, at least: from 0 to 1. */
  readonly share: number;
  readonly requestsPerSecond: number;
}

export interface HotKeyView {
  /** For all keys together. */
  readonly requestsPerSecond: number;
  /** The hottest first. */
  readonly keys: readonly HotKey[];
}

export class HotKeys {
  readonly #clock: Clock;
  readonly #startedMs: number;
  readonly #ids = new Float64Array(CELLS);
  readonly #counts = new Float64Array(CELLS);
  /** Of each count, what may belong to the keys that had the cell before. */
  readonly #inherited = new Float64Array(CELLS);
  readonly #keys = Array.from({ length: CELLS }, () => new Uint8Array(KEY_BYTES));
  readonly #lengths = new Uint16Array(CELLS);
  #total = 0;
  /** Requests that the next one looked at will stand for, itself among them; and how many of them are to come. */
  #stride = 1;
  #left = 1;
  /** How many that is on average: never the same, or keys that take turns would be taken for one. */
  #meanStride = 1;
  #seed = 1;
  #fadedMs: number;
  /** Since then. */
  #requests = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedMs = clock.monotonicMs();
    this.#fadedMs = this.#startedMs;
  }

  /** A client asks for this key. */
  note(key: KeyRef): void {
    if (--this.#left === 0) this.#take(key);
  }

  /** Up to so many keys. */
  top(count: number): HotKeyView {
    const nowMs = this.#clock.monotonicMs();
    this.#fade(nowMs);
    if (this.#meanStride === 1) {
      // There are few requests, or the load is over: none is to be missed by whoever tries it out now.
      this.#stride += 1 - this.#left;
      this.#left = 1;
    }
    // Of requests at an even rate since the start, so many seconds are left.
    const sinceMs = Math.max(SECOND_MS, nowMs - this.#startedMs);
    const seconds = ((1 - fadedAfter(sinceMs)) * HALF_LIFE_MS) / Math.LN2 / SECOND_MS;
    const keys = Array.from(this.#counts, (all, cell) => ({ cell, requests: all - this.#inherited[cell]! }))
      .filter(({ requests }) => requests >= REQUESTS_MIN)
      .sort((a, b) => b.requests - a.requests)
      .slice(0, count)
      .map(({ cell, requests }) => ({
        key: copyBytes(this.#keys[cell]!.subarray(0, this.#lengths[cell])),
        share: requests / this.#total,
        requestsPerSecond: requests / seconds,
      }));
    return { requestsPerSecond: this.#total / seconds, keys };
  }

  #take(key: KeyRef): void {
    this.#fade(this.#clock.monotonicMs());
    const requests = this.#stride;
    this.#total += requests;
    this.#requests += requests;
    const cell = this.#cellOf(key);
    this.#counts[cell]! += requests;
    this.#seed = (Math.imul(this.#seed, 1664525) + 1013904223) >>> 0;
    this.#stride = 1 + ((this.#seed >>> 8) % (2 * this.#meanStride - 1));
    this.#left = this.#stride;
  }

  /** Its cell, or that of the key with the fewest requests, which it inherits. */
  #cellOf(key: KeyRef): number {
    const id = keyNumber(key.hashHi, key.hashLo);
    const cell = this.#ids.indexOf(id);
    if (cell >= 0) return cell;
    const counts = this.#counts;
    let least = 0;
    for (let i = 1; i < CELLS; i++) if (counts[i]! < counts[least]!) least = i;
    const { bytes, start, length } = key;
    if (length > this.#keys[least]!.length) this.#keys[least] = new Uint8Array(length);
    const own = this.#keys[least]!;
    for (let i = 0; i < length; i++) own[i] = bytes[start + i]!;
    this.#lengths[least] = length;
    this.#ids[least] = id;
    this.#inherited[least] = this.#counts[least]!;
    return least;
  }

  #fade(nowMs: number): void {
    const elapsedMs = nowMs - this.#fadedMs;
    if (elapsedMs < STEP_MS) return;
    const factor = fadedAfter(elapsedMs);
    for (let cell = 0; cell < CELLS; cell++) {
      this.#counts[cell]! *= factor;
      this.#inherited[cell]! *= factor;
    }
    this.#total *= factor;
    this.#meanStride = Math.max(1, Math.round((this.#requests * SECOND_MS) / elapsedMs / TAKEN_PER_SECOND));
    this.#requests = 0;
    this.#fadedMs = nowMs;
  }
}

/** What is left of a request after so long. */
function fadedAfter(elapsedMs: number): number {
  return 2 ** (-elapsedMs / HALF_LIFE_MS);
}
