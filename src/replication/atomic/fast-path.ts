/**
 * The fast path: remembers, per key, the version that this node's last atomic operation committed, so that the next one can skip the
 * prepare round.
 *
 * The next proposal takes the immediately following version (`version/version.ts`), and no other version can come in between. If a
 * majority accepts it, its base was therefore the newest. A replica that holds something higher rejects it like any write. Bases
 * are kept in memory only and used once, so no two records share a version.
 */
import type { KeyState } from '../../ops/key-view.ts';
import type { Clock } from '../../ports/clock.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { Version } from '../../version/version.ts';
import { CHAIN_MS_MAX, isInChain, isSameChain, nextInChain } from '../../version/version.ts';
import { KeyEntry, RecentKeys } from '../recent-keys.ts';

/** The least recently changed key is evicted first. */
const KEYS_MAX = 100_000;
const ENTRY_BYTES = 160;

/** A version that this node committed. */
export interface FastPathBase {
  readonly version: Version;
  /** When the run of consecutive versions began (monotonic). */
  readonly sinceMs: number;
  /** The slot's ownership epoch; see `Placement.since`. */
  readonly epoch: number;
}

/** The fields of a {@link FastPathBase}. */
class Entry extends KeyEntry {
  /** 0 once the base is consumed. */
  time = 0;
  node = 0;
  sinceMs = 0;
  epoch = 0;

  get base(): FastPathBase | undefined {
    const { time, node, sinceMs, epoch } = this;
    return time === 0 ? undefined : { version: { time, node }, sinceMs, epoch };
  }
}

export class FastPath {
  /** The node field of the first version in a run. Undefined disables the fast path: a member without a number could write in between. */
  node: number | undefined;
  readonly #clock: Clock;
  /** By 53 bits of the key's hash. A collision only costs a prepare round, because the versions differ. */
  readonly #bases = new RecentKeys(() => new Entry());

  readonly #keysMax: number;

  constructor(clock: Clock, bytesMax = Infinity) {
    this.#keysMax = Math.min(KEYS_MAX, bytesMax / ENTRY_BYTES);
    this.#clock = clock;
  }

  get size(): number {
    return this.#bases.size;
  }

  /** A usable base for the key. Another node may have overwritten it since. */
  baseOf(key: KeyRef, epoch: number): FastPathBase | undefined {
    const base = this.#bases.get(key.hashHi, key.hashLo)?.base;
    if (base === undefined || base.epoch !== epoch || nextInChain(base.version) === undefined)
      return undefined;
    return this.#clock.monotonicMs() - base.sinceMs < CHAIN_MS_MAX ? base : undefined;
  }

  /** Whether this node field belongs to another node's atomic operation. */
  isFromOtherProposer(node: number): boolean {
    return this.node !== undefined && isInChain(node) && !isSameChain(node, this.node);
  }

  /** The version that immediately follows a base. */
  after({ version }: FastPathBase): Version {
    return nextInChain(version)!;
  }

  /**
   * Whether a state can be a base. A state with a TTL cannot, because a reader may commit its expired form in between.
   * An absent key cannot either: creating a key must take a later time than all before, because that time is a lock's
   * fencing token.
   */
  allows({ value, expiryMs }: KeyState): boolean {
    return value !== undefined && expiryMs === 0;
  }

  /**
   * This node has committed a version.
   * @param base the version that it replaced, if this node committed that too.
   */
  remember(key: KeyRef, version: Version, epoch: number, base: FastPathBase | undefined): void {
    if (this.node === undefined) return;
    const now = this.#clock.monotonicMs();
    const sinceMs = base?.version.time === version.time ? base.sinceMs : now;
    const known = this.#bases.get(key.hashHi, key.hashLo);
    if (known !== undefined) this.#bases.touch(known);
    else this.#makeRoom(now);
    const entry = known ?? this.#bases.add(key.hashHi, key.hashLo);
    entry.time = version.time;
    entry.node = version.node;
    entry.sinceMs = sinceMs;
    entry.epoch = epoch;
  }

  /** Evicts more than one expired base for each new one, so that the table shrinks after a burst. */
  #makeRoom(nowMs: number): void {
    const bases = this.#bases;
    for (let evicted = 0; evicted < 2 && bases.oldest !== undefined; evicted++) {
      if (bases.size < this.#keysMax && nowMs - bases.oldest.sinceMs < CHAIN_MS_MAX) return;
      bases.delete(bases.oldest);
    }
  }

  /**
   * Forgets the key's base before a proposal, whose outcome may stay indeterminate.
   * @returns the base, if it has this version.
   */
  consume(key: KeyRef, { time, node }: Version): FastPathBase | undefined {
    const entry = this.#bases.get(key.hashHi, key.hashLo);
    const base = entry?.base;
    if (base === undefined) return undefined;
    // Not deleted: the key is about to be set again.
    entry!.time = 0;
    return base.version.time === time && base.version.node === node ? base : undefined;
  }
}
