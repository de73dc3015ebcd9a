/** A replica's answer for one staged key: it grants a hold, refuses, or abstains (`src/docs/groups.md`). */
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import { COMMITTED, CORRUPT, type FindState, MISSING, QUEUED } from '../../storage/records/record-store.ts';
import {
  holdsPagedString,
  isProvisional,
  needsExpiry,
  recordNodeIn,
  recordTimeIn,
} from '../../version/record.ts';
import {
  ABSTAINS,
  EXISTS,
  HELD,
  PROPOSAL,
  READS_STATE,
  StagedWriter,
  type StageReader,
  UNLOGGED,
  VOTES,
  WANTS_RECORD,
} from '../../wire/group-messages.ts';
import type { Hold } from '../replica/holds.ts';
import type { Parts } from '../replica/local-parts.ts';
import { GROUP_BYTES_MAX, READ_BYTES_MAX } from './limits.ts';

export type StagingParts = Parts<
  'clock' | 'replica' | 'store' | 'holds' | 'promises' | 'votes' | 'gcWatermarks'
>;

const REFUSED = 0;

export class Staging {
  readonly writer = new StagedWriter(GROUP_BYTES_MAX);
  /** The flags of the last answer. */
  flags = 0;
  /** The last batch with a record that an answer since {@link begin} has reported to a read. */
  readSeq = 0;
  readonly #parts: StagingParts;
  #state: FindState = MISSING;
  /** The lookup has found the whole record. */
  #isWhole = false;

  constructor(parts: StagingParts) {
    this.#parts = parts;
  }

  begin(): void {
    this.writer.reset();
    this.readSeq = 0;
  }

  /** The answers of a replica that has no room for the group itself. */
  abstain(stage: StageReader<KeyRef>): void {
    this.begin();
    while (stage.nextKey()) this.writer.add(ABSTAINS, 0, 0);
  }

  /** Whether {@link answer} or the commit would read the key's record from a file. */
  mustRead(stage: StageReader<KeyRef>): boolean {
    const { store } = this.#parts;
    const { key, flags } = stage;
    const readsWhole = (flags & WANTS_RECORD) !== 0 || (stage.nextRecord() && store.copiesOnChange(key));
    return readsWhole ? store.mustRead(key, false) : !store.findLogged(key) && store.mustRead(key, true);
  }

  /** Answers for the reader's current key. @returns the hold, if it is granted. */
  answer(stage: StageReader<KeyRef>, group: number): Hold | undefined {
    const { holds, replica, store } = this.#parts;
    replica.requests++;
    const isWrite = stage.nextRecord();
    const flags = this.#judge(stage, isWrite);
    const hold = (flags & HELD) === 0 ? undefined : holds.tryTake(stage.key, isWrite, group);
    this.flags = hold === undefined ? flags & ABSTAINS : flags;
    if (hold === undefined) this.writer.add(this.flags, 0, 0);
    else {
      const { heldTime, heldNode } = replica.records;
      hold.hadValue = (flags & EXISTS) !== 0;
      if ((flags & UNLOGGED) !== 0) this.readSeq = Math.max(this.readSeq, store.seq);
      this.writer.add(flags, heldTime, heldNode, this.#isWhole ? store : undefined);
    }
    return hold;
  }

  /** The flags of the answer, if no other group holds the key. It leaves the key's record in the store. */
  #judge(stage: StageReader<KeyRef>, isWrite: boolean): number {
    const { replica, store, votes, clock } = this.#parts;
    const { key, flags, record } = stage;
    const { records } = replica;
    if (!replica.isServing) return ABSTAINS;
    if (replica.inbox.has(key)) return REFUSED;
    // A key's first record has its lowest version.
    const time = isWrite ? recordTimeIn(record.view, record.start) : 0;
    const node = isWrite ? recordNodeIn(record.view, record.start) : 0;
    if (isWrite && !this.#hasRoom(stage)) return ABSTAINS;
    this.#lookUp(key, (flags & WANTS_RECORD) !== 0);
    const state = this.#state;
    if (state === CORRUPT) return ABSTAINS;
    if (isWrite && !this.#mayWrite(key, time, node, (flags & PROPOSAL) !== 0)) return REFUSED;
    const held = votes.onKey(key.hashHi, key.hashLo) === 'granted' ? HELD | VOTES : HELD;
    if (state === MISSING) return held;
    if (isProvisional(store.bytes, store.start)) return REFUSED;
    const exists = records.hasValue() ? EXISTS : 0;
    if ((flags & READS_STATE) === 0) return held | exists;
    // Only a request of its own commits an expiry, or loads pages.
    if (needsExpiry(store.bytes, store.start, clock.wallMs())) return REFUSED;
    if (this.#isWhole && holdsPagedString(store.bytes, store.start)) return REFUSED;
    return held | exists | (state === QUEUED ? UNLOGGED : 0);
  }

  /** A commit must not be refused, so each of the key's records needs room now. */
  #hasRoom(stage: StageReader<KeyRef>): boolean {
    const { replica } = this.#parts;
    if (replica.replier.backlog.isFull) return false;
    if (replica.space.shortage === undefined) return true;
    do if (!replica.growthGate.admits(stage.key, stage.record, 'write')) return false;
    while (stage.nextRecord());
    return true;
  }

  #lookUp(key: KeyRef, wantsRecord: boolean): void {
    const { replica, store } = this.#parts;
    const { records } = replica;
    const { hashHi, hashLo, bytes, start, length } = key;
    const isSmall =
      wantsRecord &&
      (store.findCached(hashHi, hashLo, bytes, start, length)
        ? store.length
        : store.diskBytesOf(hashHi, bytes, start, length)) <= READ_BYTES_MAX;
    if (isSmall) this.#state = records.findWhole(key);
    else this.#state = records.findLogged(key) ? COMMITTED : records.find(key);
    this.#isWhole = isSmall && (this.#state === COMMITTED || this.#state === QUEUED);
  }

  /**
   * Whether the accept rule will store a record of this version at the commit. A write above an outstanding promise would pass that
   * rule too, but the proposal behind the promise may already rest on the record that a delete is about to report.
   */
  #mayWrite(key: KeyRef, time: number, node: number, isProposal: boolean): boolean {
    const { replica, promises, gcWatermarks } = this.#parts;
    if (replica.records.compareToHeld(time, node) <= 0 || gcWatermarks.refuses(slotOf(key.hashHi), time))
      return false;
    return (
      promises.size === 0 ||
      (promises.blockerOf(key, time, node) === undefined && (isProposal || !promises.isOutstanding(key)))
    );
  }
}
