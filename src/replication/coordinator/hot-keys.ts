/**
 * Tracks the most requested keys with a top-k sketch (Space-Saving: Metwally, Agrawal and El Abbadi 2005) over sampled
 * requests.
 *
 * An unsampled request costs one subtraction. At low load every request is sampled; under load, about {@link
 * SAMPLES_PER_SECOND} a second are, each weighted by the requests since the last sample. Counts decay with a half-life
 * of {@link HALF_LIFE_MS}.
 */
import { copyBytes } from '../../base/bytes.js';
import { isSystemKey } from '../../base/system-keys.js';
import type { Clock } from '../../ports/clock.js';
import { type KeyRef, keyNumber } from '../../ring/key-ref.js';

/** A key with more than 1/CELLS of the sampled requests is always in the sketch. */
const CELLS = 128;
const SAMPLES_PER_SECOND = 1000;
const HALF_LIFE_MS = 30_000;
/** The interval at which counts decay. */
const STEP_MS = 1000;
/** The initial size of a cell's key buffer. */
const KEY_BYTES = 64;
/** Keys whose count has decayed below this are not reported. */
const REQUESTS_MIN = 0.5;
const SECOND_MS = 1000;

export interface HotKey {
  readonly key: Uint8Array;
  /** A lower bound on the key's share of all requests, from 0 to 1. */
  readonly share: number;
  readonly requestsPerSecond: number;
}

export interface HotKeyView {
  /** The total over all keys. */
  readonly requestsPerSecond: number;
  /** The hottest first. */
  readonly keys: readonly HotKey[];
}

export class HotKeys {
  readonly #clock: Clock;
  readonly #startedMs: number;
  readonly #ids = new Float64Array(CELLS);
  readonly #counts = new Float64Array(CELLS);
  /** The error bound of each count: the part inherited from the cell's previous keys. */
  readonly #inherited = new Float64Array(CELLS);
  readonly #keys = Array.from({ length: CELLS }, () => new Uint8Array(KEY_BYTES));
  readonly #lengths = new Uint16Array(CELLS);
  #total = 0;
  /** The weight of the next sample, and the requests left until it is taken. */
  #stride = 1;
  #untilSample = 1;
  /** The stride varies randomly around this mean. A fixed stride would see only one of several keys that alternate. */
  #meanStride = 1;
  #seed = 1;
  #decayedAtMs: number;
  /** Requests since the last decay. */
  #requests = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedMs = clock.monotonicMs();
    this.#decayedAtMs = this.#startedMs;
  }

  note(key: KeyRef): void {
    if (--this.#untilSample === 0) this.#sample(key);
  }

  /** The `count` hottest keys. */
  top(count: number): HotKeyView {
    const nowMs = this.#clock.monotonicMs();
    this.#decay(nowMs);
    if (this.#meanStride === 1) {
      // Load is low, so drop any long stride left from a busy period. An operator's test requests then show up at once.
      this.#stride += 1 - this.#untilSample;
      this.#untilSample = 1;
    }
    // The effective length of the decayed window, which turns counts into rates.
    const sinceMs = Math.max(SECOND_MS, nowMs - this.#startedMs);
    const seconds = ((1 - decayFactor(sinceMs)) * HALF_LIFE_MS) / Math.LN2 / SECOND_MS;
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

  #sample(key: KeyRef): void {
    this.#decay(this.#clock.monotonicMs());
    const requests = this.#stride;
    this.#requests += requests;
    // The node polls its system keys, which would dilute the shares of the clients' keys.
    if (!isSystemKey(key.bytes, key.start, key.length)) {
      this.#total += requests;
      const cell = this.#cellOf(key);
      this.#counts[cell]! += requests;
    }
    this.#seed = (Math.imul(this.#seed, 1664525) + 1013904223) >>> 0;
    this.#stride = 1 + ((this.#seed >>> 8) % (2 * this.#meanStride - 1));
    this.#untilSample = this.#stride;
  }

  /** The key's cell. A new key takes over the cell with the lowest count, and inherits that count. */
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

  #decay(nowMs: number): void {
    const elapsedMs = nowMs - this.#decayedAtMs;
    if (elapsedMs < STEP_MS) return;
    const factor = decayFactor(elapsedMs);
    for (let cell = 0; cell < CELLS; cell++) {
      this.#counts[cell]! *= factor;
      this.#inherited[cell]! *= factor;
    }
    this.#total *= factor;
    this.#meanStride = Math.max(1, Math.round((this.#requests * SECOND_MS) / elapsedMs / SAMPLES_PER_SECOND));
    this.#requests = 0;
    this.#decayedAtMs = nowMs;
  }
}

function decayFactor(elapsedMs: number): number {
  return 2 ** (-elapsedMs / HALF_LIFE_MS);
}
