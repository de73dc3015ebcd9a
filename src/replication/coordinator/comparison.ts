/**
 * One batch of reads that is sent to one other replica as a REPLICA_COMPARE message. The message lists the versions
 * that the local replica holds, and a read succeeds if the other replica holds the same version. Every other read falls
 * back to an individual {@link ReadRequest}, with the rest of its timeout.
 *
 * A read that has a witness or asks for the GC watermark may also list its key as absent. The other replica must then have the same watermark.
 *
 * The local replica is checked again when the reply arrives. It has then held the listed record all the time, so a majority held it during the
 * peer's step, and the confirmed reads are a snapshot (`test/model/comparison.ts`).
 */

import type { Clock } from '../../ports/clock.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { isProvisional, isTombstone, needsExpiry, recordNode, recordTime } from '../../version/record.ts';
import { type RecordBytes, RecordRef } from '../../version/record-ref.ts';
import { isSharedVersion } from '../../version/version.ts';
import {
  COMPARED_MAX,
  isComparedShape,
  isSame,
  NO_WATERMARK,
  SHORT_KEY_BYTES,
  VersionList,
  writeReplicaCompare,
} from '../../wire/comparison-messages.ts';
import type { Frame } from '../../wire/frame.ts';
import { COMPARED } from '../../wire/message-type.ts';
import type { Responder } from '../peer.ts';
import { type HeldVersions, listedKey } from '../replica/held-versions.ts';
import { mayCopyNow } from './large-reads.ts';
import { type BatchListener, ReadBatch } from './read-batch.ts';
import type { Step } from './witness.ts';

const NO_RECORD: RecordBytes = new RecordRef();

/**
 * Keys looked up together, so that their cache misses overlap. A larger batch is no faster, and each key may turn out
 * to have a 16 MiB record that must be read individually.
 */
const LOOKUP_BATCH = 16;

export class Comparison extends ReadBatch {
  readonly named = new VersionList();
  /** How many of the reads have been looked up locally. */
  #lookedUp = 0;
  #isLookingUp = false;
  readonly #clock: Clock;
  readonly #held: HeldVersions;
  readonly #startMs = new Float64Array(COMPARED_MAX);
  readonly #timeoutMs = new Float64Array(COMPARED_MAX);
  readonly #tokens = new Float64Array(COMPARED_MAX);
  readonly #responders: (Responder | undefined)[] = [];
  readonly #key = new KeyRef();

  constructor(clock: Clock, held: HeldVersions, listener: BatchListener) {
    super(listener);
    this.#clock = clock;
    this.#held = held;
  }

  get count(): number {
    return this.named.count;
  }

  /** None during a lookup, because a read that falls back can fail synchronously, and its caller can start another. */
  get room(): number {
    return this.#isLookingUp ? 0 : COMPARED_MAX - this.named.count;
  }

  /** The key is copied, and must not exceed {@link SHORT_KEY_BYTES}. */
  add(key: KeyRef, startMs: number, timeoutMs: number, responder: Responder, token: number): void {
    const i = this.named.count++;
    const { bytes, start, length } = key;
    const { keys, keyLengths } = this.named;
    const at = i * SHORT_KEY_BYTES;
    for (let j = 0; j < length; j++) keys[at + j] = bytes[start + j]!;
    keyLengths[i] = length;
    this.named.hashHi[i] = key.hashHi;
    this.named.hashLo[i] = key.hashLo;
    this.#startMs[i] = startMs;
    this.#timeoutMs[i] = timeoutMs;
    this.#tokens[i] = token;
    this.#responders[i] = responder;
    if (this.named.count - this.#lookedUp === LOOKUP_BATCH) this.#lookUp();
  }

  /** Looks up the newly added keys locally. A read falls back if the lookup fails, or the record cannot be its result. */
  #lookUp(): void {
    const { named } = this;
    const { count } = named;
    const from = this.#lookedUp;
    this.#held.touch(named.hashLo, from, count);
    this.#isLookingUp = true;
    named.count = from;
    for (let i = from; i < count; i++) if (!this.#tryKeep(i)) this.#fallBack(i, false);
    this.#lookedUp = named.count;
    this.#isLookingUp = false;
  }

  /** Only an individual read waits for an intent, or expires a record or its fields. */
  #tryKeep(i: number): boolean {
    const held = this.#held;
    const key = this.#keyOf(i);
    const responder = this.#responders[i]!;
    if (!held.find(key)) {
      if (!listsAbsence(responder) || !held.lacks(key)) return false;
      this.#keep(i, 0, 0, held.watermarkOf(key.hashHi));
      return true;
    }
    const { bytes, start } = held.record;
    const node = recordNode(bytes, start);
    let watermark = NO_WATERMARK;
    if (needsExpiry(bytes, start, this.#clock.wallMs())) return false;
    if (isProvisional(bytes, start)) {
      if (responder.onIntent === undefined) return false;
    } else if (isTombstone(bytes, start)) {
      // Another key's tombstone may have the same version, so an individual read decides.
      if (isSharedVersion(node)) return false;
      if (listsAbsence(responder)) watermark = held.watermarkOf(key.hashHi);
    }
    this.#keep(i, recordTime(bytes, start), node, watermark);
    return true;
  }

  #keep(from: number, time: number, node: number, watermark: number): void {
    const { named } = this;
    const to = named.count++;
    named.time[to] = time;
    named.node[to] = node;
    named.watermark[to] = watermark;
    if (from === to) return;
    named.keys.copyWithin(to * SHORT_KEY_BYTES, from * SHORT_KEY_BYTES, (from + 1) * SHORT_KEY_BYTES);
    named.keyLengths[to] = named.keyLengths[from]!;
    named.hashHi[to] = named.hashHi[from]!;
    named.hashLo[to] = named.hashLo[from]!;
    this.#startMs[to] = this.#startMs[from]!;
    this.#timeoutMs[to] = this.#timeoutMs[from]!;
    this.#tokens[to] = this.#tokens[from]!;
    this.#responders[to] = this.#responders[from];
    this.#responders[from] = undefined;
  }

  override close(): void {
    this.#lookUp();
  }

  write(clock: number): void {
    writeReplicaCompare(this.peer!.outbox, this.id, clock, this.placement!.epoch, this.named);
  }

  override reset(): void {
    super.reset();
    this.named.count = 0;
    this.#lookedUp = 0;
  }

  onAnswers(frame: Frame, stepNumber: number): void {
    const { named } = this;
    const [nowMs, wallMs] = [this.#clock.monotonicMs(), this.#clock.wallMs()];
    if (frame.type !== COMPARED || !isComparedShape(frame, named.count)) return this.fallBackAll();
    const held = this.#held;
    const { record } = held;
    let step: Step | undefined;
    held.touch(named.hashLo, 0, named.count);
    for (let i = 0; i < named.count; i++) {
      const isAgreed = isSame(frame, i);
      const isMissing = named.time[i] === 0;
      const canRespond =
        isAgreed &&
        nowMs < this.#startMs[i]! + this.#timeoutMs[i]! &&
        (named.watermark[i] === NO_WATERMARK || this.#isStillAbsent(i)) &&
        (isMissing ||
          (held.findVersion(named.hashHi[i]!, named.hashLo[i]!, named.time[i]!, named.node[i]!) &&
            !needsExpiry(record.bytes, record.start, wallMs) &&
            mayCopyNow(this.#responders[i]!, record.length)));
      if (!canRespond) {
        this.#fallBack(i, !isAgreed);
        continue;
      }
      const responder = this.#responders[i]!;
      this.#responders[i] = undefined;
      if (named.watermark[i] !== NO_WATERMARK) responder.onWatermark?.(named.watermark[i]!);
      const { witness } = responder;
      if (witness !== undefined) {
        step ??= { peer: this.peer!, number: stepNumber };
        witness.step = step;
      }
      this.listener.onAgreed(
        this.#keyOf(i),
        isMissing ? NO_RECORD : record,
        this.#startMs[i]!,
        this.sentMs,
        responder,
        this.#tokens[i]!,
      );
    }
    this.listener.onDone(this);
  }

  /** A tombstone's version is checked like a value's. */
  #isStillAbsent(i: number): boolean {
    const { hashHi, time, watermark } = this.named;
    const held = this.#held;
    return held.watermarkOf(hashHi[i]!) === watermark[i] && (time[i] !== 0 || held.lacks(this.#keyOf(i)));
  }

  fallBackAll(): void {
    for (let i = 0; i < this.named.count; i++) this.#fallBack(i, false);
    this.listener.onDone(this);
  }

  #fallBack(i: number, hasDiffered: boolean): void {
    const responder = this.#responders[i]!;
    this.#responders[i] = undefined;
    const [startMs, timeoutMs, token] = [this.#startMs[i]!, this.#timeoutMs[i]!, this.#tokens[i]!];
    this.listener.onFallBack(this.#keyOf(i), startMs, timeoutMs, responder, token, hasDiffered);
  }

  #keyOf(i: number): KeyRef {
    return listedKey(this.named, i, this.#key);
  }
}

function listsAbsence(responder: Responder): boolean {
  return responder.witness !== undefined || responder.onWatermark !== undefined;
}
