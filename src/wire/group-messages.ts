/**
 * The messages of groups: GROUP_STAGE and its reply GROUP_STAGED, and GROUP_COMMIT and its reply GROUP_COMMITTED. See PEERS.md for the fields.
 * A coordinator passes the same bodies to its own replica, so the writers and readers here work on any buffer.
 */
import {
  type ByteSlice,
  copyBetween,
  copyKey,
  latin1,
  readU64,
  writeLatin1,
  writeU64,
} from '../base/bytes.ts';
import { KEY_BYTES_MAX } from '../base/limits.ts';
import { holdsRoot, isRecordShape } from '../version/record.ts';
import { RecordRef } from '../version/record-ref.ts';
import { VERSION_TIME_MAX } from '../version/version.ts';
import { GROUP_COMMIT, GROUP_COMMITTED, GROUP_STAGED } from './message-type.ts';
import type { Outbox } from './outbox.ts';

/** The most commands in a group, and so the most keys and records. */
export const GROUP_ITEMS_MAX = 512;
/** An outcome has a bit for each record. */
export const OUTCOME_BYTES_MAX = GROUP_ITEMS_MAX / 8;

// The flags of a staged key.
/** A result depends on the key's stored state. */
export const READS_STATE = 1;
/** The replica answers with its record. */
export const WANTS_RECORD = 2;
/** Its records are proposals of Paxos, so an outstanding promise up to their version is no obstacle. */
export const PROPOSAL = 4;

// The flags of an answer. Without HELD and ABSTAINS, the key is refused.
export const HELD = 1;
/** The replica votes on the key. */
export const VOTES = 2;
/** Its record has a value. */
export const EXISTS = 4;
/** Its record is not in the log yet. */
export const UNLOGGED = 8;
/** It cannot take part, and counts as failed. */
export const ABSTAINS = 16;

/** What a replica reports in GROUP_COMMITTED, by its number in the frame's flags. Only `received` is followed by another report. */
export const COMMIT_STATUSES = ['received', 'confirmed', 'unconfirmed', 'aborted', 'dropped'] as const;
export type CommitStatus = (typeof COMMIT_STATUSES)[number];

const CLOCK_BYTES = 8;
/** GROUP_STAGE starts with u64 clock · u32 epoch · u64 group · u16 length of the names · names. */
const EPOCH_OFFSET = 8;
const GROUP_OFFSET = 12;
const NAMES_OFFSET = 20;
const STAGE_PREFIX_BYTES = 22;
const NAME_SEPARATOR = ',';
/** Each key: u64 hash · u8 flags · u8 missed replicas · u16 key length · u32 length of its records · key · records. */
const FLAGS_OFFSET = 8;
const MISSED_OFFSET = 9;
const KEY_LENGTH_OFFSET = 10;
const RECORDS_OFFSET = 12;
export const STAGED_KEY_BYTES = 16;
/** Each record: u16 index · u32 length · record. */
export const STAGED_RECORD_BYTES = 6;
/** Each answer: u8 flags · u64 time · u32 node · u32 record length · record. */
const ANSWER_BYTES = 17;
/** GROUP_COMMIT: u64 clock · u64 group · outcome. */
export const COMMIT_PREFIX_BYTES = 16;

interface Key {
  bytes: Uint8Array;
  start: number;
  length: number;
  hashHi: number;
  hashLo: number;
}

export interface StageHeader {
  readonly clock: number;
  readonly epoch: number;
  readonly group: number;
  /** From {@link joinNames}. */
  readonly participants: string;
}

export function joinNames(names: readonly string[]): string {
  return names.join(NAME_SEPARATOR);
}

export function stageHeaderBytes({ participants }: StageHeader): number {
  return STAGE_PREFIX_BYTES + participants.length;
}

/** Writes the body of a GROUP_STAGE into space that the caller has reserved. */
export class StageWriter {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at: number;

  constructor({ bytes, view }: Pick<ByteSlice, 'bytes' | 'view'>, at: number, header: StageHeader) {
    this.#bytes = bytes;
    this.#view = view;
    writeU64(view, at, header.clock);
    view.setUint32(at + EPOCH_OFFSET, header.epoch);
    writeU64(view, at + GROUP_OFFSET, header.group);
    view.setUint16(at + NAMES_OFFSET, header.participants.length);
    writeLatin1(bytes, at + STAGE_PREFIX_BYTES, header.participants);
    this.#at = at + stageHeaderBytes(header);
  }

  /** @param recordsBytes the size of the records that follow, each with {@link STAGED_RECORD_BYTES}. */
  addKey(key: Key, flags: number, missed: number, recordsBytes: number): void {
    const view = this.#view;
    const at = this.#at;
    view.setUint32(at, key.hashHi);
    view.setUint32(at + 4, key.hashLo);
    view.setUint8(at + FLAGS_OFFSET, flags);
    view.setUint8(at + MISSED_OFFSET, missed);
    view.setUint16(at + KEY_LENGTH_OFFSET, key.length);
    view.setUint32(at + RECORDS_OFFSET, recordsBytes);
    copyKey(this.#bytes, at + STAGED_KEY_BYTES, key.bytes, key.start, key.length);
    this.#at = at + STAGED_KEY_BYTES + key.length;
  }

  addRecord(index: number, { view, start, length }: ByteSlice): void {
    this.#view.setUint16(this.#at, index);
    this.#view.setUint32(this.#at + 2, length);
    copyBetween(this.#view, this.#at + STAGED_RECORD_BYTES, view, start, length);
    this.#at += STAGED_RECORD_BYTES + length;
  }
}

/** A cursor over the keys of a GROUP_STAGE, and over the records of each. */
export class StageReader<K extends Key = Key> {
  readonly key: K;
  flags = 0;
  /** A bit for each owner that was down. The receiver keeps their hints. */
  missed = 0;
  readonly record = new RecordRef();
  /** The record's bit in the outcome. */
  recordIndex = 0;
  readonly body: ByteSlice;
  #recordAt = 0;
  #nextKeyAt = 0;

  /** @param body must pass {@link isStageShape}, and stay unchanged. */
  constructor(body: ByteSlice, key: K) {
    this.body = body;
    this.key = key;
    this.rewind();
  }

  get epoch(): number {
    return this.body.view.getUint32(this.body.start + EPOCH_OFFSET);
  }

  get group(): number {
    return readU64(this.body.view, this.body.start + GROUP_OFFSET);
  }

  /** The members that were sent the group, except its coordinator. */
  participants(): string[] {
    const { bytes, view, start } = this.body;
    const names = latin1(bytes, start + STAGE_PREFIX_BYTES, view.getUint16(start + NAMES_OFFSET));
    return names === '' ? [] : names.split(NAME_SEPARATOR);
  }

  rewind(): void {
    const { view, start } = this.body;
    this.#recordAt = this.#nextKeyAt = start + STAGE_PREFIX_BYTES + view.getUint16(start + NAMES_OFFSET);
  }

  nextKey(): boolean {
    const { key } = this;
    const { bytes, view, start, length } = this.body;
    const at = this.#nextKeyAt;
    if (at === start + length) return false;
    key.bytes = bytes;
    key.start = at + STAGED_KEY_BYTES;
    key.length = view.getUint16(at + KEY_LENGTH_OFFSET);
    key.hashHi = view.getUint32(at);
    key.hashLo = view.getUint32(at + 4);
    this.flags = view.getUint8(at + FLAGS_OFFSET);
    this.missed = view.getUint8(at + MISSED_OFFSET);
    this.#recordAt = key.start + key.length;
    this.#nextKeyAt = this.#recordAt + view.getUint32(at + RECORDS_OFFSET);
    return true;
  }

  /** Advances to the key's next record. */
  nextRecord(): boolean {
    const { bytes, view } = this.body;
    const at = this.#recordAt;
    if (at === this.#nextKeyAt) return false;
    this.recordIndex = view.getUint16(at);
    this.record.set(bytes, view, at + STAGED_RECORD_BYTES, view.getUint32(at + 2));
    this.#recordAt = this.record.start + this.record.length;
    return true;
  }
}

/** Ignores hashes and checksums. A group never writes the root of a paged value, whose pages would have to arrive first. */
export function isStageShape({ bytes, view, start, length }: ByteSlice): boolean {
  if (length < STAGE_PREFIX_BYTES || readU64(view, start + GROUP_OFFSET) > VERSION_TIME_MAX) return false;
  const end = start + length;
  let at = start + STAGE_PREFIX_BYTES + view.getUint16(start + NAMES_OFFSET);
  let keys = 0;
  for (; keys < GROUP_ITEMS_MAX && at + STAGED_KEY_BYTES <= end; keys++) {
    const keyLength = view.getUint16(at + KEY_LENGTH_OFFSET);
    const recordsEnd = at + STAGED_KEY_BYTES + keyLength + view.getUint32(at + RECORDS_OFFSET);
    if (keyLength === 0 || keyLength > KEY_BYTES_MAX || recordsEnd > end) return false;
    for (at += STAGED_KEY_BYTES + keyLength; at < recordsEnd;) {
      const recordStart = at + STAGED_RECORD_BYTES;
      if (recordStart > recordsEnd || view.getUint16(at) >= GROUP_ITEMS_MAX) return false;
      const recordLength = view.getUint32(at + 2);
      at = recordStart + recordLength;
      if (
        at > recordsEnd ||
        !isRecordShape(bytes, recordStart, recordLength) ||
        holdsRoot(bytes, recordStart)
      )
        return false;
    }
  }
  return keys > 0 && at === end;
}

/** Collects the answers of one GROUP_STAGED, whose size is known only at the end. */
export class StagedWriter {
  readonly answers: RecordRef;
  #recordBytesLeft = 0;
  readonly #recordBytesMax: number;

  constructor(recordBytesMax: number) {
    this.#recordBytesMax = recordBytesMax;
    // The operating system commits only the part that has been used.
    this.answers = new RecordRef().setWhole(new Uint8Array(GROUP_ITEMS_MAX * ANSWER_BYTES + recordBytesMax));
  }

  reset(): void {
    this.answers.length = 0;
    this.#recordBytesLeft = this.#recordBytesMax;
  }

  /** @param record left out if there is no more room. */
  add(flags: number, time: number, node: number, record?: ByteSlice): void {
    const { view, length: at } = this.answers;
    const length = record !== undefined && record.length <= this.#recordBytesLeft ? record.length : 0;
    view.setUint8(at, flags);
    writeU64(view, at + 1, time);
    view.setUint32(at + 9, node);
    view.setUint32(at + 13, length);
    if (length > 0) copyBetween(view, at + ANSWER_BYTES, record!.view, record!.start, length);
    this.#recordBytesLeft -= length;
    this.answers.length = at + ANSWER_BYTES + length;
  }
}

/** A cursor over the answers of a GROUP_STAGED. */
export class StagedReader {
  flags = 0;
  time = 0;
  node = 0;
  /** Empty if the answer has none. Its shape has not been checked. */
  readonly record = new RecordRef();
  readonly #answers: ByteSlice;
  #at: number;

  constructor(answers: ByteSlice) {
    this.#answers = answers;
    this.#at = answers.start;
  }

  /** @returns false if no whole answer is left. */
  next(): boolean {
    const { bytes, view, start, length } = this.#answers;
    const at = this.#at;
    if (at + ANSWER_BYTES > start + length) return false;
    this.flags = view.getUint8(at);
    this.time = readU64(view, at + 1);
    this.node = view.getUint32(at + 9);
    this.record.set(bytes, view, at + ANSWER_BYTES, view.getUint32(at + 13));
    this.#at = this.record.start + this.record.length;
    return this.#at <= start + length;
  }
}

export function writeGroupStaged(outbox: Outbox, id: number, clock: number, answers: ByteSlice): void {
  const at = outbox.begin(GROUP_STAGED, 0, id, 0, CLOCK_BYTES + answers.length);
  writeU64(outbox.view, at, clock);
  copyBetween(outbox.view, at + CLOCK_BYTES, answers.view, answers.start, answers.length);
}

export interface CommitMessage {
  readonly group: number;
  /** A bit for each record to store. Empty if there is none. */
  readonly outcome: Uint8Array;
}

export function writeGroupCommit(
  outbox: Outbox,
  id: number,
  clock: number,
  flags: number,
  { group, outcome }: CommitMessage,
): void {
  const at = outbox.begin(GROUP_COMMIT, flags, id, 0, COMMIT_PREFIX_BYTES + outcome.length);
  writeU64(outbox.view, at, clock);
  writeU64(outbox.view, at + CLOCK_BYTES, group);
  outbox.bytes.set(outcome, at + COMMIT_PREFIX_BYTES);
}

/** The outcome is copied. @returns undefined if the body is malformed. */
export function readGroupCommit({ bytes, view, start, length }: ByteSlice): CommitMessage | undefined {
  if (length < COMMIT_PREFIX_BYTES || length > COMMIT_PREFIX_BYTES + OUTCOME_BYTES_MAX) return undefined;
  const outcome = new Uint8Array(bytes.subarray(start + COMMIT_PREFIX_BYTES, start + length));
  return { group: readU64(view, start + CLOCK_BYTES), outcome };
}

export function writeGroupCommitted(outbox: Outbox, id: number, clock: number, status: CommitStatus): void {
  const at = outbox.begin(GROUP_COMMITTED, COMMIT_STATUSES.indexOf(status), id, 0, CLOCK_BYTES);
  writeU64(outbox.view, at, clock);
}

export function addToOutcome(outcome: Uint8Array, recordIndex: number): void {
  outcome[recordIndex >> 3]! |= 1 << (recordIndex & 7);
}

export function isInOutcome(outcome: Uint8Array, recordIndex: number): boolean {
  return recordIndex >> 3 < outcome.length && (outcome[recordIndex >> 3]! & (1 << (recordIndex & 7))) !== 0;
}
