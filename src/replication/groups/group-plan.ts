/**
 * The contents of a group (`src/docs/groups.md`): its *items* in the order sent, their distinct keys, and a candidate record for each write.
 * The replicas receive all candidates, because the prefix may end anywhere. The outcome then names each key's last one in the prefix.
 *
 * Plans are pooled with their items and keys, and all records share one buffer, so an item allocates nothing.
 */
import { type ByteSlice, copyBetween, copyRange, viewOf } from '../../base/bytes.ts';
import type { KvError } from '../../base/errors.ts';
import { recycleMemory, takeMemory } from '../../base/spare-memory.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { HashIndex } from '../../storage/tables/hash-index.ts';
import type { HybridClock } from '../../version/hybrid-clock.ts';
import {
  holdsRoot,
  isTombstone,
  needsExpiry,
  recordBytes,
  recordNodeIn,
  recordTimeIn,
  sealRecordAs,
  writeHeader,
} from '../../version/record.ts';
import { RecordRef } from '../../version/record-ref.ts';
import type { Version } from '../../version/version.ts';
import {
  addToOutcome,
  GROUP_ITEMS_MAX,
  READS_STATE,
  STAGED_KEY_BYTES,
  STAGED_RECORD_BYTES,
  WANTS_RECORD,
} from '../../wire/group-messages.ts';
import type { AtomicOperation } from '../atomic/operation.ts';
import { mayCopyNow } from '../coordinator/large-reads.ts';
import type { ReplicaPeer, Responder } from '../peer.ts';
import { KeyGrants } from './key-grants.ts';
import { GROUP_BYTES_MAX } from './limits.ts';

const BUFFER_BYTES_FIRST = 4096;
/** A larger buffer is freed when the plan is reset. */
const BUFFER_BYTES_KEPT = 64 * 1024;
const KEY_BYTES_KEPT = 256;
const NO_BYTES = new Uint8Array(0);
const NO_OWNERS: readonly ReplicaPeer[] = [];
export const NO_OUTCOME = new Uint8Array(0);

/** The place of a record in the plan's buffer. */
export class PlannedRecord {
  start = 0;
  /** 0 for no record. */
  length = 0;
}

export class GroupItem {
  kind: 'get' | 'set' | 'delete' | 'execute' = 'get';
  /** Its position in the group, which is also its record's bit in the outcome. */
  readonly index: number;
  key!: GroupKey;
  /** An `execute` has an operation, and any other item a responder. */
  responder: Responder | undefined;
  operation: AtomicOperation | undefined;
  /** The operation's result, if that is an error. */
  error: KvError | undefined;
  /** A `get` that would need the pages of a paged collection. */
  needsContents = false;
  /** The candidate record of a write. An operation that changes nothing has none. */
  readonly record = new PlannedRecord();
  /** The key's next item that may have a record. */
  nextWrite: GroupItem | undefined;
  /** These two are set by {@link GroupPlan.cut}. Whether the key has a value before this item. */
  existed = false;
  /** The key's record before this item, if it is known. */
  found = this.record;

  constructor(index: number) {
    this.index = index;
  }
}

export class GroupKey {
  readonly ref = new KeyRef();
  /** Those of GROUP_STAGE. After a SET or a DEL, no item depends on what is stored. */
  flags = 0;
  hasOperations = false;
  /** A SET is among its items so far. */
  isSet = false;
  /** An operation precedes its first SET. */
  isProposal = false;
  /** The version from which its operations were computed, if they depend on what is stored. */
  base: Version | undefined;
  firstWrite: GroupItem | undefined;
  lastWrite: GroupItem | undefined;
  /** The size of its records in GROUP_STAGE. */
  recordsBytes = 0;
  owners = NO_OWNERS;
  /** The replica that is asked for the record, and a bit for each that is down. */
  source = 0;
  missed = 0;
  readonly grants = new KeyGrants();
  /** The record that {@link source} has sent. */
  readonly stored = new PlannedRecord();
  /** These three are set by {@link GroupPlan.cut}. */
  isInPrefix = false;
  /** Its last write in the prefix. */
  chosen: GroupItem | undefined;
  exists = false;
  /** How many more replicas must confirm it. */
  confirmationsLeft = 0;

  get stagedBytes(): number {
    return STAGED_KEY_BYTES + this.ref.length + this.recordsBytes;
  }
}

export interface ItemSealer {
  /** Completes a write to a key with operations. @returns false if the group must end before it. */
  seal(item: GroupItem): boolean;
}

export class GroupPlan {
  /** The first {@link size} are in use. */
  readonly items: GroupItem[] = [];
  size = 0;
  /** The first {@link keyCount} are in use. */
  readonly keys: GroupKey[] = [];
  keyCount = 0;
  /** The size of the keys and the candidate records. */
  bytes = 0;
  hasOperations = false;
  /** No two writes may share a version, because the caller caches values by version. */
  needsOwnVersions = false;
  readonly #keyIndex = new HashIndex();
  readonly #buffer = new RecordRef().setWhole(new Uint8Array(BUFFER_BYTES_FIRST));
  #bufferEnd = 0;
  readonly #slice = new RecordRef();

  hasRoomFor(key: KeyRef, valueBytes: number): boolean {
    return this.size < GROUP_ITEMS_MAX && this.bytes + key.length + valueBytes <= GROUP_BYTES_MAX;
  }

  /** The key is copied, here and below. */
  addGet(key: KeyRef, responder: Responder, needsContents = false): void {
    const item = this.#add('get', key, READS_STATE | WANTS_RECORD, responder);
    item.needsContents = needsContents;
    // The operations before it may change nothing.
    if (item.key.firstWrite?.kind === 'execute') item.key.flags |= WANTS_RECORD;
  }

  /** Its record follows when the plan is sealed. */
  addOperation(key: KeyRef, operation: AtomicOperation): void {
    const item = this.#add('execute', key, 0, undefined);
    item.operation = operation;
    item.error = undefined;
    item.key.hasOperations = this.hasOperations = true;
    if (!item.key.isSet) item.key.isProposal = true;
    this.#linkWrite(item);
  }

  /** @param expiryMs milliseconds since 1970; 0 for none. */
  addSet(
    key: KeyRef,
    value: Uint8Array,
    start: number,
    length: number,
    expiryMs: number,
    responder: Responder,
  ): void {
    const record = this.#addRecord(this.#add('set', key, 0, responder), recordBytes(length, expiryMs));
    copyRange(record.bytes, writeHeader(record, false, expiryMs), value, start, length);
  }

  addDelete(key: KeyRef, responder: Responder): void {
    writeHeader(
      this.#addRecord(this.#add('delete', key, READS_STATE, responder), recordBytes(0, 0)),
      true,
      0,
    );
  }

  #add(kind: GroupItem['kind'], ref: KeyRef, flags: number, responder: Responder | undefined): GroupItem {
    this.items[this.size] ??= new GroupItem(this.size);
    const item = this.items[this.size++]!;
    item.kind = kind;
    item.key = this.#find(ref) ?? this.#addKey(ref, flags);
    if (kind === 'set') item.key.isSet = true;
    item.responder = responder;
    item.record.length = 0;
    item.nextWrite = undefined;
    return item;
  }

  #find(ref: KeyRef): GroupKey | undefined {
    const index = this.#keyIndex;
    for (let slot = index.first(ref.hashLo); slot >= 0; slot = index.next(slot, ref.hashLo)) {
      const key = this.keys[index.positionAt(slot)]!;
      if (key.ref.equals(ref)) return key;
    }
    return undefined;
  }

  #addKey(ref: KeyRef, flags: number): GroupKey {
    this.#keyIndex.insert(ref.hashLo, this.keyCount);
    this.keys[this.keyCount] ??= new GroupKey();
    const key = this.keys[this.keyCount++]!;
    key.ref.copyFrom(ref);
    key.flags = flags;
    key.hasOperations = key.isSet = key.isProposal = false;
    key.firstWrite = key.lastWrite = key.base = undefined;
    key.recordsBytes = key.stored.length = 0;
    this.bytes += ref.length;
    return key;
  }

  #linkWrite(item: GroupItem): void {
    const { key } = item;
    if (key.lastWrite === undefined) key.firstWrite = item;
    else key.lastWrite.nextWrite = item;
    key.lastWrite = item;
  }

  /** Makes room for the record of an operation. @returns undefined if the group is full. */
  addRecordOf(item: GroupItem, length: number): RecordRef | undefined {
    return this.bytes + length > GROUP_BYTES_MAX ? undefined : this.#addRecord(item, length);
  }

  #addRecord(item: GroupItem, length: number): RecordRef {
    if (item.kind !== 'execute') this.#linkWrite(item);
    item.key.recordsBytes += STAGED_RECORD_BYTES + length;
    this.bytes += length;
    return this.#allocate(item.record, length);
  }

  #allocate(record: PlannedRecord, length: number): RecordRef {
    const buffer = this.#buffer;
    record.start = this.#bufferEnd;
    record.length = length;
    this.#bufferEnd += length;
    if (this.#bufferEnd > buffer.length) {
      const { bytes, view } = buffer;
      const larger = takeMemory(Math.max(this.#bufferEnd, 2 * buffer.length));
      copyBetween(viewOf(larger), 0, view, 0, record.start);
      buffer.setWhole(larger);
      recycleMemory(bytes);
    }
    return this.sliceOf(record);
  }

  /** Valid until the next call, or until a record is added. */
  sliceOf({ start, length }: PlannedRecord): RecordRef {
    return this.#slice.set(this.#buffer.bytes, this.#buffer.view, start, length);
  }

  /**
   * Gives the candidate records their versions. Those of plain writes rise in the order of the items.
   * @param operations needed if the plan has any. They may shorten it.
   * @returns false if no item can run.
   */
  seal(clock: HybridClock, node: number, operations: ItemSealer | undefined): boolean {
    for (let i = 0; i < this.size; i++) {
      const item = this.items[i]!;
      const { record, key } = item;
      if (item.kind === 'get') continue;
      if (key.hasOperations) {
        if (!operations!.seal(item)) this.#truncate(i);
        continue;
      }
      const time = clock.issue(0);
      if (time === 0) return false;
      sealRecordAs(this.sliceOf(record), time, node, key.ref.hashLo);
    }
    return this.size > 0;
  }

  /** Forgets the items from this position on, and the keys that only they use. */
  #truncate(size: number): void {
    let keyCount = 0;
    for (let i = 0; i < size; i++) if (this.items[i]!.key === this.keys[keyCount]) keyCount++;
    for (let i = size; i < this.size; i++) {
      const { key, record } = this.items[i]!;
      if (record.length > 0) key.recordsBytes -= STAGED_RECORD_BYTES + record.length;
      record.length = 0;
    }
    this.#forget(size, keyCount);
  }

  /** Copies the record that a replica has sent. */
  keepStored(key: GroupKey, { view, start, length }: ByteSlice): void {
    const copy = this.#allocate(key.stored, length);
    copyBetween(copy.view, copy.start, view, start, length);
  }

  /** Finds the longest prefix that the answers so far allow, and the result of each item in it. @returns its length. */
  cut(wallMs: number): number {
    for (let i = 0; i < this.keyCount; i++) this.keys[i]!.isInPrefix = false;
    let readBytes = 0;
    for (let i = 0; i < this.size; i++) {
      const item = this.items[i]!;
      const { key, kind } = item;
      if (!key.isInPrefix && !this.#isUsable(key)) return i;
      const chosen = key.isInPrefix ? key.chosen : undefined;
      item.found = chosen?.record ?? key.stored;
      item.existed = key.isInPrefix ? key.exists : key.grants.exists;
      if (
        (kind === 'get' || kind === 'delete') &&
        chosen !== undefined &&
        this.#needsExpiry(chosen.record, wallMs)
      )
        return i;
      if (kind === 'get') {
        readBytes += item.found.length;
        if (readBytes > GROUP_BYTES_MAX || !mayCopyNow(item.responder!, item.found.length)) return i;
        if (item.needsContents && item.existed && holdsRoot(this.#buffer.bytes, item.found.start)) return i;
      }
      key.isInPrefix = true;
      const isChosen = item.record.length > 0 && (kind !== 'delete' || item.existed);
      key.chosen = isChosen ? item : chosen;
      key.exists = isChosen ? !isTombstone(this.#buffer.bytes, item.record.start) : item.existed;
    }
    return this.size;
  }

  #isUsable({ flags, grants, stored, base }: GroupKey): boolean {
    if (!grants.isGranted((flags & READS_STATE) !== 0)) return false;
    if (base !== undefined && (base.time !== grants.time || base.node !== grants.node)) return false;
    if ((flags & WANTS_RECORD) === 0) return true;
    if (stored.length === 0) return grants.time === 0;
    const { view, start } = this.sliceOf(stored);
    return recordTimeIn(view, start) === grants.time && recordNodeIn(view, start) === grants.node;
  }

  #needsExpiry(record: PlannedRecord, wallMs: number): boolean {
    return needsExpiry(this.#buffer.bytes, record.start, wallMs);
  }

  /** The records that the last {@link cut} has chosen. */
  outcome(): Uint8Array {
    let outcome = NO_OUTCOME;
    for (let i = 0; i < this.keyCount; i++) {
      const { isInPrefix, chosen } = this.keys[i]!;
      if (!isInPrefix || chosen === undefined) continue;
      if (outcome === NO_OUTCOME) outcome = new Uint8Array(Math.ceil(this.size / 8));
      addToOutcome(outcome, chosen.index);
    }
    return outcome;
  }

  #forget(size: number, keyCount: number): void {
    for (let i = size; i < this.size; i++) this.items[i]!.responder = this.items[i]!.operation = undefined;
    for (let i = keyCount; i < this.keyCount; i++) {
      const key = this.keys[i]!;
      this.#keyIndex.delete(key.ref.hashLo, i);
      key.owners = NO_OWNERS;
      key.isInPrefix = false;
      if (key.ref.bytes.length > KEY_BYTES_KEPT) key.ref.bytes = NO_BYTES;
    }
    this.size = size;
    this.keyCount = keyCount;
  }

  reset(): void {
    this.#forget(0, 0);
    this.bytes = this.#bufferEnd = 0;
    this.hasOperations = this.needsOwnVersions = false;
    if (this.#buffer.length <= BUFFER_BYTES_KEPT) return;
    recycleMemory(this.#buffer.bytes);
    this.#buffer.setWhole(new Uint8Array(BUFFER_BYTES_FIRST));
  }
}
