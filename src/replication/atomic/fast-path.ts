/**
 * What the last atomic operation of this node has left, by key: the next one may follow it in one round trip.
 *
 * Its version comes right after that one (`version/version.ts`), and nothing can ever come in between. So where a majority accepts
 * it, what it was computed from was the newest there was, as if they had been asked before; if they hold something higher, it is refused
 * like any write. What is remembered is in memory only, and one version is followed once: no two records have the same version.
 */
import { RecencyMap } from '../../base/recency-map.js';
import type { Clock } from '../../ports/clock.js';
import type { Version } from '../../version/version.js';
import { CHAIN_MS_MAX, isInChain, isSameChain, nextInChain } from '../../version/version.js';
import { type KeyRef, keyNumber } from '../key-ref.js';
import type { KeyState } from './operation.js';

/** Keys that are remembered; the one that was changed longest ago is forgotten first. */
const KEYS_MAX = 100_000;

/** A settled version of this node's own. */
export interface FastPathBase {
  readonly version: Version;
  /** When its chain began (monotonic). */
  readonly sinceMs: number;
  /** Of the slot's owners; see `Placement.since`. */
  readonly epoch: number;
}

export class FastPath {
  /** The node field of the first version in each; undefined: there are none, for some member without a number could come in between. */
  node: number | undefined;
  readonly #clock: Clock;
  /** By 53 bits of the key's hash. Two keys of one number only make each other's operations take longer: their versions differ. */
  readonly #ends = new RecencyMap<number, FastPathBase | undefined>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#ends.size;
  }

  /** What was left by this node, and may be followed; it need not be what the key holds any more. */
  endOf(key: KeyRef, epoch: number): FastPathBase | undefined {
    const end = this.#ends.get(keyNumber(key.hashHi, key.hashLo));
    if (end === undefined || end.epoch !== epoch || nextInChain(end.version) === undefined) return undefined;
    return this.#clock.monotonicMs() - end.sinceMs < CHAIN_MS_MAX ? end : undefined;
  }

  /** Whether an atomic operation of another node has left a version with this node field. */
  isOfOther(node: number): boolean {
    return this.node !== undefined && isInChain(node) && !isSameChain(node, this.node);
  }

  /** The version that comes right after it; it has one. */
  after({ version }: FastPathBase): Version {
    return nextInChain(version)!;
  }

  /**
   * Whether what was left can be followed without asking. What expires may have been found expired, which is settled in between. And
   * whoever makes a key anew gets a later time than all before: a lock's token is nothing else.
   */
  allows({ value, expiryMs }: KeyState): boolean {
    return value !== undefined && expiryMs === 0;
  }

  /**
   * Something has been written at this version, and is settled.
   * @param base what was there before, if this node had left it.
   */
  remember(key: KeyRef, version: Version, epoch: number, base: FastPathBase | undefined): void {
    if (this.node === undefined) return;
    const now = this.#clock.monotonicMs();
    const sinceMs = base?.version.time === version.time ? base.sinceMs : now;
    this.#ends.set(keyNumber(key.hashHi, key.hashLo), { version, sinceMs, epoch });
    if (this.#ends.size > KEYS_MAX) this.#ends.delete(this.#ends.oldest!.key);
  }

  /**
   * Something is about to be written in the place of `base`, and may come to nothing: what was there is not followed any more.
   * @returns what this node has left, if that is the base.
   */
  leave(key: KeyRef, { time, node }: Version): FastPathBase | undefined {
    const id = keyNumber(key.hashHi, key.hashLo);
    const end = this.#ends.get(id);
    if (end === undefined) return undefined;
    // Not deleted: the key is about to be set again.
    this.#ends.set(id, undefined);
    return end.version.time === time && end.version.node === node ? end : undefined;
  }
}
