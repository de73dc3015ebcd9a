/**
 * The batched reads of a coordinator that is no replica. Each read is in the batches of two replicas: one sends its record, and the other
 * its version. The read succeeds if they agree, and otherwise falls back to an individual request, with the rest of its timeout.
 * If the caller knows a record already, both send their version.
 */
import { copyBetween, readU64 } from '../../base/bytes.ts';
import { FLOAT_ZERO } from '../../base/float-zero.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import {
  checkRecord,
  isProvisional,
  isRecordShape,
  needsExpiry,
  recordNode,
  recordNodeIn,
  recordTime,
  recordTimeIn,
} from '../../version/record.ts';
import { type RecordBytes, RecordRef } from '../../version/record-ref.ts';
import { VERSION_BYTES } from '../../version/version.ts';
import { COMPARED_MAX, NO_WATERMARK } from '../../wire/comparison-messages.ts';
import type { Frame } from '../../wire/frame.ts';
import {
  AnswerList,
  INCONCLUSIVE,
  NO_RECORD,
  NOT_IN_MEMORY,
  readLookedUp,
  WANTS_RECORD,
  WANTS_WATERMARK,
  writeReplicaLookup,
} from '../../wire/lookup-messages.ts';
import { LOOKED_UP } from '../../wire/message-type.ts';
import type { KnownRecord, Responder } from '../peer.ts';
import { OwnRecord } from './own-record.ts';
import { type BatchListener, ReadBatch } from './read-batch.ts';
import type { RequestContext } from './request.ts';

const POOL_MAX = 1024;
const ABSENT: RecordBytes = new RecordRef();
const answers = new AnswerList();
const received = new RecordRef();

/** One read, which two batches share. */
export class RemoteRead {
  readonly key = new KeyRef();
  startMs = FLOAT_ZERO;
  timeoutMs = FLOAT_ZERO;
  token = FLOAT_ZERO;
  /** Undefined once the read has succeeded or fallen back. */
  responder: Responder | undefined;
  /** The batches that still list it. */
  batches = 0;
  /** The version of the first answer; time 0 for no record. */
  time = FLOAT_ZERO;
  node = FLOAT_ZERO;
  /** That of the first answer. After the second, {@link NO_WATERMARK} unless both have the same. */
  watermark = FLOAT_ZERO;
  known: KnownRecord | undefined;
  /** The record, if it has arrived first. */
  readonly record = new OwnRecord();
  trackedBytes = 0;

  agreesWith(time: number, node: number): boolean {
    return time === this.time && node === this.node;
  }
}

export class RemoteReadPool {
  readonly #free: RemoteRead[] = [];

  /** The key is copied. */
  take(key: KeyRef, startMs: number, timeoutMs: number, responder: Responder, token: number): RemoteRead {
    const read = this.#free.pop() ?? new RemoteRead();
    read.key.copyFrom(key);
    read.startMs = startMs;
    read.timeoutMs = timeoutMs;
    read.responder = responder;
    read.token = token;
    return read;
  }

  recycle(read: RemoteRead): void {
    read.known = undefined;
    if (this.#free.length < POOL_MAX) this.#free.push(read);
  }
}

export class Lookup extends ReadBatch {
  readonly #context: RequestContext;
  readonly #pool: RemoteReadPool;
  #reads: RemoteRead[] = [];
  readonly #wants = new Uint8Array(COMPARED_MAX);

  constructor(context: RequestContext, pool: RemoteReadPool, listener: BatchListener) {
    super(listener);
    this.#context = context;
    this.#pool = pool;
  }

  get count(): number {
    return this.#reads.length;
  }

  get room(): number {
    return COMPARED_MAX - this.#reads.length;
  }

  add(read: RemoteRead, wantsRecord: boolean): void {
    const watermark = read.responder!.onWatermark === undefined ? 0 : WANTS_WATERMARK;
    this.#wants[this.#reads.length] = (wantsRecord ? WANTS_RECORD : 0) | watermark;
    this.#reads.push(read);
    read.batches++;
  }

  write(clock: number): void {
    const { peer, id, placement } = this;
    writeReplicaLookup(peer!.outbox, id, clock, placement!.epoch, this.#reads, this.#wants);
  }

  override reset(): void {
    super.reset();
    this.#reads = [];
  }

  onAnswers(frame: Frame): void {
    const reads = this.#reads;
    if (frame.type !== LOOKED_UP || !readLookedUp(frame, reads.length, answers)) return this.fallBackAll();
    for (let i = 0; i < reads.length; i++) {
      const read = reads[i]!;
      const length = answers.lengths[i]!;
      if (length >= NOT_IN_MEMORY) this.#fallBack(read, length === INCONCLUSIVE);
      else if (read.responder !== undefined) {
        const watermark = answers.watermarks[i]!;
        read.watermark = read.batches === 2 || read.watermark === watermark ? watermark : NO_WATERMARK;
        this.#onAnswer(
          read,
          received.set(frame.bytes, frame.view, answers.starts[i]!, length),
          (this.#wants[i]! & WANTS_RECORD) !== 0,
        );
      }
      this.#leave(read);
    }
    this.listener.onDone(this);
  }

  #onAnswer(read: RemoteRead, answer: RecordRef, isRecord: boolean): void {
    const { view, start, length } = answer;
    let [time, node] = [0, 0];
    if (length !== NO_RECORD) {
      if (isRecord ? !this.#isIntact(answer, read) : length !== VERSION_BYTES)
        return this.#fallBack(read, true);
      time = isRecord ? recordTimeIn(view, start) : readU64(view, start);
      node = isRecord ? recordNodeIn(view, start) : view.getUint32(start + 8);
    }
    if (read.batches === 2) return this.#keepFirst(read, time, node, isRecord ? answer : undefined);
    if (!read.agreesWith(time, node)) return this.#fallBack(read, true);
    const { known } = read;
    if (time === 0) this.#respond(read, ABSENT);
    else if (known === undefined) this.#respond(read, isRecord ? answer : read.record);
    else if (read.agreesWith(recordTime(known.bytes, known.start), recordNode(known.bytes, known.start)))
      this.#respond(read, known);
    else this.#fallBack(read, false);
  }

  #isIntact({ bytes, start, length }: RecordRef, { key }: RemoteRead): boolean {
    if (isRecordShape(bytes, start, length) && checkRecord(bytes, key.hashLo, start, length)) return true;
    this.#context.counters.damagedRecords++;
    return false;
  }

  #keepFirst(read: RemoteRead, time: number, node: number, record: RecordRef | undefined): void {
    read.time = time;
    read.node = node;
    if (record === undefined) return;
    read.record.reserve(record.length);
    copyBetween(read.record.view, read.record.start, record.view, record.start, record.length);
    this.#context.trackBytes(read, record.length);
  }

  /** Only an individual read waits for an intent, or expires a record or its fields. */
  #respond(read: RemoteRead, record: KnownRecord): void {
    const { clock } = this.#context;
    const { bytes, start, length } = record;
    const responder = read.responder!;
    const isResult =
      length === 0 ||
      (!needsExpiry(bytes, start, clock.wallMs()) &&
        (responder.onIntent !== undefined || !isProvisional(bytes, start)));
    if (!isResult || clock.monotonicMs() >= read.startMs + read.timeoutMs) return this.#fallBack(read, false);
    read.responder = undefined;
    if (read.watermark !== NO_WATERMARK) responder.onWatermark?.(read.watermark);
    this.listener.onAgreed(read.key, record, read.startMs, this.sentMs, responder, read.token);
  }

  fallBackAll(): void {
    for (const read of this.#reads) {
      this.#fallBack(read, false);
      this.#leave(read);
    }
    this.listener.onDone(this);
  }

  #fallBack(read: RemoteRead, hasDiffered: boolean): void {
    const { responder } = read;
    if (responder === undefined) return;
    read.responder = undefined;
    this.listener.onFallBack(read.key, read.startMs, read.timeoutMs, responder, read.token, hasDiffered);
  }

  #leave(read: RemoteRead): void {
    if (--read.batches > 0) return;
    if (read.trackedBytes > 0) this.#context.trackBytes(read, 0);
    this.#pool.recycle(read);
  }
}
