/** One entry of the promise table in `key-promises.ts`. */
import { REQUEST_TIMEOUT_MS_MAX } from '../../../base/limits.ts';
import type { KeyRef } from '../../../ring/key-ref.ts';
import { KeyEntry } from '../../recent-keys.ts';
import type { PromiseSpan } from './promise-span.ts';

/** A replica's latest promise for one key: to accept nothing below a ballot. The key's next promise overwrites it. */
export class KeyPromise extends KeyEntry {
  /** The key as a Latin-1 string, which takes a fraction of the memory of an array. */
  id = '';
  /** The ballot; time 0 after a release with no previous promise. */
  time = 0;
  node = 0;
  /** The outstanding promise that this one replaced, if any. It applies again when this one is released. */
  previousTime = 0;
  previousNode = 0;
  previousPromisedAtMs = 0;
  /** The slot's ownership epoch (`Placement.since`) when the oldest outstanding promise was made. */
  since = 0;
  /** The replica holds a record at or above the ballot, or the promise was released. */
  hasEnded = false;
  promisedAtMs = 0;
  /** How long the promise is remembered after it has ended (monotonic). */
  retainUntilMs = 0;
  /** This promise and the key's earlier ones. */
  spans: PromiseSpan | undefined;

  isFor({ bytes, start, length }: KeyRef): boolean {
    const { id } = this;
    if (id.length !== length) return false;
    for (let i = 0; i < length; i++) if (id.charCodeAt(i) !== bytes[start + i]) return false;
    return true;
  }

  /** Makes this an outstanding promise to the ballot. */
  setBallot(time: number, node: number, promisedAtMs: number): void {
    this.time = time;
    this.node = node;
    this.promisedAtMs = promisedAtMs;
    this.hasEnded = false;
  }

  /** Rounds up, because V8 allocates an object for a field that holds fractions. */
  retainFrom(nowMs: number): void {
    this.retainUntilMs = Math.ceil(nowMs) + REQUEST_TIMEOUT_MS_MAX;
  }

  hasBallot(time: number, node: number): boolean {
    return this.time === time && this.node === node;
  }

  setPrevious(time: number, node: number, promisedAtMs: number): void {
    this.previousTime = time;
    this.previousNode = node;
    this.previousPromisedAtMs = promisedAtMs;
  }

  /** The proposer has proposed nothing and never will, so the previous promise applies again. */
  release(): void {
    this.time = this.previousTime;
    this.node = this.previousNode;
    // Keep the previous promise's age. If it looked recent again, replicas could take turns protecting it, and no
    // proposer would get a majority.
    this.promisedAtMs = this.previousPromisedAtMs;
    this.hasEnded = this.time === 0;
  }
}
