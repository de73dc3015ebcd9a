/**
 * The sender's side of safe retries, shared by the client library and by nodes that forward operations: it numbers requests, tracks
 * which are acknowledged, and chooses stamps. Nothing here affects safety except that sequence numbers are never reused.
 *
 * A stamp from the coordinator's clock is above the key's horizon unless a plain write has just replaced the record. But it is also
 * above the versions of the fast path. So after a reply marked `fast`, the next request on the key is stamped with that reply's time.
 */
import { crc32 } from '../base/crc32.ts';
import { RecencyMap } from '../base/recency-map.ts';
import type { Clock } from '../ports/clock.ts';
import type { Random } from '../ports/random.ts';
import type { ClockReading } from '../version/hybrid-clock.ts';
import { CHAIN_MS_MAX, COUNTER_LIMIT } from '../version/version.ts';
import type { Body } from './body.ts';
import { type RequestId, replyTime, SEQUENCE_MAX } from './request-id.ts';

/**
 * After this many refusals, plain writes are evidently superseding the stamps, so the request is sent once without an
 * id.
 */
export const REFUSALS_MAX = 2;
/** Stamps lead the coordinator's clock by this much, to cover rounding and the delivery of the reading. */
const STAMP_LEAD = 2 * COUNTER_LIMIT;
const KEYS_MAX = 100_000;

interface KeyState {
  /** Sequence numbers of the in-flight requests, ascending. */
  readonly open: number[];
  /** The stamp that suits the fast path; 0 for none. */
  fastStamp: number;
  /** A stamp was refused, so other clients overwrite this key and `fastStamp` would only be refused again. */
  isOverwritten: boolean;
  /** When the two fields above lapse (monotonic). */
  untilMs: number;
}

/** An in-flight request, from {@link RequestIssuer.open} to {@link RequestIssuer.close}. */
export interface OpenRequest {
  readonly client: number;
  readonly sequence: number;
  readonly stamp: number;
  readonly keyHash: number;
  readonly key: KeyState;
}

/** A stamp above every version that a coordinator with this clock has issued. */
export function stampAbove({ physical, logical }: ClockReading): number {
  return Math.max(physical + STAMP_LEAD, logical + 1);
}

export class RequestIssuer {
  readonly #clock: Clock;
  readonly #random: Random;
  /** By a hash of the key. Keys that collide share their state, which costs at most a refusal. */
  readonly #keys = new RecencyMap<number, KeyState>();
  #client = 0;
  #sequence = SEQUENCE_MAX;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** @param clockStamp from {@link stampAbove}. */
  open(key: Uint8Array, clockStamp: number): OpenRequest {
    if (this.#sequence === SEQUENCE_MAX) this.#becomeNewClient();
    const keyHash = crc32(key) | 0;
    const state = this.#stateOf(keyHash);
    const sequence = ++this.#sequence;
    state.open.push(sequence);
    return { client: this.#client, sequence, stamp: state.fastStamp || clockStamp, keyHash, key: state };
  }

  /** The id of the next attempt. */
  attempt({ client, sequence, stamp, key }: OpenRequest, isRetry: boolean): RequestId {
    return { client, sequence, acknowledged: key.open[0]!, stamp, isRetry };
  }

  /** No further attempt will be sent, and no reply will be read. @param reply undefined after an error. */
  close({ sequence, keyHash, key }: OpenRequest, reply?: Body): void {
    if (key.open[0] === sequence) key.open.shift();
    else key.open.splice(key.open.indexOf(sequence), 1);
    const isRefused = reply?.refused === true;
    if (isRefused) key.isOverwritten = true;
    const fastStamp = reply?.fast === true && !key.isOverwritten ? replyTime(reply) : 0;
    const hasChanged = isRefused || (fastStamp !== 0 && fastStamp !== key.fastStamp);
    key.fastStamp = fastStamp;
    if (this.#keys.get(keyHash) !== key) return;
    if (hasChanged) {
      key.untilMs = this.#clock.monotonicMs() + CHAIN_MS_MAX;
      this.#keys.set(keyHash, key);
    } else if (key.open.length === 0 && fastStamp === 0 && !key.isOverwritten) this.#keys.delete(keyHash);
  }

  /** The sender itself overwrites this key with a plain write. */
  onOverwrite(key: Uint8Array): void {
    const state = this.#keys.size === 0 ? undefined : this.#keys.get(crc32(key) | 0);
    if (state !== undefined) state.fastStamp = 0;
  }

  #stateOf(keyHash: number): KeyState {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#keys.get(keyHash);
    if (known === undefined) {
      this.#evictIdleKeys(nowMs);
      const state = { open: [], fastStamp: 0, isOverwritten: false, untilMs: nowMs + CHAIN_MS_MAX };
      this.#keys.set(keyHash, state);
      return state;
    }
    if (known.untilMs <= nowMs) {
      known.fastStamp = 0;
      known.isOverwritten = false;
      known.untilMs = nowMs + CHAIN_MS_MAX;
      this.#keys.set(keyHash, known);
    }
    return known;
  }

  /** Keys with in-flight requests are kept. Otherwise a later request would acknowledge those requests. */
  #evictIdleKeys(nowMs: number): void {
    for (let entry = this.#keys.oldest; entry !== undefined; entry = entry.newer) {
      if (entry.value.untilMs > nowMs && this.#keys.size < KEYS_MAX) return;
      if (entry.value.open.length === 0) this.#keys.delete(entry.key);
    }
  }

  #becomeNewClient(): void {
    this.#client = (this.#random.u32() >>> 11) * 2 ** 32 + this.#random.u32();
    this.#sequence = 0;
    this.#keys.clear();
  }
}
