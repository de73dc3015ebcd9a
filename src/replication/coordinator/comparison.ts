/**
 * Reads that one other replica is asked about in one message: this node has their records, and they are answered if that one holds the very
 * same versions. All others go on by themselves, as reads of the usual kind ({@link ReadRequest}), in what is left of their time.
 */

import type { Clock } from '../../ports/clock.js';
import { KeyRef } from '../../ring/key-ref.js';
import { isExpired, recordNode, recordTime } from '../../version/record.js';
import type { RecordBytes } from '../../version/record-ref.js';
import { COMPARED_MAX, isComparedShape, isSame, NamedVersions } from '../../wire/comparison-messages.js';
import type { Frame } from '../../wire/frame.js';
import type { Placement, ReplicaPeer, Responder } from '../peer.js';
import type { HeldVersions } from '../replica/held-versions.js';
import type { InFlight } from './request-table.js';

/** Longer keys are read by themselves. */
export const SHORT_KEY_BYTES = 64;

/**
 * So many are looked up together, so that memory is waited for once. More would not be faster, and each may turn out to be of a record that
 * takes 16 MiB when it is read by itself.
 */
const LOOK_MAX = 16;

/** What becomes of the reads. */
export interface ReadEnds {
  /** The record is what this node holds, as it was found last. @param sentMs when the other replica was asked. */
  onAgreed(key: KeyRef, startMs: number, sentMs: number, responder: Responder, token: number): void;
  /** It has to be read in the usual way. @param hasDiffered the other replica does not hold the same. */
  onLeft(
    key: KeyRef,
    startMs: number,
    budgetMs: number,
    responder: Responder,
    token: number,
    hasDiffered: boolean,
  ): void;
  /** The other replica takes longer than it usually does: all of them will be left. */
  onSlow(comparison: Comparison, nowMs: number): void;
  /** Nothing waits for a reply any more. */
  onDone(comparison: Comparison): void;
}

export class Comparison implements InFlight {
  index = 0;
  id = 0;
  /** Each read has its own. */
  readonly deadlineMs = Number.POSITIVE_INFINITY;
  peer: ReplicaPeer | undefined;
  placement: Placement | undefined;
  sentMs = 0;
  hedgeMs = 0;
  /** Of the records that it will answer with. */
  recordBytes = 0;
  readonly named = new NamedVersions();
  /** So many of them have been looked up here. */
  #looked = 0;
  #isLooking = false;
  readonly #clock: Clock;
  readonly #held: HeldVersions;
  readonly #ends: ReadEnds;
  readonly #keys = new Uint8Array(COMPARED_MAX * SHORT_KEY_BYTES);
  readonly #keyLengths = new Uint8Array(COMPARED_MAX);
  readonly #startMs = new Float64Array(COMPARED_MAX);
  readonly #budgetMs = new Float64Array(COMPARED_MAX);
  readonly #tokens = new Float64Array(COMPARED_MAX);
  readonly #responders: (Responder | undefined)[] = [];
  readonly #key = new KeyRef();

  constructor(clock: Clock, held: HeldVersions, ends: ReadEnds) {
    this.#clock = clock;
    this.#held = held;
    this.#ends = ends;
  }

  /** Reads in it. */
  get count(): number {
    return this.named.count;
  }

  /** Whether it takes no more, at least for now: whoever is refused while it looks may ask again at once. */
  get isFull(): boolean {
    return this.#isLooking || this.named.count === COMPARED_MAX;
  }

  /** The bytes of the key are copied: at most {@link SHORT_KEY_BYTES}. */
  add(key: KeyRef, startMs: number, budgetMs: number, responder: Responder, token: number): void {
    const i = this.named.count++;
    const { bytes, start, length } = key;
    const at = i * SHORT_KEY_BYTES;
    for (let j = 0; j < length; j++) this.#keys[at + j] = bytes[start + j]!;
    this.#keyLengths[i] = length;
    this.named.hashHi[i] = key.hashHi;
    this.named.hashLo[i] = key.hashLo;
    this.#startMs[i] = startMs;
    this.#budgetMs[i] = budgetMs;
    this.#tokens[i] = token;
    this.#responders[i] = responder;
    if (this.named.count - this.#looked === LOOK_MAX) this.look();
  }

  /** Finds what this node holds of the last ones; those that it cannot answer by that are left. */
  look(): void {
    const { named } = this;
    const { count } = named;
    const held = this.#held;
    const { record } = held;
    const from = this.#looked;
    held.touch(named.hashLo, from, count);
    this.#isLooking = true;
    named.count = from;
    for (let i = from; i < count; i++) {
      if (!held.find(this.#keyOf(i)) || isExpired(record.bytes, record.start, this.#clock.wallMs()))
        this.#leave(i, false);
      else this.#keep(i, record);
    }
    this.#looked = named.count;
    this.#isLooking = false;
  }

  #keep(from: number, { bytes, start, length }: RecordBytes): void {
    const { named } = this;
    const to = named.count++;
    named.time[to] = recordTime(bytes, start);
    named.node[to] = recordNode(bytes, start);
    this.recordBytes += length;
    if (from === to) return;
    this.#keys.copyWithin(to * SHORT_KEY_BYTES, from * SHORT_KEY_BYTES, (from + 1) * SHORT_KEY_BYTES);
    this.#keyLengths[to] = this.#keyLengths[from]!;
    named.hashHi[to] = named.hashHi[from]!;
    named.hashLo[to] = named.hashLo[from]!;
    this.#startMs[to] = this.#startMs[from]!;
    this.#budgetMs[to] = this.#budgetMs[from]!;
    this.#tokens[to] = this.#tokens[from]!;
    this.#responders[to] = this.#responders[from];
    this.#responders[from] = undefined;
  }

  /** It can be used again. */
  reset(): void {
    this.peer = undefined;
    this.placement = undefined;
    this.recordBytes = 0;
    this.named.count = 0;
    this.#looked = 0;
  }

  /** The other replica has answered. A reply that comes after the time of a read counts for it no more. */
  onCompared(frame: Frame): void {
    const { named } = this;
    const [nowMs, wallMs] = [this.#clock.monotonicMs(), this.#clock.wallMs()];
    if (!isComparedShape(frame, named.count)) return this.leaveAll();
    const held = this.#held;
    const { record } = held;
    for (let i = 0; i < named.count; i++) {
      const isAgreed = isSame(frame, i);
      const isAnswer =
        isAgreed &&
        nowMs < this.#startMs[i]! + this.#budgetMs[i]! &&
        held.findVersion(named.hashHi[i]!, named.hashLo[i]!, named.time[i]!, named.node[i]!) &&
        !isExpired(record.bytes, record.start, wallMs);
      if (!isAnswer) {
        this.#leave(i, !isAgreed);
        continue;
      }
      const responder = this.#responders[i]!;
      this.#responders[i] = undefined;
      this.#ends.onAgreed(this.#keyOf(i), this.#startMs[i]!, this.sentMs, responder, this.#tokens[i]!);
    }
    this.#ends.onDone(this);
  }

  /** None of them is answered by this. */
  leaveAll(): void {
    for (let i = 0; i < this.named.count; i++) this.#leave(i, false);
    this.#ends.onDone(this);
  }

  #leave(i: number, hasDiffered: boolean): void {
    const responder = this.#responders[i]!;
    this.#responders[i] = undefined;
    const [startMs, budgetMs, token] = [this.#startMs[i]!, this.#budgetMs[i]!, this.#tokens[i]!];
    this.#ends.onLeft(this.#keyOf(i), startMs, budgetMs, responder, token, hasDiffered);
  }

  #keyOf(i: number): KeyRef {
    const { hashHi, hashLo } = this.named;
    this.#key.set(this.#keys, i * SHORT_KEY_BYTES, this.#keyLengths[i]!, hashHi[i]!, hashLo[i]! >>> 0);
    return this.#key;
  }

  placeOf(peer: ReplicaPeer): number {
    return peer === this.peer ? 0 : -1;
  }

  /** A refusal, or its link was lost: what it can say comes as a COMPARED. */
  onReply(): void {
    this.leaveAll();
  }

  onSweep(nowMs: number): void {
    if (nowMs < this.hedgeMs) return;
    this.#ends.onSlow(this, nowMs);
    this.leaveAll();
  }

  onDeadline(): void {
    this.leaveAll();
  }

  onPlacement(): void {
    this.leaveAll();
  }
}
