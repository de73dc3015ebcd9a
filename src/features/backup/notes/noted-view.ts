/** What a replica tells the initiator of an increment about one cut: its notes, the hashes of its slots, and its records by key. */
import { compareBytes, latin1, latin1Bytes, viewOf } from '../../../base/bytes.ts';
import { definite } from '../../../base/errors.ts';
import type { Parts } from '../../../replication/replica/local-parts.ts';
import { scanRange } from '../../../replication/replica/scan-range.ts';
import { RUN_RECORDS_MAX } from '../../../replication/replica/scan-rpc.ts';
import { SLOT_COUNT, type Slot, slotOf } from '../../../ring/slot.ts';
import { keyOfEngineKey, slotRange } from '../../../storage/keyspace.ts';
import type { KeySnapshot, SnapshotRecord } from '../../../storage/records/key-snapshot.ts';
import {
  CORRUPT,
  MISSING,
  type RecordObserver,
  type StoredKey,
} from '../../../storage/records/record-store.ts';
import { TREE_HASH_BYTES } from '../../../storage/trees/slot-trees.ts';
import { headerOf } from '../../../version/record.ts';
import type { ReplyOf, RequestOf } from '../../../wire/peer-rpc.ts';
import type { ChangeNotes, NotedCut } from './change-notes.ts';
import { isFollowed } from './followers.ts';
import { type BACKUP_KEYS, type BACKUP_READ, type BACKUP_SLOTS, HAS_HASH, IN_STEP, VOTES } from './rpcs.ts';

export type NotedViewParts = Parts<'hasher' | 'isSound' | 'scheduler' | 'store' | 'trees'>;

/** A reply covers at least one key, and no more than it can read within this many bytes. */
const READ_BYTES_MAX = 1024 * 1024;
const NONE = new Uint8Array(0);

export class NotedView implements RecordObserver {
  readonly #parts: NotedViewParts;
  readonly #notes: ChangeNotes;
  readonly #cut: NotedCut;
  readonly #records: KeySnapshot;
  readonly #slots = new Uint8Array(SLOT_COUNT);
  readonly #hashes = new Uint8Array(SLOT_COUNT * TREE_HASH_BYTES);
  #recordCount = 0;
  #hasEnded = false;

  /** Call it in the step that begins the hold, and {@link onHeld} once the view's batches have committed. */
  constructor(parts: NotedViewParts, notes: ChangeNotes, records: KeySnapshot, seq: number) {
    const { store, trees } = parts;
    this.#parts = parts;
    this.#notes = notes;
    this.#cut = notes.beginCut(seq);
    this.#records = records;
    const hashes = viewOf(this.#hashes);
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      this.#recordCount += trees.recordsIn(slot);
      if (!trees.isBuilt(slot)) continue;
      this.#slots[slot] = HAS_HASH;
      hashes.setUint32(slot * TREE_HASH_BYTES, trees.rootHi(slot));
      hashes.setUint32(slot * TREE_HASH_BYTES + 4, trees.rootLo(slot));
    }
    store.observers.add(this);
  }

  /** A write that still joins the view's last batch is missing from the hash of its slot. */
  beforeChange({ hashHi }: StoredKey, seq: number): void {
    if (seq <= this.#cut.seq) this.#slots[slotOf(hashHi)] = 0;
  }

  /** @param since the follower's last moment, if it has one. */
  onHeld(since: string | undefined, voteless: readonly number[]): void {
    this.#parts.store.observers.delete(this);
    for (let slot = 0; slot < SLOT_COUNT; slot++)
      this.#slots[slot]! |= VOTES | (this.#notes.isInStep(slot, since) ? IN_STEP : 0);
    for (const slot of voteless) this.#slots[slot] = 0;
  }

  summary(): ReplyOf<typeof BACKUP_SLOTS> {
    return {
      slots: this.#slots,
      hashes: this.#hashes,
      notes: this.#cut.notes.count,
      records: this.#recordCount,
    };
  }

  async keys(request: RequestOf<typeof BACKUP_KEYS>): Promise<ReplyOf<typeof BACKUP_KEYS>> {
    const noted = request.noted.flatMap((slot) =>
      Array.from(this.#cut.notes.in(slot), (id) => latin1Bytes(id)),
    );
    const whole: [Uint8Array, Uint8Array | null][] = [];
    const unreadable: number[] = [];
    for (const slot of request.whole) {
      const headers = await this.#headersIn(slot as Slot);
      if (headers === undefined) unreadable.push(slot);
      for (const [id, header] of headers ?? []) {
        const key = latin1Bytes(id);
        if (header !== MISSING && isFollowed(key)) whole.push([key, sentForm(header, false)]);
      }
    }
    return { noted, whole, unreadable };
  }

  async read({ keys, values }: RequestOf<typeof BACKUP_READ>): Promise<ReplyOf<typeof BACKUP_READ>> {
    const { store, scheduler } = this.#parts;
    const wanted: StoredKey[] = [];
    const sizes: number[] = [];
    let diskBytes = 0;
    for (const key of keys) {
      if (diskBytes > READ_BYTES_MAX) break;
      wanted.push(this.#storedKey(key));
      sizes.push(store.diskBytesOf(wanted.at(-1)!.hashHi, key, 0, key.length));
      diskBytes += sizes.at(-1)!;
    }
    await scheduler.turn('backup', { read: wanted.length, bytes: await store.warm(wanted, !values) });
    this.#requireRecords();
    const records: (Uint8Array | null)[] = [];
    let bytes = 0;
    for (const key of wanted) {
      const record = sentForm(this.#records.read(key, !values), values);
      bytes += record?.length ?? 0;
      if (bytes > READ_BYTES_MAX && records.length > 0) break;
      records.push(record);
    }
    return { records, sizes: sizes.slice(0, records.length) };
  }

  /** Has the next increment read these keys again. */
  note(keys: readonly Uint8Array[]): void {
    for (const key of keys) this.#notes.add(slotOf(this.#storedKey(key).hashHi), latin1(key), Infinity);
  }

  /** @param saved undefined if the follower has not saved the cut, or did not need this view. */
  end(saved?: { readonly moment: string; readonly slots: Uint8Array }): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#parts.store.observers.delete(this);
    if (saved === undefined) this.#notes.onAbandoned();
    else this.#notes.onSaved(saved.moment, (slot) => saved.slots[slot] !== 0);
  }

  /** By key in Latin-1. Undefined if the slot has entries whose keys are unreadable. */
  async #headersIn(slot: Slot): Promise<Map<string, SnapshotRecord> | undefined> {
    const { store, isSound, scheduler } = this.#parts;
    const { from: start, to } = slotRange(slot);
    const range = { to, prefix: NONE, limit: RUN_RECORDS_MAX, bytesMax: READ_BYTES_MAX, values: false };
    const headers = new Map<string, SnapshotRecord>();
    for (let from: Uint8Array | null = start; from !== null && compareBytes(from, to) < 0;) {
      const run = await scanRange(store, { ...range, from }, isSound);
      if (run.voteless?.includes(slot) === true) return undefined;
      for (const [engineKey, header] of run.entries) headers.set(latin1(keyOfEngineKey(engineKey)), header);
      for (const engineKey of run.damaged ?? []) headers.set(latin1(keyOfEngineKey(engineKey)), CORRUPT);
      await scheduler.turn('backup', { read: run.entries.length });
      from = run.upTo;
    }
    // The scan has read the present records. The snapshot has each one that has changed since the cut.
    this.#requireRecords();
    if (this.#records.hasLostKeysIn(slot)) return undefined;
    for (const [id, record] of this.#records.replacedIn(slot)) headers.set(id, record);
    return headers;
  }

  #requireRecords(): void {
    if (this.#hasEnded || !this.#records.coversAllKeys)
      throw definite('BAD_REQUEST', 'this node no longer has the records of the increment');
  }

  #storedKey(key: Uint8Array): StoredKey {
    const { hasher } = this.#parts;
    hasher.hash(key);
    return { key, hashHi: hasher.hi, hashLo: hasher.lo };
  }
}

function sentForm(record: SnapshotRecord, hasValue: boolean): Uint8Array | null {
  if (record === MISSING || record === CORRUPT) return record === MISSING ? NONE : null;
  return hasValue ? record : headerOf(record);
}
