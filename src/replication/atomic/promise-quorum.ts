/**
 * The decision of an atomic operation, as a value: what it is to be computed from.
 *
 * A majority of the replicas must have promised to take nothing below its ballot. What is newest among them is the base. Where they
 * differ, they are brought it first: a majority must know of it, so that whoever wrote it is never told that it has not taken place.
 */
import { compareVersions, NO_VERSION, type Version } from '../../version/version.js';

/** More answers are needed, or those under way have to come first. */
export const WAIT = 0;
/** Everybody who has to knows the base. */
export const COMPUTE = 1;
/** The newest record must be brought to the others. */
export const BRING = 2;
/** Others are at it: their promises are in the way. */
export const GIVE_WAY = 3;
export type PromiseDecision = typeof WAIT | typeof COMPUTE | typeof BRING | typeof GIVE_WAY;

export class PromiseQuorum {
  #needed = 0;
  /** What each replica held when it promised. */
  readonly #held: (Version | undefined)[] = [];
  /** The newest version. */
  base: Version = NO_VERSION;
  /** What the replicas were asked to take, and to compare with. */
  brought: Version = NO_VERSION;
  /** The highest tombstone GC watermark among the replicas that have promised. */
  watermark = 0;

  /** Starts over for a key with so many replicas. */
  reset(replicas: number, needed: number): void {
    this.#needed = needed;
    this.watermark = 0;
    this.askAnew(replicas, NO_VERSION);
  }

  /** The replicas are asked again. @param brought what they are to take first; version 0: nothing. */
  askAnew(replicas: number, brought: Version): void {
    this.#held.length = 0;
    for (let i = 0; i < replicas; i++) this.#held.push(undefined);
    this.base = brought;
    this.brought = brought;
  }

  /** A replica has promised, and holds this version. @returns whether that is the newest now. */
  hear(replica: number, version: Version): boolean {
    this.#held[replica] = version;
    if (!isAbove(version, this.base)) return false;
    this.base = version;
    return true;
  }

  hearWatermark(watermark: number): void {
    this.watermark = Math.max(this.watermark, watermark);
  }

  /** The base has expired: it is its tombstone that everything is computed from now. */
  expire(tombstone: Version): void {
    this.base = tombstone;
  }

  /** @param open replicas that may still promise. */
  decide(open: number): PromiseDecision {
    const promised = this.#held.filter((version) => version !== undefined).length;
    if (promised < this.#needed) return promised + open < this.#needed ? GIVE_WAY : WAIT;
    return this.isSettled || isSame(this.brought, this.base) ? COMPUTE : BRING;
  }

  /** Whether a majority holds the base: only then it may be answered without writing anything. */
  get isSettled(): boolean {
    const holders = this.#held.filter((version) => version !== undefined && isSame(version, this.base));
    return holders.length >= this.#needed;
  }
}

function isAbove(a: Version, b: Version): boolean {
  return compareVersions(a.time, a.node, b.time, b.node) > 0;
}

function isSame(a: Version, b: Version): boolean {
  return a.time === b.time && a.node === b.node;
}
