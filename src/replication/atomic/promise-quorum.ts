/**
 * Decides a prepare round. A majority must promise the ballot, and the newest record among them is the base. If they
 * differ, the base is written back first: a majority must have recorded it, so that its writer never concludes that it
 * did not take effect.
 */
import { isAbove, isSameVersion, NO_VERSION, type Version } from '../../version/version.ts';

/** More replies are needed. */
export const WAIT = 0;
/** A majority has promised and has recorded the base. */
export const COMPUTE = 1;
/** The base must be written back first. */
export const WRITE_BACK = 2;
/** A majority cannot promise this ballot any more. */
export const REJECTED = 3;
export type PromiseDecision = typeof WAIT | typeof COMPUTE | typeof WRITE_BACK | typeof REJECTED;

export class PromiseQuorum {
  #needed = 0;
  /** What each replica held when it promised. */
  readonly #held: (Version | undefined)[] = [];
  /** The newest version. */
  base: Version = NO_VERSION;
  /** The version that the replicas were asked to store and to compare with. */
  sentBase: Version = NO_VERSION;
  /** The highest tombstone GC watermark among the replicas that have promised. */
  watermark = 0;

  /** Starts over with this number of replicas. */
  reset(replicas: number, needed: number): void {
    this.#needed = needed;
    this.watermark = 0;
    this.restart(replicas, NO_VERSION);
  }

  /**
   * Starts another exchange with the replicas. @param sentBase the version that they must store first; time 0 for none.
   */
  restart(replicas: number, sentBase: Version): void {
    if (this.#held.length > replicas) this.#held.length = replicas;
    for (let i = 0; i < replicas; i++) this.#held[i] = undefined;
    this.base = sentBase;
    this.sentBase = sentBase;
  }

  /** A replica has promised, and holds this version. @returns whether that is the newest now. */
  onPromise(replica: number, version: Version): boolean {
    this.#held[replica] = version;
    if (!isAbove(version, this.base)) return false;
    this.base = version;
    return true;
  }

  onWatermark(watermark: number): void {
    this.watermark = Math.max(this.watermark, watermark);
  }

  /** The base has expired, and its tombstone replaces it. */
  expire(tombstone: Version): void {
    this.base = tombstone;
  }

  /** @param outstanding replicas that may still promise. */
  decide(outstanding: number): PromiseDecision {
    let promised = 0;
    for (const version of this.#held) if (version !== undefined) promised++;
    if (promised < this.#needed) return promised + outstanding < this.#needed ? REJECTED : WAIT;
    return this.isBaseCommitted || isSameVersion(this.sentBase, this.base) ? COMPUTE : WRITE_BACK;
  }

  /** Whether a majority holds the base: only then can a batch be answered without a write. */
  get isBaseCommitted(): boolean {
    let holders = 0;
    for (const version of this.#held)
      if (version !== undefined && isSameVersion(version, this.base)) holders++;
    return holders >= this.#needed;
  }
}
