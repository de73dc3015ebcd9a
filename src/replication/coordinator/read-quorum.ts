/**
 * The decision logic of a read, without I/O: tracks the version that each replica reported, and returns the next
 * action.
 *
 * A linearizable read returns a version only when R replicas have accepted that exact version. If the responses differ,
 * the newest version is first written back to the replicas that reported an older one. If one of those has meanwhile
 * accepted a still higher version, that one is written back instead (Attiya, Bar-Noy and Dolev 1995, with the
 * write-back only where needed). With R below a majority, the newest of R responses is returned without waiting for a
 * write-back.
 */
import { assert } from '../../base/errors.ts';
import { compareVersions } from '../../version/version.ts';

/** More responses are needed. */
export const WAIT = 0;
/** Return the newest version. */
export const RESPOND = 1;
/** Only the version of the newest record is known: fetch it from {@link ReadQuorum.newestHolder}. */
export const FETCH = 2;
/** Write the newest version back to the replicas for which {@link ReadQuorum.needsRepair} holds. */
export const WRITE_BACK = 3;
export type ReadDecision = typeof WAIT | typeof RESPOND | typeof FETCH | typeof WRITE_BACK;

const NO_RESPONSE = -1;
const DIFFERENT = -2;

export class ReadQuorum {
  #needed = 0;
  #linearizable = true;
  /** Version time by replica; NO_RESPONSE until it has responded. */
  readonly #time: number[] = [];
  readonly #node: number[] = [];
  #newestTime = 0;
  #newestNode = 0;
  #recordTime = 0;
  #recordNode = 0;
  /** The GC watermark of all responses, including discarded ones. Negative if they differ. */
  watermark = NO_RESPONSE;

  /** Starts over for `replicas` replicas, of which `needed` must agree. */
  reset(replicas: number, needed: number, linearizable: boolean): void {
    this.#needed = needed;
    this.#linearizable = linearizable;
    if (this.#time.length > replicas) this.#time.length = this.#node.length = replicas;
    for (let i = 0; i < replicas; i++) {
      this.#time[i] = NO_RESPONSE;
      this.#node[i] = 0;
    }
    this.#newestTime = 0;
    this.#newestNode = 0;
    this.#recordTime = 0;
    this.#recordNode = 0;
    this.watermark = NO_RESPONSE;
  }

  onWatermark(watermark: number): void {
    this.watermark = this.watermark === NO_RESPONSE || this.watermark === watermark ? watermark : DIFFERENT;
  }

  get newestTime(): number {
    return this.#newestTime;
  }

  get holdsRecord(): boolean {
    return this.#recordTime > 0;
  }

  get newestNode(): number {
    return this.#newestNode;
  }

  /**
   * Replica `index` holds, or has now accepted, this version. A replica's version never decreases, except to time 0
   * when the tombstone that it reported earlier has been collected.
   */
  onVersion(index: number, time: number, node: number): void {
    assert(index >= 0 && index < this.#time.length, 'a read counts only replicas of its key');
    const order = compareVersions(time, node, this.#time[index]!, this.#node[index]!);
    if (time === 0 && order < 0) return this.#onCollected(this.#time[index]!, this.#node[index]!);
    if (order > 0) {
      this.#time[index] = time;
      this.#node[index] = node;
    }
    this.#raise(time, node);
  }

  /** A tombstone is collected only once all replicas have it, so every reported version up to it is gone too. */
  #onCollected(time: number, node: number): void {
    for (let i = 0; i < this.#time.length; i++) {
      if (this.#time[i] === NO_RESPONSE || compareVersions(this.#time[i]!, this.#node[i]!, time, node) > 0)
        continue;
      this.#time[i] = 0;
      this.#node[i] = 0;
    }
    this.#findNewest();
  }

  /** Discards the response of a replica that has failed. */
  forget(index: number): void {
    this.#time[index] = NO_RESPONSE;
    this.#findNewest();
  }

  #findNewest(): void {
    this.#newestTime = 0;
    this.#newestNode = 0;
    for (let i = 0; i < this.#time.length; i++) {
      if (this.#time[i] !== NO_RESPONSE) this.#raise(this.#time[i]!, this.#node[i]!);
    }
    // Drop a record that no remaining response supports.
    if (this.#recordTime !== this.#newestTime || this.#recordNode !== this.#newestNode) this.holdRecord(0, 0);
  }

  /** Makes the expired form of a record, which the coordinator created itself, the newest version. */
  adopt(time: number, node: number): void {
    this.#raise(time, node);
    this.holdRecord(time, node);
  }

  /** The coordinator has the record of this version. */
  holdRecord(time: number, node: number): void {
    this.#recordTime = time;
    this.#recordNode = node;
  }

  /** Whether replica `index` reported a version older than the newest. */
  needsRepair(index: number): boolean {
    return this.#time[index] !== NO_RESPONSE && !this.#isNewest(index);
  }

  /** A replica that holds the newest version, or −1. */
  newestHolder(): number {
    for (let i = 0; i < this.#time.length; i++) if (this.#isNewest(i)) return i;
    return -1;
  }

  decide(): ReadDecision {
    let responded = 0;
    let agreeing = 0;
    for (let i = 0; i < this.#time.length; i++) {
      if (this.#time[i] === NO_RESPONSE) continue;
      responded++;
      if (this.#isNewest(i)) agreeing++;
    }
    if (responded < this.#needed) return WAIT;
    if (this.#recordTime !== this.#newestTime || this.#recordNode !== this.#newestNode) return FETCH;
    return !this.#linearizable || agreeing >= this.#needed ? RESPOND : WRITE_BACK;
  }

  #isNewest(index: number): boolean {
    return this.#time[index] === this.#newestTime && this.#node[index] === this.#newestNode;
  }

  #raise(time: number, node: number): void {
    if (compareVersions(time, node, this.#newestTime, this.#newestNode) > 0) {
      this.#newestTime = time;
      this.#newestNode = node;
    }
  }
}
