/**
 * REPLICA_LOOKUP and LOOKED_UP, which batch the quorum reads of a coordinator that is no replica. It lists keys, and the replica replies
 * with the record or only the version of each. See PEERS.md for the fields.
 */
import { copyBetween, copyInLoop, readU64, viewOf, writeU64 } from '../base/bytes.ts';
import { VERSION_BYTES } from '../version/version.ts';
import { COMPARED_MAX, NO_WATERMARK, SHORT_KEY_BYTES } from './comparison-messages.ts';
import type { Frame } from './frame.ts';
import { LOOKED_UP, REPLICA_LOOKUP } from './message-type.ts';
import type { Outbox } from './outbox.ts';

/** Larger records are read individually. */
export const LOOKED_UP_BYTES_MAX = 4096;

// The bits of what an entry wants, besides the version.
export const WANTS_RECORD = 1;
/** If the key is absent. */
export const WANTS_WATERMARK = 2;

// An answer's length, or one of these.
export const NO_RECORD = 0;
/** The replica would have to wait for its disk. */
export const NOT_IN_MEMORY = 0xfffe;
/** The replica cannot answer in a batch for another reason. */
export const INCONCLUSIVE = 0xffff;
/** In place of a length: a u64 watermark follows, and then the answer. */
const WATERMARK = 0xfffd;
const WATERMARK_BYTES = 8;

/** REPLICA_LOOKUP starts with u64 clock · u32 configuration epoch. */
const PREFIX_BYTES = 12;
const EPOCH_OFFSET = 8;
/** Each entry: u64 key hash · u8 what it wants · u8 key length · key. */
const WANTS_OFFSET = 8;
const LENGTH_OFFSET = 9;
const ENTRY_BYTES = 10;
/** LOOKED_UP starts with u64 clock. Each answer: u16 length · the record or the version. */
const CLOCK_BYTES = 8;
const ANSWER_BYTES = 2;

interface ListedKey {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly length: number;
  readonly hashHi: number;
  readonly hashLo: number;
}

export function writeReplicaLookup(
  outbox: Outbox,
  id: number,
  clock: number,
  epoch: number,
  reads: readonly { readonly key: ListedKey }[],
  wants: Uint8Array,
): void {
  let size = PREFIX_BYTES;
  for (let i = 0; i < reads.length; i++) size += ENTRY_BYTES + reads[i]!.key.length;
  let at = outbox.begin(REPLICA_LOOKUP, 0, id, 0, size);
  const { bytes, view } = outbox;
  writeU64(view, at, clock);
  view.setUint32(at + EPOCH_OFFSET, epoch);
  at += PREFIX_BYTES;
  for (let i = 0; i < reads.length; i++) {
    const { key } = reads[i]!;
    view.setUint32(at, key.hashHi);
    view.setUint32(at + 4, key.hashLo);
    bytes[at + WANTS_OFFSET] = wants[i]!;
    bytes[at + LENGTH_OFFSET] = key.length;
    copyInLoop(bytes, at + ENTRY_BYTES, key.bytes, key.start, key.length);
    at += ENTRY_BYTES + key.length;
  }
}

/** The entries of a REPLICA_LOOKUP, as parallel arrays. The keys stay in the frame. */
export class KeyList {
  count = 0;
  readonly hashHi = new Uint32Array(COMPARED_MAX);
  readonly hashLo = new Int32Array(COMPARED_MAX);
  readonly wants = new Uint8Array(COMPARED_MAX);
  readonly starts = new Int32Array(COMPARED_MAX);
  readonly lengths = new Uint8Array(COMPARED_MAX);
}

/** @returns the epoch of the sender's configuration, or −1 if the frame is malformed. */
export function readReplicaLookup(frame: Frame, keys: KeyList): number {
  const { bytes, view, bodyStart, bodyLength } = frame;
  const end = bodyStart + bodyLength;
  let at = bodyStart + PREFIX_BYTES;
  let i = 0;
  for (; i < COMPARED_MAX && at + ENTRY_BYTES <= end; i++) {
    const length = bytes[at + LENGTH_OFFSET]!;
    if (
      length === 0 ||
      length > SHORT_KEY_BYTES ||
      bytes[at + WANTS_OFFSET]! > (WANTS_RECORD | WANTS_WATERMARK)
    )
      return -1;
    keys.hashHi[i] = view.getUint32(at);
    keys.hashLo[i] = view.getInt32(at + 4);
    keys.wants[i] = bytes[at + WANTS_OFFSET]!;
    keys.starts[i] = at + ENTRY_BYTES;
    keys.lengths[i] = length;
    at += ENTRY_BYTES + length;
  }
  if (frame.keyLength !== 0 || i === 0 || at !== end) return -1;
  keys.count = i;
  return view.getUint32(bodyStart + EPOCH_OFFSET);
}

/** Collects the answers of one LOOKED_UP, whose size is known only at the end. */
export class AnswerWriter {
  /** The operating system commits only the part that has been used. */
  readonly #view = viewOf(
    new Uint8Array(COMPARED_MAX * (2 * ANSWER_BYTES + WATERMARK_BYTES + LOOKED_UP_BYTES_MAX)),
  );
  #length = 0;

  addCode(code: typeof NO_RECORD | typeof NOT_IN_MEMORY | typeof INCONCLUSIVE): void {
    this.#view.setUint16(this.#length, code);
    this.#length += ANSWER_BYTES;
  }

  /** Precedes the answer for an absent key. */
  addWatermark(watermark: number): void {
    this.#view.setUint16(this.#length, WATERMARK);
    writeU64(this.#view, this.#length + ANSWER_BYTES, watermark);
    this.#length += ANSWER_BYTES + WATERMARK_BYTES;
  }

  addVersion(time: number, node: number): void {
    const at = this.#length + ANSWER_BYTES;
    this.#view.setUint16(this.#length, VERSION_BYTES);
    writeU64(this.#view, at, time);
    this.#view.setUint32(at + 8, node);
    this.#length = at + VERSION_BYTES;
  }

  /** @param length at most {@link LOOKED_UP_BYTES_MAX}. */
  addRecord(view: DataView, start: number, length: number): void {
    this.#view.setUint16(this.#length, length);
    copyBetween(this.#view, this.#length + ANSWER_BYTES, view, start, length);
    this.#length += ANSWER_BYTES + length;
  }

  writeTo(outbox: Outbox, id: number, clock: number): void {
    const at = outbox.begin(LOOKED_UP, 0, id, 0, CLOCK_BYTES + this.#length);
    writeU64(outbox.view, at, clock);
    copyBetween(outbox.view, at + CLOCK_BYTES, this.#view, 0, this.#length);
    this.#length = 0;
  }
}

/** The answers of a LOOKED_UP: the position of each in the frame, and its length or code. */
export class AnswerList {
  readonly starts = new Int32Array(COMPARED_MAX);
  readonly lengths = new Uint16Array(COMPARED_MAX);
  readonly watermarks = new Float64Array(COMPARED_MAX);
}

/** @returns whether the frame has exactly `count` answers. */
export function readLookedUp(
  { view, bodyStart, bodyLength }: Frame,
  count: number,
  answers: AnswerList,
): boolean {
  const end = bodyStart + bodyLength;
  let at = bodyStart + CLOCK_BYTES;
  for (let i = 0; i < count; i++) {
    const hasWatermark = at + ANSWER_BYTES + WATERMARK_BYTES <= end && view.getUint16(at) === WATERMARK;
    answers.watermarks[i] = hasWatermark ? readU64(view, at + ANSWER_BYTES) : NO_WATERMARK;
    if (hasWatermark) at += ANSWER_BYTES + WATERMARK_BYTES;
    if (at + ANSWER_BYTES > end) return false;
    const length = view.getUint16(at);
    at += ANSWER_BYTES;
    answers.starts[i] = at;
    answers.lengths[i] = length;
    if (length <= LOOKED_UP_BYTES_MAX) at += length;
    else if (length < NOT_IN_MEMORY) return false;
  }
  return at === end;
}
