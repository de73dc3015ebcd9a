/**
 * The replica's side: reading a key's record, and `apply`, the one way to change it (DESIGN §3, the replica rule).
 *
 * `apply` accepts a record only if its version is higher than the one held, comparing with what is queued too. Answers
 * speak only of what is in the log: each waits for the batch that its statement rests on. Nor does it accept what is below a
 * promise to an atomic operation; see {@link KeyPromises}.
 *
 * Refused: everything while the storage has failed, and any word on a key whose stored record is corrupt; only a write above all that
 * it can have been takes its place (`damaged-keys.ts`). A replica that has lost its data takes what it is sent, but has no vote on slots that it
 * has not synced: reads are refused, and writes answered UNSURE.
 */

import type { ErrorCode } from '../../base/errors.js';
import type { Clock } from '../../ports/clock.js';
import { slotOf } from '../../ring/slot.js';
import type { GroupCommitter } from '../../storage/group-committer.js';
import {
  COLD,
  COMMITTED,
  CORRUPT,
  type FindState,
  MISSING,
  QUEUED,
  type RecordStore,
} from '../../storage/record-store.js';
import type { SlotFloors } from '../../storage/slot-floors.js';
import type { SlotTrees } from '../../storage/slot-trees.js';
import { hasExpiry, isExpired, isTombstone, recordNode, recordTime } from '../../version/record.js';
import { type RecordBytes, RecordRef } from '../../version/record-ref.js';
import { compareVersions, EXPIRED_BIT, type Version } from '../../version/version.js';
import type { KeyRef } from '../key-ref.js';
import type { LegacyTable } from '../legacy-hooks.js';
import { Reply } from '../reply.js';
import type { AcceptedBound } from './accepted-bound.js';
import type { KeyPromise } from './acceptor/key-promise.js';
import type { KeyPromises } from './acceptor/key-promises.js';
import { AnswersAfterCommit } from './answers-after-commit.js';
import { ColdReads } from './cold-reads.js';
import { DamagedKeys } from './damaged-keys.js';
import type { ReplicaClient } from './replica-client.js';
import type { ReplicaOptions } from './replica-options.js';
import { lacksVote, type VotelessSlots } from './voteless-slots.js';
import type { WrittenBack } from './written-back.js';

const STORAGE_MESSAGE = 'the storage of this replica has failed; it takes no part until it is open again';
const SYNCING_MESSAGE =
  'this replica is new to the slot of this key, or lost its data, and has not synced it yet';
const COLLECTED_MESSAGE = 'this replica has collected the tombstones of versions as old as this one';
const PROMISES_MESSAGE = 'this replica has more atomic operations under way than it can remember';
const CORRUPT_MESSAGE = 'the stored record of this replica fails its checksum';

/** What a replica knows to have become of a version: whether it has ever accepted it. */
export type Fate = 'taken' | 'never' | 'unsure';

export class Replica {
  readonly legacyTable: LegacyTable;
  readonly #clock: Clock;
  readonly #store: RecordStore;
  readonly #coldReads: ColdReads;
  readonly #committer: GroupCommitter;
  readonly #writtenBack: WrittenBack;
  readonly #promises: KeyPromises;
  readonly #unsynced: VotelessSlots;
  readonly #incoming: VotelessSlots;
  readonly #floors: SlotFloors;
  readonly #accepted: AcceptedBound;
  readonly #damaged: DamagedKeys;
  readonly #trees: SlotTrees;
  readonly #onCorrupt: ReplicaOptions['onCorrupt'];
  readonly #onAbandoned: ReplicaOptions['onAbandoned'];
  readonly #afterCommits: AnswersAfterCommit;
  readonly #reply = new Reply();
  // The version that is held, as the last look-up found it.
  #heldTime = 0;
  #heldNode = 0;

  constructor(options: ReplicaOptions) {
    this.legacyTable = options.legacyTable;
    this.#clock = options.clock;
    this.#store = options.store;
    this.#coldReads = new ColdReads(options.clock, options.store);
    this.#committer = options.committer;
    this.#afterCommits = new AnswersAfterCommit(options.committer);
    this.#writtenBack = options.writtenBack;
    this.#promises = options.promises;
    this.#unsynced = options.unsynced;
    this.#incoming = options.incoming;
    this.#floors = options.floors;
    this.#accepted = options.accepted;
    this.#damaged = new DamagedKeys(options.accepted);
    this.#trees = options.trees;
    this.#onCorrupt = options.onCorrupt;
    this.#onAbandoned = options.onAbandoned;
  }

  /** False while the storage has failed. */
  get isServing(): boolean {
    return !this.#committer.isFailed;
  }

  /** Versions that write-backs have brought, and that are remembered. */
  get rememberedVersions(): number {
    return this.#writtenBack.size;
  }

  /** The rarer answers that wait for the log. */
  get answersWaiting(): number {
    return this.#afterCommits.size;
  }

  /**
   * Answers with the record, or only its version when the reader has the same, a newer one, or wants no more.
   * @param withoutVote the reader wants to know what is held, whatever that is worth.
   * @param isForWrite a writer wants to go above what is held: where that cannot be read, above what it can be at most.
   */
  read(
    key: KeyRef,
    haveTime: number,
    haveNode: number,
    versionOnly: boolean,
    client: ReplicaClient,
    id: number,
    withoutVote = false,
    isForWrite = false,
  ): void {
    if (this.#committer.isFailed) return this.#refuse(client, id, 'STORAGE_FAILED', STORAGE_MESSAGE);
    if (!withoutVote && this.#hasNoVote(key)) return this.#refuse(client, id, 'SYNCING', SYNCING_MESSAGE);
    const store = this.#store;
    const state = store.findForRead(key.hashHi, key.hashLo, key.bytes, key.start, key.length, versionOnly);
    if (state === CORRUPT && isForWrite) return this.#answerBound(key, client, id);
    if (state !== COLD) return this.#answerRead(state, key, haveTime, haveNode, versionOnly, client, id);
    this.#coldReads.add(key, (warmed) => {
      if (this.#committer.isFailed) return this.#refuse(client, id, 'STORAGE_FAILED', STORAGE_MESSAGE);
      const found = this.#findWhole(warmed);
      if (found === CORRUPT && isForWrite) return this.#answerBound(warmed, client, id);
      this.#answerRead(found, warmed, haveTime, haveNode, versionOnly, client, id);
    });
  }

  #answerBound(key: KeyRef, client: ReplicaClient, id: number): void {
    this.onCorruptFound(key);
    client.onReply(id, this.#reply.named('version', this.#damaged.boundOf(key), 0));
  }

  /**
   * Answers from what was found. When that is queued, it is the record as it is now, once it is in the log: newer ones that are
   * queued meanwhile do not hold it up.
   */
  #answerRead(
    state: FindState,
    key: KeyRef,
    haveTime: number,
    haveNode: number,
    versionOnly: boolean,
    client: ReplicaClient,
    id: number,
  ): void {
    if (state === CORRUPT) return this.#refuseCorrupt(key, client, id);
    this.#hold(state);
    this.#afterCommit(state, client, id, this.#whatIsHeld(haveTime, haveNode, versionOnly));
  }

  #whatIsHeld(haveTime: number, haveNode: number, versionOnly: boolean): Reply {
    const order = compareVersions(this.#heldTime, this.#heldNode, haveTime, haveNode);
    if (order === 0) return this.#reply.plain('same');
    if (order < 0 || versionOnly) return this.#reply.named('version', this.#heldTime, this.#heldNode);
    const { bytes, view, start, length } = this.#store;
    return this.#reply.found(bytes, view, start, length);
  }

  /**
   * Promises to take nothing below a ballot, and answers like {@link read} with what is held then. `stale`: the ballot is too low;
   * `barred`: another one has been promised the same a moment ago.
   * @param base a record to take over first, if it is newer than what is held.
   */
  promise(
    key: KeyRef,
    ballotTime: number,
    ballotNode: number,
    haveTime: number,
    haveNode: number,
    base: RecordRef | undefined,
    client: ReplicaClient,
    id: number,
  ): void {
    if (this.#committer.isFailed) return this.#refuse(client, id, 'STORAGE_FAILED', STORAGE_MESSAGE);
    if (lacksVote(key.hashHi, this.#unsynced, this.#incoming))
      return this.#refuse(client, id, 'SYNCING', SYNCING_MESSAGE);
    const state = this.#find(key);
    if (state === CORRUPT) return this.#refuseCorrupt(key, client, id);
    const { hashHi, hashLo } = key;
    const bar = this.#promises.barOf(hashHi, hashLo, ballotTime, ballotNode);
    if (bar !== undefined) return client.onReply(id, this.#reply.named('stale', bar.time, bar.node));
    const other = this.#promises.inTheWayOf(hashHi, hashLo, ballotTime, ballotNode);
    if (other !== undefined) return client.onReply(id, this.#reply.named('barred', other.time, other.node));
    const floor = this.#floors.promised(slotOf(hashHi));
    if (ballotTime <= floor) return client.onReply(id, this.#reply.named('stale', floor, 0));
    if (compareVersions(ballotTime, ballotNode, this.#heldTime, this.#heldNode) <= 0)
      return this.#afterCommit(state, client, id, this.#reply.named('stale', this.#heldTime, this.#heldNode));
    if (base !== undefined && !this.#takeBase(key, ballotTime, ballotNode, base))
      return this.#refuse(client, id, 'STORAGE_FAILED', COLLECTED_MESSAGE);
    const seq = this.#promises.make(key, ballotTime, ballotNode);
    if (seq === 0) return this.#refuse(client, id, 'BUSY', PROMISES_MESSAGE);
    // The record is in the same batch, or in one before.
    this.#findWhole(key);
    this.#afterCommits.add(seq, client, id, this.#whatIsHeld(haveTime, haveNode, false).withWatermark(floor));
  }

  /**
   * What an atomic operation is about to be computed from. It is not taken below what another one was promised before: that one may have
   * been written elsewhere by now, in the belief that nothing comes in between. Then it is only counted on.
   * @returns false when it was deleted long ago.
   */
  #takeBase(key: KeyRef, ballotTime: number, ballotNode: number, base: RecordRef): boolean {
    const time = recordTime(base.bytes, base.start);
    const node = recordNode(base.bytes, base.start);
    if (compareVersions(time, node, this.#heldTime, this.#heldNode) <= 0) return true;
    const { hashHi, hashLo } = key;
    if (
      !isTombstone(base.bytes, base.start) &&
      this.#heldTime === 0 &&
      time <= this.#floors.collected(slotOf(hashHi))
    )
      return false;
    const isLate = this.#promises.isBelowOpen(key, ballotTime, ballotNode, time, node);
    if (isLate || this.#put(key, base) === 0) this.#writtenBack.countOn(hashHi, hashLo, time, node);
    else {
      this.#writtenBack.remember(hashHi, hashLo, time, node);
      this.#promises.onTaken(hashHi, hashLo, time, node);
    }
    return true;
  }

  /** The record of a key, if it is the one of this version and may be followed. Valid until the next call; it need not be in the log yet. */
  heldAt(key: KeyRef, { time, node }: Version): RecordBytes | undefined {
    if (this.#committer.isFailed || this.#hasNoVote(key) || this.#findWhole(key) === CORRUPT)
      return undefined;
    if (compareVersions(time, node, this.#heldTime, this.#heldNode) !== 0) return undefined;
    return time > this.#floors.promised(slotOf(key.hashHi)) ? this.#store : undefined;
  }

  /** What has become of a version of a key here, below what was promised since. */
  fateOf(key: KeyRef, time: number, node: number): Fate {
    if (this.#committer.isFailed || this.#hasNoVote(key) || this.#find(key) === CORRUPT) return 'unsure';
    if (compareVersions(time, node, this.#heldTime, this.#heldNode) === 0) return 'taken';
    if (this.#hasAccepted(key, time, node)) return 'taken';
    const isOpen =
      this.#writtenBack.isUnsure ||
      this.#writtenBack.isCountedOn(key.hashHi, key.hashLo, time, node) ||
      this.#promises.isNewHere(slotOf(key.hashHi));
    return isOpen ? 'unsure' : 'never';
  }

  /** The atomic operation with this ballot has proposed nothing, and will not. */
  releasePromise(key: KeyRef, ballotTime: number, ballotNode: number): void {
    this.#promises.release(key, ballotTime, ballotNode);
    this.legacyTable.release({ time: ballotTime, node: ballotNode });
  }

  /**
   * Takes over a record if its version is higher than what is held.
   * @param repair whether anyone but the coordinator of the write itself brings it.
   * @param isExchanged another replica holds it, and nobody counts on the answer. Who has no vote takes it even below what it had
   *   promised: it votes again when it has heard from all what came of that (`recovery-quorum.ts`).
   */
  apply(
    key: KeyRef,
    record: RecordRef,
    repair: boolean,
    client: ReplicaClient,
    id: number,
    isExchanged = false,
  ): void {
    if (this.#committer.isFailed) return this.#refuse(client, id, 'STORAGE_FAILED', STORAGE_MESSAGE);
    const state = this.#find(key);
    const { bytes, start } = record;
    const time = recordTime(bytes, start);
    if (state === CORRUPT && time <= this.#damaged.boundOf(key)) return this.#refuseCorrupt(key, client, id);
    const node = recordNode(bytes, start);
    const order = compareVersions(time, node, this.#heldTime, this.#heldNode);
    if (order === 0)
      return this.#afterCommit(state, client, id, this.#known(repair || !this.#hasNoVote(key)));
    if (order < 0) return this.#answerHigher(key, state, time, node, repair, client, id);
    const slot = slotOf(key.hashHi);
    if (time <= this.#floors.promised(slot)) {
      // It was under way for very long. Whether somebody has brought it here before cannot be said any more.
      if (!repair) return client.onReply(id, this.#reply.plain('lost'));
      if (state === MISSING && !isTombstone(bytes, start) && time <= this.#floors.collected(slot))
        return this.#refuse(client, id, 'STORAGE_FAILED', COLLECTED_MESSAGE);
    }
    if (this.#promises.size > 0) {
      const bar = this.#promises.barOf(key.hashHi, key.hashLo, time, node);
      if (bar !== undefined && !(isExchanged && this.#hasNoVote(key))) {
        if (!repair && this.#mayBeCountedOn(key, time, node))
          return client.onReply(id, this.#known(false).passed(true));
        return this.#answerBarred(key, bar, client, id);
      }
      this.#promises.onTaken(key.hashHi, key.hashLo, time, node);
    }
    if (state === CORRUPT) this.#trees.forget(slot);
    const existed = state !== MISSING && state !== CORRUPT && this.#isLive() ? 1 : 0;
    const seq = this.#put(key, record);
    if (seq === 0) return this.#refuse(client, id, 'STORAGE_FAILED', STORAGE_MESSAGE);
    // Of a slot that is taken over nobody asks whether a version was brought: all writes to it are careful.
    const isBrought = repair && !this.#incoming.has(slot);
    if (isBrought || this.legacyTable.isBallot(time, node))
      this.#writtenBack.remember(key.hashHi, key.hashLo, time, node);
    if (!repair && this.#hasNoVote(key)) this.#afterCommits.add(seq, client, id, this.#known(false));
    else this.#committer.wait(seq, client, id, existed);
  }

  /**
   * Puts back what the other replicas have settled for a key whose stored record is corrupt; undefined when they hold nothing.
   * @param isFromAll it is the newest of what anybody else holds, asked when no operation was left that this replica had promised
   *   something: nothing can come of those promises but what was found.
   */
  restore(key: KeyRef, record: Uint8Array | undefined, isFromAll = false): void {
    if (this.#committer.isFailed || this.#find(key) !== CORRUPT) return;
    const [time, node] = record === undefined ? [0, 0] : [recordTime(record), recordNode(record)];
    // Then it is found again, and what the others hold is above the promise.
    if (!isFromAll && this.#promises.isBelowOpen(key, 0, 0, time, node)) return this.#onAbandoned(key);
    // The tree of its slot was forgotten when the record was found corrupt: nobody knows what it stood for.
    this.#trees.forget(slotOf(key.hashHi));
    if (record === undefined) {
      this.#store.remove(key.hashHi, key.hashLo, key.bytes, key.start, key.length);
      return;
    }
    if (this.#put(key, new RecordRef().setWhole(record)) === 0) return;
    this.#writtenBack.remember(key.hashHi, key.hashLo, time, node);
  }

  /**
   * Takes out the tombstone of a key, if it is still the one of this version, and all replicas have agreed on a floor
   * above it.
   * @returns the batch it will commit in; 0 when nothing was done.
   */
  dropTombstone(key: KeyRef, time: number, node: number): number {
    if (time > this.#floors.collected(slotOf(key.hashHi)) || this.#find(key) !== COMMITTED) return 0;
    const { bytes, start } = this.#store;
    return isTombstone(bytes, start) ? this.dropDead(key, time, node) : 0;
  }

  /** Takes out the record of a key, if it is still the one of this version, which was deleted where nothing has been lost. */
  dropDead(key: KeyRef, time: number, node: number): number {
    if (this.#find(key) !== COMMITTED) return 0;
    if (compareVersions(time, node, this.#heldTime, this.#heldNode) !== 0) return 0;
    const { bytes, start } = this.#store;
    this.#trees.replace(key.hashHi, key.hashLo, bytes, start, bytes, -1);
    const seq = this.#store.remove(key.hashHi, key.hashLo, key.bytes, key.start, key.length);
    if (seq === 0) this.#trees.forget(slotOf(key.hashHi));
    return seq;
  }

  /** Somebody has come by a stored record of this key that fails its checksum. */
  onCorruptFound(key: KeyRef): void {
    this.#trees.forget(slotOf(key.hashHi));
    const state = this.#findWhole(key);
    if (state === CORRUPT) this.#onCorrupt(key, this.#damaged.boundOf(key));
    else if (state === COMMITTED) this.#writeAgain(key);
  }

  /** What the disk has lost is still in memory. */
  #writeAgain(key: KeyRef): void {
    const store = this.#store;
    const record = new RecordRef().setWhole(store.bytes.slice(store.start, store.start + store.length));
    store.put(key.hashHi, key.hashLo, key.bytes, key.start, key.length, record);
  }

  /** Stops vouching for which versions and request ids this replica has never seen. */
  forgetHistory(): void {
    this.legacyTable.forget();
    this.#writtenBack.forgetAll();
  }

  /** What was queued may be lost, and with it what is remembered of it. */
  onStorageFailed(): void {
    this.forgetHistory();
    this.#accepted.onStorageFailed();
    this.#trees.forgetAll();
  }

  /** The version and the flags of what is held; its value may be missing. */
  #find(key: KeyRef): FindState {
    const state = this.#store.findVersion(key.hashHi, key.hashLo, key.bytes, key.start, key.length);
    this.#hold(state);
    return state;
  }

  #findWhole(key: KeyRef): FindState {
    const state = this.#store.find(key.hashHi, key.hashLo, key.bytes, key.start, key.length);
    this.#hold(state);
    return state;
  }

  /** Notes the version that a look-up has found. */
  #hold(state: FindState): void {
    const store = this.#store;
    const isHeld = state !== MISSING && state !== CORRUPT;
    this.#heldTime = isHeld ? recordTime(store.bytes, store.start) : 0;
    this.#heldNode = isHeld ? recordNode(store.bytes, store.start) : 0;
  }

  /** Queues a record in the place of what the last look-up has found. */
  #put(key: KeyRef, record: RecordRef): number {
    const { bytes, start } = record;
    const store = this.#store;
    // Before the record is put: what the look-up found is overwritten by it.
    const heldStart = this.#heldTime === 0 ? -1 : store.start;
    this.#accepted.raise(recordTime(bytes, start));
    if (this.#damaged.size > 0) this.#damaged.delete(key);
    this.#trees.replace(key.hashHi, key.hashLo, store.bytes, heldStart, bytes, start);
    const seq = store.put(key.hashHi, key.hashLo, key.bytes, key.start, key.length, record);
    if (seq === 0) this.#trees.forget(slotOf(key.hashHi));
    return seq;
  }

  /** Whether the record just found has a value: neither tombstone nor expired. */
  #isLive(): boolean {
    const { bytes, start } = this.#store;
    if (isTombstone(bytes, start)) return false;
    return !hasExpiry(bytes, start) || !isExpired(bytes, start, this.#clock.wallMs());
  }

  #answerBarred(key: KeyRef, promise: KeyPromise, client: ReplicaClient, id: number): void {
    client.onReply(id, this.#reply.named('barred', promise.time, promise.node));
    if (this.#promises.isAbandoned(promise)) this.#onAbandoned(key);
  }

  /** What was sent is older than what is held. */
  #answerHigher(
    key: KeyRef,
    state: FindState,
    time: number,
    node: number,
    repair: boolean,
    client: ReplicaClient,
    id: number,
  ): void {
    let reply: Reply;
    const { hashHi, hashLo } = key;
    // What it takes over, it knows nothing of yet.
    const isPassed =
      !repair && (this.#incoming.has(slotOf(hashHi)) || this.#promises.wasMadeLately(hashHi, hashLo));
    // Nobody else was promised anything since: what is held took the place of this version at once.
    if (!repair && this.#writtenBack.isCountedOn(hashHi, hashLo, time, node)) reply = this.#known(false);
    else if (isPassed && !this.#hasNoVote(key) && this.#promises.isLast(hashHi, hashLo, time, node)) {
      // Whoever is sent the same call again asks what became of it.
      if (this.legacyTable.isBallot(time, node)) this.#writtenBack.remember(hashHi, hashLo, time, node);
      reply = this.#known(true);
    } else if (!repair && (this.#writtenBack.isUnsure || this.#hasNoVote(key)))
      reply = this.#known(!this.#hasNoVote(key) && this.#hasAccepted(key, time, node));
    else if (!repair && this.#hasAccepted(key, time, node)) reply = this.#known(true);
    else reply = this.#reply.named('stale', this.#heldTime, this.#heldNode);
    this.#afterCommit(state, client, id, reply.passed(isPassed));
  }

  /** Whether something may have been computed from this version, which was not taken here. */
  #mayBeCountedOn({ hashHi, hashLo }: KeyRef, time: number, node: number): boolean {
    const isNew = this.#incoming.has(slotOf(hashHi)) || this.#promises.isSilentOn(hashHi, hashLo);
    return isNew || this.#writtenBack.isCountedOn(hashHi, hashLo, time, node);
  }

  /** Whether a read or an exchange has brought this version, or the expired form that a reader made of it. */
  #hasAccepted(key: KeyRef, time: number, node: number): boolean {
    const expiredNode = (node | EXPIRED_BIT) >>> 0;
    if (this.#heldTime === time && this.#heldNode === expiredNode) return true;
    const { hashHi, hashLo } = key;
    return (
      this.#writtenBack.has(hashHi, hashLo, time, node) ||
      this.#writtenBack.has(hashHi, hashLo, time, expiredNode)
    );
  }

  /** Answers at once when what was found is in the log, else when it is. */
  #afterCommit(state: FindState, client: ReplicaClient, id: number, reply: Reply): void {
    if (state !== QUEUED) return client.onReply(id, reply);
    this.#afterCommits.add(this.#store.seq, client, id, reply);
  }

  /** Whether what it holds of a key does not count. */
  #hasNoVote(key: KeyRef): boolean {
    const { hashHi, hashLo } = key;
    return lacksVote(hashHi, this.#unsynced, this.#incoming) || this.#promises.isSilentOn(hashHi, hashLo);
  }

  #refuseCorrupt(key: KeyRef, client: ReplicaClient, id: number): void {
    this.onCorruptFound(key);
    this.#refuse(client, id, 'STORAGE_FAILED', CORRUPT_MESSAGE);
  }

  #refuse(client: ReplicaClient, id: number, code: ErrorCode, message: string): void {
    client.onReply(id, this.#reply.refused(code, message));
  }

  /** What is said to a version that is held, or that something higher has replaced: it was accepted, or nobody knows. */
  #known(isAccepted: boolean): Reply {
    return isAccepted ? this.#reply.applied(false) : this.#reply.plain('unsure');
  }
}
